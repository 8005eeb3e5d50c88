using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Commands;

/// <summary>A broker that <c>compare</c> measures.</summary>
/// <param name="Name">The title of the broker's column.</param>
/// <param name="Settings">The settings that differ from the defaults.</param>
/// <param name="Start">Starts a new cluster in a folder.</param>
internal sealed record ComparedBroker(string Name, string Settings, Func<string, Task<IBrokerCluster>> Start);
