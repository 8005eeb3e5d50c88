using System.Diagnostics;
using System.Globalization;

namespace RaftMQ.Cluster.Tests.Soaks;

/// <summary>The memory, open descriptors and data folder of each member over time.</summary>
internal sealed class ResourceUse(ServeCluster cluster, int members)
{
    private const double Mebibyte = 1024 * 1024;
    private const int PrintedValues = 18;

    /// <summary>
    /// The slack covers the steps in which each value moves: a heap that grows, clients that change their node, and a segment of
    /// the log.
    /// </summary>
    private static readonly Resource[] Resources =
    [
        new("memory MiB", Percent: 10, Slack: 16, (cluster, id) => ResidentBytes(ProcessIdOf(cluster, id)) / Mebibyte),
        new("descriptors", Percent: 0, Slack: 20, (cluster, id) =>
            Directory.GetFileSystemEntries($"/proc/{ProcessIdOf(cluster, id)}/fd").Length),
        new("folder MiB", Percent: 10, Slack: 17, (cluster, id) => ServeCluster.FolderBytesOf(cluster.DataOf(id)) / Mebibyte),
    ];

    private readonly List<(int Node, Resource Resource, double Value)> _samples = [];

    /// <summary>Measures all members, and returns the values of one member as text.</summary>
    public string Sample(int shown)
    {
        for (int id = 1; id <= members; id++)
        {
            _samples.AddRange(Resources.Select(resource => (id, resource, resource.Measure(cluster, id))));
        }

        return string.Join('/', Resources.Select(resource => Text(SeriesOf(shown, resource)[^1])));
    }

    public IEnumerable<(string Resource, Flatness Flatness)> Judge(int id) =>
        Resources.Select(resource => (resource.Name, Flatness.Of(SeriesOf(id, resource), resource.Percent, resource.Slack)));

    /// <summary>One line for each series. A value is the median of consecutive samples.</summary>
    public IEnumerable<string> Lines() =>
        from resource in Resources
        from id in Enumerable.Range(1, members)
        let series = SeriesOf(id, resource)
        let medians = series.Chunk(1 + ((series.Length - 1) / PrintedValues)).Select(Flatness.Median)
        select $"{resource.Name,-11} node {id}: {string.Join(' ', medians.Select(median => Text(median).PadLeft(4)))}";

    private static string Text(double value) => value.ToString("0", CultureInfo.InvariantCulture);

    private static int ProcessIdOf(ServeCluster cluster, int id) => cluster.Process(id).Process.Id;

    private static long ResidentBytes(int processId)
    {
        using var process = Process.GetProcessById(processId);
        return process.WorkingSet64;
    }

    private double[] SeriesOf(int id, Resource resource) =>
        [.. _samples.Where(sample => sample.Node == id && sample.Resource == resource).Select(sample => sample.Value)];

    private sealed record Resource(string Name, double Percent, double Slack, Func<ServeCluster, int, double> Measure);
}
