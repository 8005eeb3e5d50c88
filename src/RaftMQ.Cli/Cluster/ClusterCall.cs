namespace RaftMQ.Cli.Cluster;

/// <summary>
/// One invocation of a <c>cluster</c> command. It follows the progress of a membership change, and prints the result.
/// </summary>
internal sealed class ClusterCall : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The minimum time between two lines of progress. Sending data to a new node may take an hour.</summary>
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    private readonly Action<string> _report;
    private readonly bool _printsJson;

    /// <summary>Uses the client of a command. The command disposes that client.</summary>
    public ClusterCall(ApiCall call)
    {
        (Api, _printsJson) = (call.Api, call.IsJson);
        _report = CommandConsole.Error.WriteLine;
    }

    /// <summary>Creates a client of its own, by default without a login.</summary>
    /// <param name="nodes">Client addresses, in the order in which they are tried.</param>
    /// <param name="advice">What the user can do if no node responds.</param>
    /// <param name="report">Receives the lines of progress; by default they go to standard error.</param>
    public ClusterCall(IReadOnlyList<Uri> nodes, string advice, Action<string>? report = null, CommandCredentials? login = null)
    {
        _report = report ?? CommandConsole.Error.WriteLine;
        Api = new CommandClient(nodes, login ?? CommandCredentials.None, _report)
        {
            Advice = advice,
            ExplainNoLeader = ClusterText.WithMissing,
        };
    }

    public CommandClient Api { get; }

    /// <summary>Prints the report as JSON if <c>--json</c> is given. Otherwise prints the text.</summary>
    public Task PrintAsync(ClusterReport report, string text) =>
        CommandConsole.Out.WriteLineAsync(
            _printsJson ? JsonSerializer.Serialize(report, ClusterReportJson.Default.ClusterReport) : text);

    /// <summary>Waits until a change is complete and the cluster has a leader. Then prints the members.</summary>
    /// <param name="pending">Describes what is still missing; returns null when the change is complete.</param>
    /// <param name="done">The text at the start of the last line that is printed.</param>
    /// <param name="undo">The command that reverts the change; null for none.</param>
    /// <exception cref="CommandFailedException">The change was not complete at the deadline.</exception>
    public async Task UntilAsync(
        Func<ClusterReport, string?> pending, Deadline deadline, CancellationToken cancellation, string done = ClusterText.Done,
        string? undo = null)
    {
        string? known = null;
        string? reported = null;
        long reportedAt = deadline.Clock.GetTimestamp();
        using CancellationTokenSource limit = deadline.Link(cancellation);
        try
        {
            ClusterReport report = await Api.GetClusterAsync(limit.Token);
            while ((pending(report)
                ?? (report.LeadingMember is null ? "the change is complete; waiting for the election of a leader" : null))
                is { } now)
            {
                known = ClusterText.WithMissing(now, report);
                if (known != reported && deadline.Clock.GetElapsedTime(reportedAt) >= ProgressInterval)
                {
                    (reported, reportedAt) = (known, deadline.Clock.GetTimestamp());
                    _report(known);
                }

                await Task.Delay(PollInterval, deadline.Clock, limit.Token);
                report = await TryGetClusterAsync(limit.Token) ?? report;
            }

            await PrintAsync(report, $"{done}; {ClusterText.Members(report)}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            known ??= Api.AwaitedNode ?? "no node has reported the members";
            string revert = undo is null ? "" : $"; to revert it: {undo}";
            throw new CommandFailedException(
                ExitCode.ClusterRefused,
                $"not done after {deadline.Seconds} s: {known}; the change continues in the background, "
                + $"and you can repeat the command to wait again{revert}");
        }
    }

    public void Dispose() => Api.Dispose();

    private async Task<ClusterReport?> TryGetClusterAsync(CancellationToken cancellation)
    {
        try
        {
            return await Api.GetClusterAsync(cancellation);
        }
        catch (CommandFailedException failure) when (!failure.ExitCode.NeedsPerson)
        {
            // No node responds at the moment. The caller keeps polling until the deadline.
            return null;
        }
    }
}
