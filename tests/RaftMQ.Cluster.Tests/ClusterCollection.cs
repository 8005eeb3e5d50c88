namespace RaftMQ.Cluster.Tests;

/// <summary>Tests that start clusters run one after the other, because two cores are enough for only one cluster.</summary>
[CollectionDefinition("cluster", DisableParallelization = true)]
public sealed class ClusterCollection;
