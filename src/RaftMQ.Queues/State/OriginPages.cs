using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.State;

/// <summary>The origins of the messages of a queue, by position.</summary>
internal sealed class OriginPages(EngineMemory memory, uint queue)
{
    // Its pages have references, which cannot be hashed as bytes. So it keeps the hash itself.
    private readonly SortedPages<ulong, Reference> _pages = new(memory.Origins, identity: 0);
    private Origin? _last;
    private long _bytes;
    private long _encodedBytes;

    /// <summary>The position of an origin and its length in a snapshot.</summary>
    private const int HeadBytes = 12;

    /// <summary>The sum of the hashes of all origins with their positions.</summary>
    public ulong Hash { get; private set; }

    public void Add(ulong position, Origin origin)
    {
        // Neighbours mostly share an object. Its memory counts once.
        int bytes = ReferenceEquals(origin, _last) ? 0 : origin.MemoryBytes;
        _last = origin;
        _pages.Add(position, new Reference(origin, (uint)bytes));
        Count(bytes, HeadBytes + origin.Encoded.Length);
        Hash += HashOf(position, origin);
    }

    public void Remove(ulong position)
    {
        Reference removed = _pages.Remove(position);
        Count(-removed.Bytes, -HeadBytes - removed.Origin.Encoded.Length);
        Hash -= HashOf(position, removed.Origin);
    }

    public Origin? Find(ulong position) => _pages.TryGet(position, out Reference found) ? found.Origin : null;

    /// <summary>Removes all origins at once.</summary>
    public void Clear()
    {
        _pages.Clear();
        Count(-_bytes, -_encodedBytes);
        (_last, Hash) = (null, 0);
    }

    public CapturedPages<ulong, Reference> Capture() => _pages.Capture();

    /// <summary>Recalculates the hash.</summary>
    public ulong ComputeHash()
    {
        ulong sum = 0;
        foreach ((ulong position, Reference reference) in Capture().Items())
        {
            sum += HashOf(position, reference.Origin);
        }

        return sum;
    }

    private void Count(long bytes, long encodedBytes)
    {
        _bytes += bytes;
        _encodedBytes += encodedBytes;
        memory.OriginBytes += bytes;
        memory.EncodedOriginBytes += encodedBytes;
    }

    private ulong HashOf(ulong position, Origin origin) =>
        RecordHash.Of(Identity.Of(Identity.Origin, queue), position, origin.Hash);

    /// <summary>Refers to an origin.</summary>
    /// <param name="Origin">The origin.</param>
    /// <param name="Bytes">How much memory counts for it here; 0 if it counts for another
    /// one.</param>
    internal readonly record struct Reference(Origin Origin, uint Bytes) : IPageValue;
}
