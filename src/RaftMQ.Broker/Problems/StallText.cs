using RaftMQ.Replica.Peers;

namespace RaftMQ.Broker.Problems;

/// <summary>The words for a <see cref="Stall"/>, in the log, the overview and the readiness probe.</summary>
public static class StallText
{
    public static string Of(Stall stall) => stall switch
    {
        Stall.Writes => "its disk does not complete writes",
        Stall.Reads => "its disk does not complete reads",
        Stall.Apply => "it does not receive or apply committed entries in time",
        Stall.None or _ => "it makes no progress",
    };
}
