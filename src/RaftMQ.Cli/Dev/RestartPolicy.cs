namespace RaftMQ.Cli.Dev;

/// <summary>
/// Decides when to restart a node: after a second, then with exponential backoff (2, 4, … up to 30 seconds). A node is never
/// restarted if its exit code says that the user must act, or if two of its processes in a row have failed to apply the log.
/// </summary>
internal sealed class RestartPolicy
{
    private static readonly TimeSpan First = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StableAfter = TimeSpan.FromMinutes(1);

    private TimeSpan _next = First;
    private bool _hasEntryFailed;

    /// <summary>Returns the delay before the next start of the node; null if the node must not be restarted.</summary>
    public TimeSpan? After(int exitCode, TimeSpan ranFor)
    {
        bool failsAgain = exitCode == ExitCode.EntryFailed.Value && _hasEntryFailed && ranFor < StableAfter;
        _hasEntryFailed = exitCode == ExitCode.EntryFailed.Value;
        if (failsAgain || ExitCode.Find(exitCode) is { NeedsPerson: true })
        {
            return null;
        }

        if (ranFor >= StableAfter)
        {
            _next = First;
        }

        TimeSpan wait = _next;
        _next = _next * 2 < Longest ? _next * 2 : Longest;
        return wait;
    }
}
