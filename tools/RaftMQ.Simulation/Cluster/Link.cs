using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// One direction between two nodes, as the sender sees it: the outgoing connection, and the network faults on the way.
/// </summary>
internal sealed class Link
{
    /// <summary>The first backoff after a refused connection, in microseconds. The backoff doubles with each refusal.</summary>
    public const long FirstRedialUs = 20_000;

    /// <summary>The longest backoff, in microseconds.</summary>
    public const long LongestRedialUs = 500_000;

    /// <summary>The receiver's process at the other end of the connection; 0 if there is no connection.</summary>
    public ulong ConnectedProcess { get; set; }

    /// <summary>The server that introduced itself on the connection.</summary>
    public ServerId Peer { get; set; }

    /// <summary>The server that was reported as connected to the sender's replica, or null.</summary>
    public ServerId? ReportedUp { get; set; }

    /// <summary>Whether the next attempt to connect is scheduled.</summary>
    public bool DialIsDue { get; set; }

    /// <summary>The backoff after the next refused connection, in microseconds.</summary>
    public long RedialUs { get; set; } = FirstRedialUs;

    /// <summary>
    /// Messages from the sender's processes up to this process id are lost, because the receiver has closed the connection.
    /// </summary>
    public ulong ClosedProcess { get; set; }

    /// <summary>
    /// The latest arrival time of all messages sent so far. Without reordering, no later message arrives earlier.
    /// </summary>
    public long LastArrivalAt { get; set; }

    /// <summary>No message arrives before this time. Then all queued messages arrive.</summary>
    public long StalledUntil { get; set; }

    /// <summary>An extra delay for each message, in microseconds.</summary>
    public long ExtraDelayUs { get; set; }

    /// <summary>How many faults cut this direction now.</summary>
    public int Cuts { get; set; }

    public bool IsCut => Cuts > 0;

    public void Disconnect()
    {
        ConnectedProcess = 0;
        Peer = default;
    }

    /// <summary>Resets the link, because the sender's process has ended.</summary>
    public void Forget()
    {
        Disconnect();
        ReportedUp = null;
        DialIsDue = false;
        RedialUs = FirstRedialUs;
    }
}
