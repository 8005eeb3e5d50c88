namespace RaftMQ.Cli.Watching;

internal static class ConnectionCommand
{
    private const int MaxListed = ConnectionList.MaxListed;

    public static Command Build() => new CommandWithExample(
        "connection", "List and close the AMQP connections of all nodes.", "raftmq connection list --search billing")
    {
        List(), Close(),
    };

    private static Command List()
    {
        var search = new Option<string>("--search")
        {
            Description = "Show only those with this text in id, address, name, user or virtual host.",
            HelpName = "TEXT",
        };
        var command = new CommandWithExample("list", "List up to 1,000 connections.", "raftmq connection list") { search };
        return command.RunsOnCluster(async call =>
        {
            ApiReply<ConnectionList> reply =
                await call.Api.ListConnectionsAsync(call.Get(search) ?? "", MaxListed, call.Cancellation);
            Table table = Rows.Of(
                reply, "connections", "id", "name", "clientName", "user", "vhost", "channelCount", "consumers", "held",
                "withoutConfirms");
            call.Print(reply, table, "no connections");
            foreach (uint node in reply.Value.Unreachable)
            {
                await CommandConsole.Error.WriteLineAsync($"node {node} does not respond, so its connections are missing");
            }

            if (reply.Value.Total is > MaxListed and var total)
            {
                await CommandConsole.Error.WriteLineAsync(
                    $"these are the first of {total:N0}; find the others with --search");
            }
        });
    }

    private static Command Close()
    {
        var id = new Argument<string>("ID")
        {
            Description = "Id from raftmq connection list, or session from raftmq queue consumers.",
        };
        var reason = new Option<string>("--reason") { Description = "What the client is told.", HelpName = "TEXT" };
        var channel = new Option<ushort?>("--channel")
        {
            Description = "Close only this channel. The connection and its exclusive queues stay.",
            HelpName = "NUMBER",
        };
        var command = new CommandWithExample(
            "close", "Close a connection. Its unacked messages return, and its exclusive queues are deleted.",
            "raftmq connection close 2-17-1798001703800") { id, channel, reason };
        return command.RunsOnCluster(async call => call.Print(
            await call.Api.CloseConnectionAsync(call.Get(id), call.Get(channel), call.Get(reason), call.Cancellation),
            "closed"));
    }
}
