namespace RaftMQ.Bench.Clusters;

/// <summary>A new folder for one benchmark. It is deleted when the benchmark ends.</summary>
internal sealed class BenchmarkFolder : IDisposable
{
    private readonly Lock _removing = new();

    public BenchmarkFolder(string under)
    {
        if (!Directory.Exists(under))
        {
            throw new BenchFailedException($"{under} is not a folder; create it, or name another one with --data");
        }

        Path = Directory.CreateDirectory(System.IO.Path.Combine(under, $"raftmq-bench-{Guid.NewGuid():n}")).FullName;
    }

    public string Path { get; }

    public void Dispose()
    {
        // The owner of the folder and the Ctrl-C handler may call this method at the same time.
        lock (_removing)
        {
            if (Directory.Exists(Path))
            {
                Directory.Delete(Path, recursive: true);
            }
        }
    }
}
