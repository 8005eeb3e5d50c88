using System.CommandLine;
using System.Text.Json;

namespace RaftMQ.Server.Commands.Queues;

/// <summary><c>raftmq vhost</c>: creates, lists and deletes virtual hosts.</summary>
internal static class VirtualHostCommand
{
    public static Command Build() => new CommandWithExample(
        "vhost", "Create, list and delete virtual hosts, which separate queues of the same name.",
        "raftmq vhost create test\nraftmq queue create jobs --vhost test")
    {
        Create(), List(), Delete(),
    };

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
        var command = new CommandWithExample(
            "delete", "Delete a virtual host without queues, with its exchanges and policies.", "raftmq vhost delete test")
        {
            host,
        };
        return command.Runs(
            async call => call.Print(await call.SendAsync(HttpMethod.Delete, PathOf(call.Get(host))), "deleted"),
            inVirtualHost: false);
    }
}
