namespace RaftMQ.Cli.Cluster;

/// <summary><c>raftmq cluster compact</c> (docs/operations/trash.md#erase-permanently).</summary>
internal static class CompactCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static Command Build()
    {
        Option<int> wait = SharedOptions.Wait();
        var command = new CommandWithExample(
            "compact", "Remove the bytes of erased and consumed messages from the disks of all nodes.", "raftmq cluster compact")
        {
            wait,
        };
        return command.RunsOnCluster(async call =>
        {
            var deadline = new Deadline(call.Get(wait));
            ApiReply<CompactionResponse> reply = await call.Api.CompactAsync(upTo: null, call.Cancellation);
            for (string? shown = null; !reply.Value.Complete;)
            {
                string progress = ProgressOf(reply.Value);
                if (deadline.SecondsLeft <= 0)
                {
                    throw new CommandFailedException(
                        ExitCode.ClusterRefused,
                        $"not done after {deadline.Seconds} s: {progress}. Each node must run, and its disk must not be full; "
                        + "repeat the command");
                }

                if (progress != shown)
                {
                    shown = progress;
                    await CommandConsole.Error.WriteLineAsync(progress);
                }

                await Task.Delay(PollInterval, deadline.Clock, call.Cancellation);
                reply = await call.Api.CompactAsync(reply.Value.UpTo, call.Cancellation);
            }

            call.Print(
                reply,
                "done; the nodes have no erased message any more, except its id in the journal; older backups may have it");
        });
    }

    private static string ProgressOf(CompactionResponse state)
    {
        string?[] parts =
        [
            state.Working.Count == 0 ? null : $"compacting on {Plural.Nodes([.. state.Working])}",
            state.Silent.Count == 0 ? null : $"no response from {Plural.Nodes([.. state.Silent])}",
        ];
        return string.Join("; ", parts.OfType<string>());
    }
}
