using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftMQ.Bench.Clusters;

/// <summary>Measures what one node uses from now on, as Linux counts it. A killed node is measured from its next start.</summary>
internal sealed partial class NodeMeter
{
    /// <summary>USER_HZ, the unit of the times in /proc/PID/stat.</summary>
    private const double TicksPerSecond = 100;
    private const int FolderParts = 10;

    private readonly Cluster _cluster;
    private readonly int _node;
    private readonly Dictionary<string, (string Name, double Seconds)> _threads = [];
    private readonly Dictionary<string, double> _threadsBefore;
    private readonly List<long> _folderBytes = [];
    private readonly ProcessCounters _before;
    private readonly Dictionary<string, (long Sent, long Received)> _socketsBefore;

    public NodeMeter(Cluster cluster, int node)
    {
        (_cluster, _node) = (cluster, node);
        _socketsBefore = Sockets();
        Sample();
        _before = cluster.ProcessIdOf(node) is null ? default : Counters();
        _threadsBefore = _threads.ToDictionary(thread => thread.Key, thread => thread.Value.Seconds);
    }

    /// <summary>The processor time so far. Unlike <see cref="Finish"/>, this is too quick to interrupt a load.</summary>
    public double ProcessorSeconds => Counters().Seconds - _before.Seconds;

    private string ProcessFolder => $"/proc/{_cluster.ProcessIdOf(_node)}";

    public static long PeakResidentBytes(Cluster cluster, int node) =>
        1024 * Field(File.ReadAllText($"/proc/{cluster.ProcessIdOf(node)}/status"), "VmHWM");

