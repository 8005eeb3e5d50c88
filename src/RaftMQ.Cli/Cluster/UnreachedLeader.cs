using System.Diagnostics;
using RaftMQ.Client;

namespace RaftMQ.Cli.Cluster;

/// <summary>
/// A leader that others name and that cannot be reached. Either it has just failed and there will
/// be an election, or its client address is wrong.
/// </summary>
internal sealed class UnreachedLeader
{
    /// <summary>
    /// Longer than the other nodes name a failed leader. A normal election takes a tenth of it.
    /// </summary>
    private static readonly TimeSpan MinWait = TimeSpan.FromSeconds(2);

    private (uint? Leader, ulong Term) _which;
    private long _since;

    /// <summary>Whether the same leader has been named for longer than this.</summary>
    public bool IsExhausted(ClusterSearch.Found found)
    {
        (uint? Leader, ulong Term) now = found.Unreached is null ? default : (found.Report.Leader, found.Report.Term);
        if (now == default || now != _which)
        {
            (_which, _since) = (now, Stopwatch.GetTimestamp());
            return false;
        }

        return Stopwatch.GetElapsedTime(_since) > MinWait + TimeSpan.FromMilliseconds(2.0 * found.Report.ElectionTimeoutMs);
    }
}
