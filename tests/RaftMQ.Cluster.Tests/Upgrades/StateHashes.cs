namespace RaftMQ.Cluster.Tests.Upgrades;

/// <summary>Compares the state hashes of nodes that are under load, and so are rarely all at the same index.</summary>
internal sealed class StateHashes(ServeCluster cluster)
{
    /// <summary>
    /// Samples the nodes until each was compared with the first node, at an index that includes all completed requests.
    /// </summary>
    public async Task UntilComparedAsync()
    {
        NodeClient[] nodes = [.. cluster.Running];
        var samples = new Dictionary<(int Node, ulong Index), string>();
        var missing = nodes[1..].Select(node => node.Id).ToHashSet();
        ulong? from = null;
        await Eventually.TrueAsync(
            async () =>
            {
                Report?[] reports = await Task.WhenAll(nodes.Select(node => node.ReportAsync()));
                from ??= reports.Max(report => report?.LastLogIndex);
                foreach ((NodeClient node, Report? report) in nodes.Zip(reports).Where(each => each.Second?.AppliedIndex >= from))
                {
                    samples[(node.Id, report!.AppliedIndex)] = report.StateHash;
                }

                foreach (((int node, ulong index), string hash) in samples)
                {
                    if (samples.TryGetValue((nodes[0].Id, index), out string? first))
                    {
                        hash.ShouldBe(first, $"nodes {nodes[0].Id} and {node} have different states at index {index}");
                        missing.Remove(node);
                    }
                }

                return missing.Count == 0;
            },
            () => $"nodes {string.Join(", ", missing)} are never at the same index as node {nodes[0].Id}");
    }
}
