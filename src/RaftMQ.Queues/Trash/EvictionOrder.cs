namespace RaftMQ.Queues.Trash;

/// <summary>What the trash can use too much of.</summary>
internal enum TrashResource
{
    Memory,
    Disk,
    Entries,
}

/// <summary>
/// The kept entries of one virtual host, in the order in which they give way. The first entry frees the most for what is lost. If
/// memory or disk space is scarce, that is the largest. If only entries are too many, it is the one that holds the least. The
/// older entry goes first among equals. Routine drops are only summed up, because they go by age.
/// </summary>
internal sealed class EvictionOrder
{
    /// <summary>A program can declare its definitions again. So one message weighs more than any number of them.</summary>
    private const long ContentsOfMessage = 1 << 20;

    private readonly Dictionary<uint, Weight> _weights = [];
    private readonly SortedSet<(long Rank, uint Id)> _byMemory = [];
    private readonly SortedSet<(long Rank, uint Id)> _byDisk = [];
    private readonly SortedSet<(long Rank, uint Id)> _byContents = [];
    private Sum _routine;
    private Sum _others;

    /// <summary>The first entry that is not routine; null if there is none.</summary>
    public uint? First(TrashResource scarce) => OrderOf(scarce) is { Count: > 0 } order ? order.Min.Id : null;

    /// <summary>How much of a resource the routine drops use at least.</summary>
    public long OfRoutine(TrashResource scarce) => _routine.Of(scarce);

    /// <summary>How much of a resource the other entries use at least.</summary>
    public long OfOthers(TrashResource scarce) => _others.Of(scarce);

    public long MessagesOf(uint id) => _weights[id].Contents / ContentsOfMessage;

    /// <summary>Adds an entry, or moves it to its new place.</summary>
    /// <param name="otherMessages">The messages of other entries that are lost together with this entry.</param>
    public void Set(TrashEntry entry, long otherMessages)
    {
        Remove(entry.Id);
        long contents = ((entry.Queue!.Messages.Count + otherMessages) * ContentsOfMessage)
            + Math.Min(entry.Bindings.All.Count + entry.Definitions.Count, ContentsOfMessage - 1);
        var weight = new Weight(entry.MemoryBytes, entry.DiskBytes, contents, entry.Removal.IsRoutine);
        _weights.Add(entry.Id, weight);
        if (weight.IsRoutine)
        {
            _routine = _routine.Plus(weight, 1);
            return;
        }

        _others = _others.Plus(weight, 1);
        _byMemory.Add((-weight.MemoryBytes, entry.Id));
        _byDisk.Add((-weight.DiskBytes, entry.Id));
        _byContents.Add((weight.Contents, entry.Id));
    }

    public void Remove(uint id)
    {
        if (!_weights.Remove(id, out Weight weight))
        {
            return;
        }

        if (weight.IsRoutine)
        {
            _routine = _routine.Plus(weight, -1);
            return;
        }

        _others = _others.Plus(weight, -1);
        _byMemory.Remove((-weight.MemoryBytes, id));
        _byDisk.Remove((-weight.DiskBytes, id));
        _byContents.Remove((weight.Contents, id));
    }

    private SortedSet<(long Rank, uint Id)> OrderOf(TrashResource scarce) => scarce switch
    {
        TrashResource.Memory => _byMemory,
        TrashResource.Disk => _byDisk,
        _ => _byContents,
    };

    private readonly record struct Weight(long MemoryBytes, long DiskBytes, long Contents, bool IsRoutine);

    private readonly record struct Sum(long MemoryBytes, long DiskBytes, long Entries)
    {
        public Sum Plus(Weight weight, int sign) =>
            new(MemoryBytes + (sign * weight.MemoryBytes), DiskBytes + (sign * weight.DiskBytes), Entries + sign);

        public long Of(TrashResource resource) => resource switch
        {
            TrashResource.Memory => MemoryBytes,
            TrashResource.Disk => DiskBytes,
            _ => Entries,
        };
    }
}
