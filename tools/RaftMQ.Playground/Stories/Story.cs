using RaftMQ.Replica;

namespace RaftMQ.Playground.Stories;

/// <summary>
/// A guided tour of one topic. A story uses only the actions that a visitor can use, waits for conditions, and checks claims
/// about the cluster. An instance must be played only once, because its steps may share variables.
/// </summary>
/// <param name="Name">The name in the address.</param>
/// <param name="Nodes">The size of the cluster.</param>
internal sealed record Story(string Name, string Title, int Nodes, params Step[] Steps)
{
    public ulong Seed { get; init; } = 1;

    /// <summary>The moves before the first step. The visitor does not see them.</summary>
    public Step Preparation { get; init; } = WithQueue();

    /// <summary>Changes the production settings of the nodes for this story.</summary>
    public Func<ReplicaOptions, ReplicaOptions> Adjust { get; init; } = options => options with { SnapshotLogBytes = 96 * 1024 };

    /// <summary>
    /// Returns the default preparation: starts the cluster, declares the queue, and waits until all nodes have applied the log.
    /// </summary>
    public static Step WithQueue() => new Step(string.Empty)
        .Do("start").Await(scene => scene.IsInSync).Do("declare").Await(scene => scene.HasQueue && scene.IsInSync);
}
