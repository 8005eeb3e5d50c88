namespace RaftMQ.Cluster.Tests.Support;

/// <summary>
/// Tests that put load on a cluster, or depend on its timing. They run alone; all other tests run side by side.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class QuietMachine
{
    public const string Name = "quiet machine";
}
