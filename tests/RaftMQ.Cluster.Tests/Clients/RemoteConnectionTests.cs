using System.Net;
using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Clients;

/// <summary>Any node can list and close the connections of the other nodes.</summary>
public sealed class RemoteConnectionTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [SlowFact]
    public async Task One_node_shows_the_whole_cluster_also_when_the_others_die()
    {
        int[] ports = FreePorts.Take(9);
        Machine[] machines = [.. ports.Chunk(3).Select(own => new Machine(At(own[0]), At(own[1]))
        {
            Environment = new Dictionary<string, string> { ["RAFTMQ_AMQP_LISTEN"] = At(own[2]).ToString() },
        })];
        using var cluster = new ServeCluster(3, machines: machines, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient[] followers = [.. cluster.Nodes.Where(node => node.Id != leader.Id)];
        (NodeClient asked, NodeClient other) = (followers[0], followers[1]);

        await UntilAsync([asked], overview => overview.Problems.Count == 0 && overview.Nodes.All(node => node.DiskBytes > 0));
        await CloseConnectionAsync(asked, other.Id, amqpPort: ports[(3 * other.Id) - 1]);
        (await asked.SendAsync(HttpMethod.Put, "/v1/cluster/leader", To(other), null)).Body.ShouldBe("{}");
        await cluster.UntilLeadsAsync(other.Id);

        cluster.Kill(other.Id);
        await UntilAsync([other, asked], view => view.Problems is [{ Code: "member-down" } down] && down.Node == other.Id);
        cluster.Kill(leader.Id);
        Overview alone = await UntilAsync([asked], overview => overview.Problems is [{ Code: "no-leader" }, _, _]);
        (alone.Stale, alone.Totals!.Ready, alone.Totals.Delivered).ShouldBe((true, 1, 2));

        static IPEndPoint At(int port) => new(IPAddress.Loopback, port);
        static StringContent To(NodeClient node) => new($$"""{"node":{{node.Id}}}""", null, "application/json");
    }

    private static async Task CloseConnectionAsync(NodeClient asked, int node, int amqpPort)
    {
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = amqpPort, AutomaticRecoveryEnabled = false };
        await using IConnection connection = await factory.CreateConnectionAsync("billing", Cancellation);
        IChannel channel = await connection.CreateChannelAsync(cancellationToken: Cancellation);
        await channel.QueueDeclareAsync("jobs", true, false, false, cancellationToken: Cancellation);
        await channel.BasicQosAsync(0, 10, false, Cancellation);
        await channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncEventingBasicConsumer(channel), Cancellation);
        await asked.PublishAsync("jobs", "m");

        string[] consumer = CellsOf(await RunAsync("queue", "consumers", "jobs", "--url", $"{asked.Url}"));
        consumer[2..].ShouldBe(["subscribed", "1", "10", "0"]);
        string[] listed = [];
        await Eventually.TrueAsync(
            async () => (listed = CellsOf(await ListAsync("bill")))
                is [_, _, "billing", "guest", "/", "1", "1", "1", "false"],
            () => string.Join(' ', listed));
        listed[0].ShouldStartWith($"{consumer[1]}-");
        listed[0].ShouldStartWith($"{node}-");
        (await ListAsync("nobody")).ShouldBeEmpty();

        await CloseChannelAsync(asked, connection, listed[0]);
        channel.IsOpen.ShouldBeTrue();

        string session = listed[0][..listed[0].LastIndexOf('-')];
        (await RunAsync("connection", "close", session, "--reason", "enough", "--url", $"{asked.Url}")).ShouldBe("closed\n");

        await Eventually.TrueAsync(() => connection.CloseReason is not null, () => "the connection is open");
        connection.CloseReason!.ReplyText.ShouldContain("enough");
        await UntilAsync([asked], overview => overview.Totals is { Ready: 1, Consumers: 0 });

        // A client of basic.get has no priority. The command closes the connection by its full id.
        await using IConnection getter = await factory.CreateConnectionAsync("getter", Cancellation);
        IChannel getting = await getter.CreateChannelAsync(cancellationToken: Cancellation);
        (await getting.BasicGetAsync("jobs", autoAck: false, Cancellation)).ShouldNotBeNull();
        consumer = CellsOf(await RunAsync("queue", "consumers", "jobs", "--url", $"{asked.Url}"));
        consumer[2..].ShouldBe(["cancelled", "1", "0", "0"]);
        await Eventually.TrueAsync(
            async () => (listed = CellsOf(await ListAsync("getter"))) is [_, _, "getter", ..], () => string.Join(' ', listed));
        (await RunAsync("connection", "close", listed[0], "--url", $"{asked.Url}")).ShouldBe("closed\n");
        await Eventually.TrueAsync(() => getter.CloseReason is not null, () => "the connection is open");
        await UntilAsync([asked], overview => overview.Totals is { Ready: 1, Held: 0 });

        Task<string> ListAsync(string text) => RunAsync("connection", "list", "--search", text, "--url", $"{asked.Url}");
    }

    /// <summary>The cells of a list, without its titles.</summary>
    private static string[] CellsOf(string list) => list[(list.IndexOf('\n') + 1)..].TrimEnd().Split('\t');

    private static async Task CloseChannelAsync(NodeClient asked, IConnection connection, string id)
    {
        IChannel second = await connection.CreateChannelAsync(cancellationToken: Cancellation);

        (await RunAsync("connection", "close", id, "--channel", "2", "--reason", "stuck", "--url", $"{asked.Url}"))
            .ShouldBe("closed\n");

        await Eventually.TrueAsync(() => second.CloseReason is not null, () => "the channel is open");
        second.CloseReason!.ReplyText.ShouldEndWith("stuck");
        (await asked.SendAsync(HttpMethod.Delete, $"/v1/connections/{id}/channels/9", null, null)).Body
            .ShouldContain("no channel 9");
    }

    private static async Task<Overview> UntilAsync(NodeClient[] nodes, Func<Overview, bool> matches)
    {
        string json = "";
        await Eventually.TrueAsync(
            async () => matches(Parse(json = await RunAsync(["top", "--json", .. nodes.Select(node => $"--url={node.Url}")]))),
            () => json);
        return Parse(json);

        static Overview Parse(string text) => JsonSerializer.Deserialize(text, OverviewJson.Default.Overview)!;
    }

    private static async Task<string> RunAsync(params string[] arguments)
    {
        using RaftMqProcess process = RaftMqProcess.Start(arguments);
        int code = await process.ExitAsync();

        // The last lines arrive after the end of the process.
        process.Process.WaitForExit();
        code.ShouldBe(0, process.Output);
        return process.Output;
    }
}
