using System.Globalization;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// A wall clock for one node, which can be changed while the node runs (libfaketime). The monotonic clock is not changed, as when
/// an operator sets a real clock. The library has to exclude it explicitly, also for waiting threads. Otherwise every wait would
/// end at once.
/// </summary>
internal sealed class SteppedClock : IDisposable
{
    private static readonly string[] Places =
        ["/usr/lib/x86_64-linux-gnu/faketime", "/usr/lib/aarch64-linux-gnu/faketime", "/usr/lib64/faketime", "/usr/lib/faketime",
        "/usr/local/lib/faketime"];

    private readonly string _file = Path.GetTempFileName();

    public SteppedClock() => Step(TimeSpan.Zero);

    /// <summary>The path for <c>LD_PRELOAD</c>; null if the library is not installed.</summary>
    public static string? Library { get; } =
        Places.Select(place => Path.Combine(place, "libfaketime.so.1")).FirstOrDefault(File.Exists);

    /// <summary>Whether the library is installed. Clocks cannot be changed without it.</summary>
    public static bool IsAvailable => Library is not null;

    /// <summary>The variables that the library needs.</summary>
    public IReadOnlyDictionary<string, string> Environment => new Dictionary<string, string>
    {
        ["FAKETIME_TIMESTAMP_FILE"] = _file,
        ["FAKETIME_NO_CACHE"] = "1",
        ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",
        ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
        ["NO_FAKE_STAT"] = "1",
    };

    /// <summary>Sets the clock to the correct time plus an offset.</summary>
    public void Step(TimeSpan offset)
    {
        // The library reads the file at every access to the clock, so the file must always be complete.
        string written = _file + ".new";
        File.WriteAllText(written, offset.TotalSeconds.ToString("+0;-0;+0", CultureInfo.InvariantCulture));
        File.Move(written, _file, overwrite: true);
    }

    public void Dispose()
    {
        File.Delete(_file);

        // Files that the library leaves when a process is killed.
        string[] left = Directory.Exists("/dev/shm") ? Directory.GetFiles("/dev/shm", "*faketime_s*") : [];
        foreach (string path in left.Where(path => !Directory.Exists("/proc/" + path.Split('_')[^1])))
        {
            File.Delete(path);
        }
    }
}
