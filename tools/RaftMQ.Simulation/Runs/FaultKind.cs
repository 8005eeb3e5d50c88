namespace RaftMQ.Simulation.Runs;

/// <summary>
/// The kinds of faults. The seed turns each on or off and chooses its parameters. The command line uses these names.
/// </summary>
public enum FaultKind
{
    /// <summary>Messages are delayed, and one node may be slow.</summary>
    Delay,

    /// <summary>Messages are lost.</summary>
    Loss,

    /// <summary>Messages are duplicated.</summary>
    Duplication,

    /// <summary>Links stall for a while and then deliver all queued messages.</summary>
    LinkStall,

    /// <summary>The network is partitioned, in both directions or in one direction.</summary>
    Partition,

    /// <summary>Processes crash at any step and restart.</summary>
    Crash,

    /// <summary>Machines lose power while they have unsynced data.</summary>
    PowerLoss,

    /// <summary>Processes pause while their clocks continue.</summary>
    Pause,

    /// <summary>Syncs take long.</summary>
    SlowDisk,

    /// <summary>Syncs fail and mark their pages as clean; writes are incomplete.</summary>
    FailingDisk,

    /// <summary>The disk is full for a while.</summary>
    FullDisk,

    /// <summary>Durable data is damaged: flipped bits, unreadable pages, misdirected writes.</summary>
    Corruption,

    /// <summary>A node loses its disk and starts with an empty one.</summary>
    LostDisk,

    /// <summary>Wall clocks are wrong, drift and jump.</summary>
    WallClock,

    /// <summary>Monotonic clocks run at different speeds.</summary>
    ClockRate,

    /// <summary>Sizes, windows and timeouts have random values.</summary>
    Settings,

    /// <summary>Clients give up, retry requests at other nodes, and resend old requests.</summary>
    Clients,

    /// <summary>Nodes are added, removed, replaced and moved.</summary>
    Membership,

    /// <summary>Nodes are upgraded one after the other, and the cluster version rises.</summary>
    Upgrade,

    /// <summary>Disks complete no writes, or no reads, while their nodes keep contact.</summary>
    HungDisk,

    /// <summary>Links carry few bytes a second, so that heartbeats wait behind large messages.</summary>
    Bandwidth,
}
