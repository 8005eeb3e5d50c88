namespace RaftMQ.Monitoring.Status;

/// <summary>
/// Permits one node at a time to stop (src/RaftMQ.Monitoring/README.md#reserve). A node first announces that it is about to stop,
/// and then asks all members how they are. Of two nodes that do so at the same time, at least one sees the announcement of the
/// other, and withdraws its own. Thread-safe.
/// <code>
/// silent --the last survey allows a stop--> announced --a new survey allows it, too--> permitted
///   ^------------------ it does not ------------'                                         |
///   '------------------------------ the node has not stopped in time ---------------------'
/// </code>
/// </summary>
internal sealed class StopPermit(ClusterPoll poll, TimeProvider clock)
{
    /// <summary>After this time, a node that still runs no longer keeps the others from stopping.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromMinutes(1);

    /// <summary>
    /// If two nodes withdraw together, the one with the higher id pauses for so long. That is enough for the other node to make
    /// two surveys, even if each waits for a member that hangs.
    /// </summary>
    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(3);

    private readonly FairSemaphore _turns = new(permits: 1, permitsOfUser: 1);
    private long _announcedUntilMs = long.MinValue;
    private long _pausedUntilMs = long.MinValue;

    /// <summary>Whether the other nodes must expect that this node stops.</summary>
    public bool IsAnnounced => clock.NowMs() < Volatile.Read(ref _announcedUntilMs);

    /// <returns>Whether this node may stop within <see cref="Duration"/>.</returns>
    public async Task<bool> TryTakeAsync()
    {
        using IDisposable turn = await _turns.TakeAsync(nameof(StopPermit), CancellationToken.None);

        // A node that has to wait announces nothing, so that it keeps no other node from stopping.
        if (clock.NowMs() < _pausedUntilMs || !Allows(await poll.GetAsync(ClusterPoll.MaxAgeForStop, CancellationToken.None)))
        {
            return false;
        }

        // An earlier permit of this node stays valid, whatever this survey finds.
        long earlierUntilMs = Interlocked.Exchange(ref _announcedUntilMs, clock.NowMs() + (long)Duration.TotalMilliseconds);
        ClusterSurvey survey = await poll.GetNewAsync();
        if (Allows(survey))
        {
            return true;
        }

        Volatile.Write(ref _announcedUntilMs, earlierUntilMs);
        if (OthersThatStop(survey).Any(node => node < survey.Self))
        {
            _pausedUntilMs = clock.NowMs() + (long)Backoff.TotalMilliseconds;
        }

        return false;
    }

    private static bool Allows(ClusterSurvey survey) => survey.Reserve.WhyNotStop() is null && !OthersThatStop(survey).Any();

    private static IEnumerable<uint> OthersThatStop(ClusterSurvey survey) =>
        survey.Facts.Where(node => node.Key != survey.Self && node.Value.IsAboutToStop).Select(node => node.Key);
}
