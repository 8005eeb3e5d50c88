namespace RaftMQ.Simulation.Runs;

/// <summary>
/// The ids of the random sequences. Each purpose has its own sequence, so that turning off one kind of fault does not change the
/// other faults.
/// </summary>
internal static class Purpose
{
    public const ulong Shape = 1;
    public const ulong Kinds = 2;
    public const ulong Network = 3;
    public const ulong Messages = 4;
    public const ulong Clients = 5;
    public const ulong Settings = 6;
    public const ulong Liveness = 7;

    /// <summary>A base value: add the <see cref="FaultKind"/>.</summary>
    public const ulong Faults = 100;

    /// <summary>A base value: add the node id.</summary>
    public const ulong Node = 200;

    /// <summary>A base value: add the node id.</summary>
    public const ulong Ids = 300;

    /// <summary>A base value: add the node id.</summary>
    public const ulong Disks = 400;

    /// <summary>A base value: add the node id.</summary>
    public const ulong Clocks = 500;

    /// <summary>A base value: add the client id.</summary>
    public const ulong Client = 1_000;
}
