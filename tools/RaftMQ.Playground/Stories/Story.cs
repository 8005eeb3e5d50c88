using RaftMQ.Replica;

namespace RaftMQ.Playground.Stories;

/// <summary>
/// A guided story. It only does what a visitor can do, waits for conditions, and checks claims against the cluster. An instance
/// is played once, because its steps may share variables.
/// </summary>
/// <param name="Name">The name in the address.</param>
/// <param name="Nodes">The size of the cluster.</param>
internal sealed record Story(string Name, string Title, int Nodes, params Step[] Steps)
{
    public ulong Seed { get; init; } = 1;

    /// <summary>The moves before the first step. The visitor does not see them.</summary>
    public Step Preparation { get; init; } = WithQueue();

    /// <summary>Overrides the production settings.</summary>
    public Func<ReplicaOptions, ReplicaOptions> Adjust { get; init; } = options => options with { SnapshotLogBytes = 96 * 1024 };

    /// <summary>Creates the cluster and its queue, and waits until no message is in flight.</summary>
    public static Step WithQueue() => new Step(string.Empty)
        .Do("start").Await(scene => scene.IsInSync).Do("declare").Await(scene => scene.HasQueue && scene.IsInSync);
}
