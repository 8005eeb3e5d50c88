using System.IO.MemoryMappedFiles;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>The fields of the structure in <c>slow-machine.c</c>, in their order.</summary>
internal enum MachineSetting
{
    /// <summary>The additional time of each sync, in microseconds.</summary>
    SyncUs,
    HangsInSyncs,
    HangsInReads,

    /// <summary>The time of each lookup of a node's name, in milliseconds.</summary>
    LookupMs,
    FailsLookups,

    /// <summary>The first address of each node's name gives no reply.</summary>
    HasDeadAddress,

    /// <summary>Not a setting: the library counts here the calls that have hung, and the lookups during a fault.</summary>
    AffectedCalls,
}

/// <summary>
/// The disk and the name service of one node, which a test can make slow or sick while the node runs. The process loads the
/// library <c>slow-machine.c</c>, which reads its settings from a shared file. A sync takes 2 ms by default.
/// </summary>
internal sealed class SlowMachine : IDisposable
{
    private const int UsualSyncUs = 2_000;
    private const int FileBytes = 4_096;

    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-machine-").FullName;
    private readonly MemoryMappedFile _file;
    private readonly MemoryMappedViewAccessor _settings;

    /// <param name="disk">The disk whose reads and syncs can hang.</param>
    public SlowMachine(MountedDisk disk)
    {
        string source = Path.Combine(AppContext.BaseDirectory, "Chaos", "slow-machine.c");
        string settings = Path.Combine(_folder, "settings");
        Library = Path.Combine(_folder, "slow-machine.so");
        Shell.TryTool("cc", "-shared", "-fPIC", "-O2", "-o", Library, source).ShouldBeNull("the test needs a C compiler");
        _file = MemoryMappedFile.CreateFromFile(settings, FileMode.CreateNew, mapName: null, FileBytes);
        _settings = _file.CreateViewAccessor();
        Add(MachineSetting.SyncUs, UsualSyncUs);
        Environment = new Dictionary<string, string> { ["SLOW_MACHINE_SETTINGS"] = settings, ["SLOW_MACHINE_DISK"] = disk.Path };
    }

    /// <summary>The path for <c>LD_PRELOAD</c>.</summary>
    public string Library { get; }

    /// <summary>The variables that the library needs.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; }

    public int this[MachineSetting setting] => _settings.ReadInt32((int)setting * sizeof(int));

    /// <summary>Adds to a setting while an action runs.</summary>
    /// <returns>The number of calls that this has affected.</returns>
    public async Task<int> WithAsync(MachineSetting setting, int amount, Func<Task> action)
    {
        int before = this[MachineSetting.AffectedCalls];
        Add(setting, amount);
        try
        {
            await action();
        }
        finally
        {
            Add(setting, -amount);
        }

        return this[MachineSetting.AffectedCalls] - before;
    }

    public void Dispose()
    {
        _settings.Dispose();
        _file.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void Add(MachineSetting setting, int amount)
    {
        lock (_settings)
        {
            _settings.Write((int)setting * sizeof(int), this[setting] + amount);
        }
    }
}
