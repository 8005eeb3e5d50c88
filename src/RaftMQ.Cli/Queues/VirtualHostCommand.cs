using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Cli.Cluster;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Queues;

/// <summary><c>raftmq vhost</c>: creates, lists, limits and deletes virtual hosts.</summary>
internal static class VirtualHostCommand
{
    public static Command Build() => new CommandWithExample(
        "vhost", "Create, list, limit and delete virtual hosts, which separate queues of the same name.",
        "raftmq vhost create test\nraftmq queue create jobs --vhost test")
    {
        Create(), List(), Delete(),
        Limits("virtual host", "raftmq vhost limits test\nraftmq vhost limits test --set maxQueues=100", Host(), PathOf),
    };

    /// <summary>The command <c>limits</c> of a virtual host or of a user.</summary>
    /// <param name="kind">"virtual host" or "user".</param>
    /// <param name="example">Command lines for the help.</param>
    /// <param name="name">The argument that names it.</param>
    /// <param name="pathOf">Its path below <c>/v1/</c>.</param>
    public static Command Limits(string kind, string example, Argument<string> name, Func<string, string> pathOf)
    {
        Option<Dictionary<string, long?>> set = LimitOption.BuildWithNone();
        return new CommandWithExample("limits", $"Show or change the limits of a {kind}.", example) { name, set }.Runs(
            async call =>
            {
                string path = $"{pathOf(call.Get(name))}/limits";
                JsonElement answer = call.Get(set) is { Count: > 0 } changes
                    ? await call.SendAsync(HttpMethod.Patch, path, new JsonObject(
                        changes.Select(change => KeyValuePair.Create(change.Key, (JsonNode?)change.Value))))
                    : await call.SendAsync(HttpMethod.Get, path);
                call.Print(answer, Rows.Of(answer.GetProperty("limits"), "name", "used", "limit", "share"), "");
            },
            inVirtualHost: false);
    }

    private static Argument<string> Host() => new("NAME") { Description = "Name of the virtual host." };

    private static string PathOf(string host) => $"vhosts/{ApiCommand.SegmentOf(host)}";

    private static Command Create()
    {
        Argument<string> host = Host();
        var command = new CommandWithExample(
            "create", "Create a virtual host. If it exists, nothing changes.", "raftmq vhost create test") { host };
        return command.Runs(
            async call =>
            {
                JsonElement answer = await call.SendAsync(HttpMethod.Put, PathOf(call.Get(host)));
                call.Print(answer, answer.GetProperty("created").GetBoolean() ? "created" : "it exists");
            },
            inVirtualHost: false);
    }

    private static Command List() => new CommandWithExample("list", "List the virtual hosts.", "raftmq vhost list").Runs(
        async call =>
        {
            JsonElement answer = await call.SendAsync(HttpMethod.Get, "vhosts");
            call.Print(answer, Rows.Of(answer.GetProperty("vhosts"), "vhost", "queues"), "");
        },
        inVirtualHost: false);

    private static Command Delete()
    {
        Argument<string> host = Host();
        Option<bool> yes = Confirmation.Yes();
        var command = new CommandWithExample(
            "delete", "Delete a virtual host with its queues, and close its connections.", "raftmq vhost delete test --yes")
        {
            host, yes,
        };
        return command.Runs(
            async call =>
            {
                string path = PathOf(call.Get(host));
                ApiReply reply = await DeleteAsync(call, call.Get(yes) ? path : $"{path}?ifEmpty=true");
                if (reply.Code == Reason.VirtualHostNotEmpty.Token)
                {
                    Confirmation.OfProcess().Require(
                        $"the virtual host {call.Get(host)} will be deleted with all its queues and messages");
                    reply = await DeleteAsync(call, path);
                }

                JsonElement answer = reply.Required();
                call.Print(answer, $"deleted, with {Plural.Of(answer.GetProperty("queues").GetInt64(), "queue")}");
            },
            inVirtualHost: false);
    }

    private static Task<ApiReply> DeleteAsync(ApiCall call, string path) =>
        call.Api.AskAsync(new ApiRequest(HttpMethod.Delete, path), call.Cancellation);
}
