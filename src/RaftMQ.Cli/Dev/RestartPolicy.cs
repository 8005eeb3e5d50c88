using RaftMQ.Contracts;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// Decides when to restart a node: after a second; then after 2, 4, … up to 30 seconds if it fails
/// again; never if its exit code says that the user must act, or if applying the log has failed in two runs in a row.
/// </summary>
internal sealed class RestartPolicy
{
    private static readonly TimeSpan First = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StableAfter = TimeSpan.FromMinutes(1);

    private TimeSpan _next = First;
    private bool _hasEntryFailed;

    /// <summary>How long to wait before the next start, or null for never.</summary>
    /// <param name="exitCode">Its exit code.</param>
    /// <param name="ranFor">How long it ran.</param>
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
