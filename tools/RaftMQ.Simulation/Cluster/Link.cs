using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// One direction between two nodes, as the sender sees it: its outgoing connection, and what the
/// network does to its messages.
/// </summary>
internal sealed class Link
{
    /// <summary>
    /// The first wait after a refused connection, in microseconds. It is doubled each time.
    /// </summary>
    public const long FirstRedialUs = 20_000;

    /// <summary>The longest such wait, in microseconds.</summary>
    public const long LongestRedialUs = 500_000;

    /// <summary>
    /// The receiver's process that the connection leads to; 0 if there is no connection.
    /// </summary>
    public ulong ConnectedProcess { get; set; }

    /// <summary>The server that introduced itself on the connection.</summary>
    public ServerId Peer { get; set; }

    /// <summary>The server to which the sender's replica believes to be linked.</summary>
    public ServerId? ReportedUp { get; set; }

    /// <summary>Whether the next attempt to connect is scheduled.</summary>
    public bool DialIsDue { get; set; }

    /// <summary>The wait after the next refused connection, in microseconds.</summary>
    public long RedialUs { get; set; } = FirstRedialUs;

    /// <summary>
    /// Messages of the sender's processes up to this one are lost, because the receiver has closed
    /// the connection.
    /// </summary>
    public ulong ClosedProcess { get; set; }

    /// <summary>
    /// When the last message so far arrives. Without reordering, later messages arrive later.
    /// </summary>
    public long LastArrivalAt { get; set; }

    /// <summary>Until then nothing arrives. Then all waiting messages arrive.</summary>
    public long StalledUntil { get; set; }

    /// <summary>What is added to the delay of each message, in microseconds.</summary>
    public long ExtraDelayUs { get; set; }

    /// <summary>How many faults cut this direction now.</summary>
    public int Cuts { get; set; }

    public bool IsCut => Cuts > 0;

    public void Disconnect()
    {
        ConnectedProcess = 0;
        Peer = default;
    }

    /// <summary>The sender's process has ended.</summary>
    public void Forget()
    {
        Disconnect();
        ReportedUp = null;
        DialIsDue = false;
        RedialUs = FirstRedialUs;
    }
}
