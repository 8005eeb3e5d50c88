using RaftMQ.Consensus;
using RaftMQ.Replica.Events;

namespace RaftMQ.Replica.Peers;

/// <summary>Counts and reports invalid messages of peers.</summary>
/// <param name="context">What all parts of the replica share.</param>
internal sealed class WrongMessages(ReplicaContext context)
{
    /// <summary>
    /// One report in this time, in milliseconds: a peer that sends one such message may send
    /// thousands.
    /// </summary>
    private const int BetweenReportsMs = 60_000;

    private long? _reportedMs;

    /// <summary>How many were dropped.</summary>
    public long Count { get; private set; }

    /// <summary>A message was dropped, if there is a reason.</summary>
    public void OnDropped(NodeId from, string? reason)
    {
        if (reason is null)
        {
            return;
        }

        Count++;
        if (_reportedMs is not { } reportedMs || context.NowMs - reportedMs >= BetweenReportsMs)
        {
            _reportedMs = context.NowMs;
            context.Ports.Report(new InvalidMessageDropped(from, reason, Count));
        }
    }
}