    /// <summary>Call this about once a second: the time of a thread cannot be read after the thread has ended.</summary>
    public void Sample()
    {
        _folderBytes.Add(UnlessGone(() => new DirectoryInfo(_cluster.FolderOf(_node))
            .EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => UnlessGone(() => file.Length))));
        foreach (string task in UnlessGone(() => Directory.GetDirectories($"{ProcessFolder}/task")) ?? [])
        {
            if (UnlessGone(() => File.ReadAllText($"{task}/comm")) is { } name
                && UnlessGone(() => File.ReadAllText($"{task}/schedstat")) is { } times)
            {
                _threads[task] = (GroupOf(name.Trim()), Number(times.Split(' ')[0]) / 1e9);
            }
        }
    }

    public NodeUsage Finish(int? leader)
    {
        Sample();
        ProcessCounters after = Counters();
        (string Name, double Seconds)[] threads =
        [
            .. _threads.Select(pair => (pair.Value.Name, pair.Value.Seconds - _threadsBefore.GetValueOrDefault(pair.Key))),
        ];
        (string Name, double Seconds) busiest = threads.MaxBy(thread => thread.Seconds);
        Dictionary<string, (long Sent, long Received)> sockets = Sockets();
        int part = (_folderBytes.Count + FolderParts - 1) / FolderParts;
        return new NodeUsage
        {
            Node = _node + 1,
            IsLeader = _node == leader,
            ProcessorSeconds = after.Seconds - _before.Seconds,
            ThreadSeconds = threads.AggregateBy(thread => thread.Name, 0.0, (sum, thread) => sum + thread.Seconds)
                .OrderByDescending(group => group.Value).ToDictionary(),
            BusiestThread = busiest.Name,
            BusiestThreadSeconds = busiest.Seconds,
            ReadBytes = after.Read - _before.Read,
            WrittenBytes = after.Written - _before.Written,
            DeviceReadBytes = after.DeviceRead - _before.DeviceRead,
            DeviceWrittenBytes = after.DeviceWritten - _before.DeviceWritten,
            SentBytes = sockets.Sum(socket => socket.Value.Sent - _socketsBefore.GetValueOrDefault(socket.Key).Sent),
            ReceivedBytes = sockets.Sum(socket => socket.Value.Received - _socketsBefore.GetValueOrDefault(socket.Key).Received),
            ResidentBytes = 1024 * Field(File.ReadAllText($"{ProcessFolder}/status"), "VmRSS"),
            FirstFolderBytes = _folderBytes[0],
            LargestFolderBytes = [.. _folderBytes.Chunk(part).Select(sizes => sizes.Max())],
            LastFolderBytes = _folderBytes[^1],
        };
    }

    private static string GroupOf(string thread) => thread switch
    {
        ".NET TP Worker" or ".NET TP Gate" or ".NET Sockets" => "thread pool",
        ".NET BGC" or ".NET Server GC" or ".NET Finalizer" => "background GC",
        _ when thread.StartsWith(".NET Tiered", StringComparison.Ordinal) => "compiler",
        _ => Numbering().Replace(thread, ""),
    };

    /// <summary>Threads end and files are deleted while they are listed.</summary>
    private static T? UnlessGone<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (IOException)
        {
            return default;
        }
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>Finds "name: 123". A missing field is 0, because <c>ss</c> leaves out counters that are 0.</summary>
    private static long Field(string text, string name) =>
        Regex.Match(text, $@"\b{name}:\s*(\d+)") is { Success: true } match ? Number(match.Groups[1].Value) : 0;

    [GeneratedRegex(@"^\d+_|_\d+$")]
    private static partial Regex Numbering();

    private ProcessCounters Counters()
    {
        _cluster.RequireRunningNodes();
        string io = File.ReadAllText($"{ProcessFolder}/io");

        // After the name, the fields 11 and 12 are utime and stime: proc_pid_stat(5).
        string[] stat = File.ReadAllText($"{ProcessFolder}/stat").Split(") ")[^1].Split(' ');
        double seconds = (Number(stat[11]) + Number(stat[12])) / TicksPerSecond;
        return new(seconds, Field(io, "rchar"), Field(io, "wchar"), Field(io, "read_bytes"), Field(io, "write_bytes"));
    }

    /// <summary>The open TCP connections of the node, by inode. /proc/PID/io does not count send(2) and recv(2).</summary>
    private Dictionary<string, (long Sent, long Received)> Sockets()
    {
        string[] lines = ChildProcess.Start("ss", ["-tinpeHO"]).ReadToEnd()
            ?? throw new BenchFailedException("`ss -tinpeHO` has failed; install iproute2 5.1 or later");
        return lines
            .Where(line => line.Contains($"pid={_cluster.ProcessIdOf(_node)},", StringComparison.Ordinal))
            .DistinctBy(line => Field(line, "ino"))
            .ToDictionary(line => $"{Field(line, "ino")}", line => (Field(line, "bytes_acked"), Field(line, "bytes_received")));
    }

    private readonly record struct ProcessCounters(double Seconds, long Read, long Written, long DeviceRead, long DeviceWritten);
}

/// <summary>What a node has used during one phase.</summary>
internal sealed record NodeUsage
{
    public int Node { get; init; }

    public bool IsLeader { get; init; }

    public double ProcessorSeconds { get; init; }

    /// <summary>The processor time of the threads with the same name, the largest first.</summary>
    public required Dictionary<string, double> ThreadSeconds { get; init; }

    /// <summary>A single thread, not the sum of its group.</summary>
    public required string BusiestThread { get; init; }

    public double BusiestThreadSeconds { get; init; }

    /// <summary>Bytes of read(2) and its relatives, also from the page cache.</summary>
    public long ReadBytes { get; init; }

    /// <summary>Bytes of write(2) and its relatives. RabbitMQ also writes to its sockets with these calls.</summary>
    public long WrittenBytes { get; init; }

    public long DeviceReadBytes { get; init; }

    /// <summary>Linux counts whole pages of the page cache, each time that they become dirty.</summary>
    public long DeviceWrittenBytes { get; init; }

    public long SentBytes { get; init; }

    public long ReceivedBytes { get; init; }

    /// <summary>At the end of the phase.</summary>
    public long ResidentBytes { get; init; }

    public long FirstFolderBytes { get; init; }

    /// <summary>The largest size in each of up to ten consecutive parts of the phase.</summary>
    public required long[] LargestFolderBytes { get; init; }

    public long LastFolderBytes { get; init; }
}
