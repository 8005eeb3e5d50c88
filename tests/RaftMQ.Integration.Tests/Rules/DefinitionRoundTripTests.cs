using System.Text.Json;
using System.Text.Json.Nodes;
using CsCheck;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>A definitions file has everything that was declared, through whichever API, and nothing else.</summary>
public sealed class DefinitionRoundTripTests
{
    private const string WholeCluster = "/api/definitions";
    private const string OneHost = "/api/definitions/~";

    [Fact]
    public async Task An_imported_export_gives_the_same_cluster_and_the_same_export()
    {
        await using Service original = await FreshHost.StartBrokerAsync();
        await using Service copy = await FreshHost.StartBrokerAsync();

        await RandomTopology.Any.Array[1, 2].CheckAsync(Effort.Of(quick: 4, gate: 6, full: 60), async topologies =>
        {
            await using var first = await LiveTopology.BuildAsync(original, topologies[0]);
            await using var second = topologies.Length > 1 ? await LiveTopology.BuildAsync(original, topologies[1]) : null;
            var copiedHost = new FreshHost(copy, first.Host.Name);
            JsonElement export = await first.Host.GetAsync(WholeCluster);
            try
            {
                await copiedHost.PostAsync(WholeCluster, export);

                LinesOf(await copiedHost.GetAsync(WholeCluster)).ShouldBe(LinesOf(export));
                await CompareAsync(first, copiedHost, hasUsers: true);
                await first.CheckLoginsAsync(copy);
            }
            finally
            {
                await first.DeleteFromAsync(copy);
                await (second?.DeleteFromAsync(copy) ?? Task.CompletedTask);
            }

            // An import is safe to repeat, also on the cluster that has made the file.
            await first.Host.PostAsync(WholeCluster, export);
            LinesOf(await first.Host.GetAsync(WholeCluster)).ShouldBe(LinesOf(export));
        });
    }

    [Fact]
    public async Task The_export_of_one_virtual_host_gives_another_virtual_host_the_same_contents()
    {
        await using Service service = await FreshHost.StartBrokerAsync();

        await RandomTopology.Any.CheckAsync(Effort.Of(quick: 2, gate: 3, full: 30), async topology =>
        {
            await using LiveTopology live = await LiveTopology.BuildAsync(service, topology);
            await using FreshHost other = await FreshHost.CreateAsync(service);
            JsonElement export = await live.Host.GetAsync(OneHost);

            await other.PostAsync(OneHost, export);

            LinesOf(await other.GetAsync(OneHost)).ShouldBe(LinesOf(export));
            await CompareAsync(live, other, hasUsers: false);
        });
    }

    /// <summary>Two equal exports could both lack a field. So compare the copy with the requests and the original.</summary>
    private static async Task CompareAsync(LiveTopology live, FreshHost copy, bool hasUsers)
    {
        foreach ((string path, JsonNode asked) in live.Asked.Where(each => hasUsers || !IsOfUser(each.Path)))
        {
            JsonNode shown = JsonSerializer.SerializeToNode(await copy.GetAsync(path))!;
            JsonNode?[] candidates = shown is JsonArray list ? [.. list] : [shown];
            candidates.Count(each => Includes(each, asked))
                .ShouldBe(1, $"{path}: {asked.ToJsonString()} in {shown.ToJsonString()}");
        }

        foreach (string path in live.Views)
        {
            TextOf(await copy.GetAsync(path)).ShouldBe(TextOf(await live.Host.GetAsync(path)), path);
        }

        (await copy.GetAsync("/v1/queues")).Number("total").ShouldBe(live.ExportedQueues);
        (await copy.GetAsync("/v1/bindings")).Number("total").ShouldBe(live.ExportedBindings);
    }

    private static bool IsOfUser(string path) => path.Contains("/user-", StringComparison.Ordinal);

    /// <summary>Whether an object has the fields that were asked for. The broker may add other fields.</summary>
    private static bool Includes(JsonNode? shown, JsonNode asked) =>
        asked.AsObject().All(field => JsonNode.DeepEquals(shown![field.Key], field.Value));

    /// <summary>One line for each item of an export. The order of items has no meaning.</summary>
    private static string[] LinesOf(JsonElement export) =>
    [
        .. from list in export.EnumerateObject()
           where list.Name != "original_vhost_name"
           from item in list.Value.ValueKind == JsonValueKind.Array ? export.Items(list.Name) : [list.Value]
           let line = $"{list.Name}: {TextOf(item)}"
           orderby line
           select line,
    ];

    /// <summary>The order of fields has no meaning.</summary>
    private static string TextOf(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object =>
            $"{{{string.Join(", ", json.EnumerateObject().Select(field => $"{field.Name}: {TextOf(field.Value)}").Order())}}}",
        JsonValueKind.Array => $"[{string.Join(", ", json.EnumerateArray().Select(TextOf))}]",
        _ => json.GetRawText(),
    };
}
