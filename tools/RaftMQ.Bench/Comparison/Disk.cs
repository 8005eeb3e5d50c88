using System.Diagnostics;
using Microsoft.Win32.SafeHandles;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Comparison;

/// <summary>What the disk can do. Like the log of RaftMQ, the measurement overwrites files and calls fdatasync.</summary>
/// <param name="SyncMs">The median time to write and sync 4 KiB, back to back.</param>
/// <param name="SyncAfterPauseMs">The same after a pause of 5 ms, as at 200 messages per second.</param>
/// <param name="BytesPerSecond">Of three writers together. Each syncs after each 4 MiB.</param>
internal sealed record Disk(double SyncMs, double SyncAfterPauseMs, double BytesPerSecond)
{
    private const int PageBytes = 4096;
    private const int LargeBytes = 4 << 20;
    private const int BlocksPerFile = 8;
    private const int Writers = 3;
    private static readonly TimeSpan Duration = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    public static Disk Measure(string parentFolder)
    {
        using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(parentFolder));
        using var small = new SyncedFile(Path.Combine(folder.Path, "small"), PageBytes);
        double syncMs = small.Overwrite(TimeSpan.Zero).Percentile(0.5).TotalMilliseconds;
        double afterPauseMs = small.Overwrite(Pause).Percentile(0.5).TotalMilliseconds;

        SyncedFile[] large =
            [.. Enumerable.Range(0, Writers).Select(i => new SyncedFile(Path.Combine(folder.Path, $"{i}"), LargeBytes))];
        long began = Stopwatch.GetTimestamp();
        long[] blocks = Task.WhenAll(large.Select(file => Task.Factory.StartNew(
            () => file.Overwrite(TimeSpan.Zero).Count,
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default))).GetAwaiter().GetResult();
        double bytesPerSecond = blocks.Sum() * LargeBytes / Stopwatch.GetElapsedTime(began).TotalSeconds;
        Array.ForEach(large, file => file.Dispose());
        return new Disk(syncMs, afterPauseMs, bytesPerSecond);
    }

    private sealed class SyncedFile : IDisposable
    {
        private readonly SafeFileHandle _file;
        private readonly byte[] _block;

        public SyncedFile(string path, int blockBytes)
        {
            (_file, _block) = (File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write), new byte[blockBytes]);
            Random.Shared.NextBytes(_block);
            for (int block = 0; block < BlocksPerFile; block++)
            {
                Write(block);
            }
        }

        public LatencyHistogram Overwrite(TimeSpan pause)
        {
            var times = new LatencyHistogram();
            for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < Duration; Thread.Sleep(pause))
            {
                long began = Stopwatch.GetTimestamp();
                Write(times.Count % BlocksPerFile);
                times.Record(began, Stopwatch.GetTimestamp());
            }

            return times;
        }

        public void Dispose() => _file.Dispose();

        private void Write(long block)
        {
            RandomAccess.Write(_file, _block, block * _block.Length);
            Native.SyncData(_file);
        }
    }
}
