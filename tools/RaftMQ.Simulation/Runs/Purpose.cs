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

    /// <summary>The base id for faults. The sequence of a fault has this id plus its <see cref="FaultKind"/>.</summary>
    public const ulong Faults = 100;

    /// <summary>The base id of a node's random sequence, for example for restart delays. Add the node id.</summary>
    public const ulong Node = 200;

    /// <summary>The base id for the random ids that a node draws. Add the node id.</summary>
    public const ulong Ids = 300;

    /// <summary>The base id for the disks of a node. Add the node id.</summary>
    public const ulong Disks = 400;

    /// <summary>The base id for the clocks of a node. Add the node id.</summary>
    public const ulong Clocks = 500;

    /// <summary>The base id for the choices of a client. Add the client id.</summary>
    public const ulong Client = 1_000;
}
