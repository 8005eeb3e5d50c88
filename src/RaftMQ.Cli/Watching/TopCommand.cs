namespace RaftMQ.Cli.Watching;

/// <summary><c>raftmq top</c>: the overview in a terminal.</summary>
internal static class TopCommand
{
    /// <summary>
    /// The refresh interval. It is slightly over a second, because a node takes a new sample at most once a second.
    /// </summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(1_020);

    public static Command Build()
    {
        var once = new Option<bool>("--once")
        {
            Description = "Print the overview once, and exit. This is the default without a terminal.",
        };
        var command = new CommandWithExample(
            "top", "Show the problems, the nodes and the message counts, refreshed every second until Ctrl-C.",
            "raftmq top --url http://127.0.0.1:8080 --url http://127.0.0.1:8081") { once };
        return command.RunsOnCluster(async call =>
        {
            Overview overview = await call.Api.GetOverviewAsync(call.Cancellation);
            if (call.IsJson || call.Get(once) || CommandConsole.IsOutputRedirected)
            {
                overview = await WithRatesAsync(overview, call.Api, call.Cancellation);
                await CommandConsole.Out.WriteLineAsync(
                    call.IsJson ? JsonSerializer.Serialize(overview, OverviewJson.Default.Overview) : OverviewText.Of(overview));
            }
            else
            {
                using var interruption = new Interruption();
                await FollowAsync(overview, call.Api, CommandConsole.Out, interruption.Token);
            }
        });
    }

    /// <summary>
    /// Returns an overview that has rates. A node needs two samples for rates, so the overview may be read once more.
    /// </summary>
    private static async Task<Overview> WithRatesAsync(Overview first, CommandClient api, CancellationToken cancellation)
    {
        if (first.Rates is not null || first.Stale)
        {
            return first;
        }

        await Task.Delay(Interval, TimeProvider.System, cancellation);
        return await api.GetOverviewAsync(cancellation);
    }

    /// <summary>Shows each new overview in place of the previous overview, until the token is cancelled.</summary>
    internal static async Task FollowAsync(Overview overview, CommandClient api, TextWriter terminal, CancellationToken stop)
    {
        using var screen = new Screen(terminal);
        string failure = "";
        while (!stop.IsCancellationRequested)
        {
            screen.Show(failure + OverviewText.Of(overview), Console.WindowWidth, Console.WindowHeight);
            try
            {
                await Task.Delay(Interval, TimeProvider.System, stop);
                (overview, failure) = (await api.GetOverviewAsync(stop), "");
            }
            catch (CommandFailedException failed) when (failed.ExitCode == ExitCode.ClusterRefused)
            {
                failure = $"NO NODE ANSWERS, so the rest of this screen is old: {failed.Message}\n\n";
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }
}
