namespace RaftMQ.Simulation.Disk;

/// <summary>
/// The cached content of a file, plus the on-disk content of each page where cache and disk differ. Cache and disk differ while a
/// page is unsynced, after a failed sync marked the page as clean, and after damage to a cached page. A page is copied only at
/// its first write after a sync, so a sync costs almost nothing.
/// </summary>
internal sealed class SimulatedFile
{
    /// <summary>The unit of the page cache and of the disk. Each page is written, lost, damaged or evicted as a whole.</summary>
    public const int PageBytes = 4096;

    private readonly List<(int Page, int Saved)> _unsynced = [];
    private readonly HashSet<int> _unreadable = [];

    /// <summary>
    /// The on-disk content of clean pages that differ from the cache. An empty array means zeros; null means unreadable.
    /// </summary>
    private SortedDictionary<int, byte[]?>? _onDisk;
    private ulong[] _isUnsynced = [];
    private byte[] _saved = [];
    private int _savedBytes;

    /// <summary>
    /// The first bytes of the content. The remaining bytes, up to <see cref="Length"/>, are zeros. The array may also be longer
    /// than the file, and then ends with zeros.
    /// </summary>
    private byte[] _stored = [];
    private int _durableLength;

    public int Length { get; private set; }

    public ReadOnlyMemory<byte> Contents => Cached;

    public int UnsyncedPages => _unsynced.Count;

    /// <summary>
    /// The index of the first page that the last non-empty sync wrote. Earlier pages are not part of the last write.
    /// </summary>
    public int LastSyncedFrom { get; private set; } = int.MaxValue;

    public int LastSynced { get; private set; } = -1;

    /// <summary>Whether any clean page differs between the disk and the cache.</summary>
    public bool DiffersFromDisk => _onDisk is { Count: > 0 };

    /// <summary>
    /// The whole content of the file. The array is allocated on first use to save memory: spare segments and the reserve file
    /// hold only zeros, and are rarely read. The array doubles, because a snapshot may append megabytes in chunks of ten bytes.
    /// </summary>
    private Memory<byte> Cached
    {
        get
        {
            if (_stored.Length < Length)
            {
                Array.Resize(ref _stored, Math.Max(Length, 2 * _stored.Length));
            }

            return _stored.AsMemory(0, Length);
        }
    }

    public int Read(int offset, Span<byte> buffer)
    {
        int count = Math.Clamp(Length - offset, 0, buffer.Length);
        if (_unreadable.Count > 0 && count > 0)
        {
            RequireReadable(offset, count);
        }

        Cached.Span.Slice(Math.Min(offset, Length), count).CopyTo(buffer);
        return count;
    }

    public void Write(int offset, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return;
        }

        Allocate(offset + bytes.Length);
        for (int page = offset / PageBytes; page * PageBytes < offset + bytes.Length; page++)
        {
            Touch(page);
        }

        if (_stored.Length > 0 || bytes.ContainsAnyExcept((byte)0))
        {
            bytes.CopyTo(Cached.Span[offset..]);
        }
    }

    public void Allocate(int length)
    {
        if (length > Length)
        {
            Length = length;
            Array.Resize(ref _isUnsynced, (length / PageBytes / 64) + 1);
        }
    }

    public void Sync()
    {
        _durableLength = Length;
        LastSyncedFrom = _unsynced.Count > 0 ? int.MaxValue : LastSyncedFrom;
        foreach ((int page, _) in _unsynced)
        {
            LastSyncedFrom = Math.Min(LastSyncedFrom, page);
            LastSynced = Math.Max(LastSynced, page);
            _onDisk?.Remove(page);
        }

        ForgetUnsynced();
    }

    /// <summary>Simulates a failed sync: marks the unsynced pages as clean, although they are not on the disk.</summary>
    public void MarkCleanWithoutSync()
    {
        _onDisk ??= [];
        foreach ((int page, int saved) in _unsynced)
        {
            _onDisk.TryAdd(page, saved < 0 ? [] : _saved.AsSpan(saved, PageBytes).ToArray());
        }

        ForgetUnsynced();
    }

    /// <summary>Removes all clean pages from the cache. The next read comes from the disk.</summary>
    public void Evict()
    {
        foreach ((int page, byte[]? held) in _onDisk ?? [])
        {
            if (IsUnsynced(page))
            {
                continue;
            }

            if (held is null)
            {
                _unreadable.Add(page);
            }
            else
            {
                Restore(page, held);
            }
        }

        _onDisk = null;
    }

    /// <summary>Simulates a power failure: the cache is lost, and each unsynced page is kept, lost or damaged.</summary>
    /// <returns>The number of unsynced pages that were kept or damaged.</returns>
    public int LosePower(RandomSource random)
    {
        // Choose the old or the new length at random, because the length is metadata that may not have reached the disk.
        int length = random.Below(2) == 0 ? _durableLength : Length;
        int left = 0;
        Evict();
        foreach ((int page, int saved) in _unsynced)
        {
            int kind = random.Below(3);
            bool isNew = kind == 0 || (kind == 1 && random.Below(2) == 0);
            if (!isNew)
            {
                Restore(page, saved < 0 ? default : _saved.AsSpan(saved, PageBytes));
            }

            if (kind == 1)
            {
                Spoil(PageOf(page), random);
            }

            left += kind < 2 && page * PageBytes < length ? 1 : 0;
        }

        ForgetUnsynced();
        SetLength(length);
        return left;
    }

    public void FlipBit(int offset, int bit, bool isCached)
    {
        int page = offset / PageBytes;
        byte[] held = _onDisk is not null && _onDisk.TryGetValue(page, out byte[]? other) ? [.. other ?? []]
            : PageOf(page).ToArray();
        Array.Resize(ref held, PageBytes);
        held[offset % PageBytes] ^= (byte)(1 << bit);
        Damage(page, held, isCached);
    }

    /// <summary>Damages a page on the disk.</summary>
    /// <param name="held">The new content on the disk: empty for zeros, null if the page is unreadable.</param>
    /// <param name="isCached">Whether the cache still has the right content.</param>
    public void Damage(int page, byte[]? held, bool isCached)
    {
        _onDisk ??= [];
        _onDisk[page] = held;
        if (!isCached)
        {
            Evict();
        }
    }

    public bool IsUnsynced(int page) => (_isUnsynced[page / 64] & (1UL << (page % 64))) != 0;

    public Span<byte> PageOf(int page)
    {
        int start = page * PageBytes;
        return start >= Length ? default : Cached.Span.Slice(start, Math.Min(PageBytes, Length - start));
    }

    public void SetLength(int length)
    {
        Length = length;
        Array.Resize(ref _stored, Math.Min(_stored.Length, length));
        Array.Resize(ref _isUnsynced, (length / PageBytes / 64) + 1);
        _durableLength = length;
    }

    public SimulatedFile Copy()
    {
        var copy = new SimulatedFile { _stored = [.. _stored] };
        copy.SetLength(Length);
        return copy;
    }

    private void Touch(int page)
    {
        _unreadable.Remove(page);
        if (IsUnsynced(page))
        {
            return;
        }

        _isUnsynced[page / 64] |= 1UL << (page % 64);
        int saved = -1;
        if (page * PageBytes < _durableLength && (_stored.Length > 0 || _onDisk is not null))
        {
            saved = _savedBytes;
            _savedBytes += PageBytes;
            if (_savedBytes > _saved.Length)
            {
                Array.Resize(ref _saved, Math.Max(_savedBytes, _saved.Length * 2));
            }

            ReadOnlySpan<byte> before = _onDisk is not null && _onDisk.TryGetValue(page, out byte[]? held) ? held : PageOf(page);
            before.CopyTo(_saved.AsSpan(saved));
            _saved.AsSpan(saved + before.Length, PageBytes - before.Length).Clear();
        }

        _unsynced.Add((page, saved));
    }

    private void ForgetUnsynced()
    {
        foreach ((int page, _) in _unsynced)
        {
            _isUnsynced[page / 64] &= ~(1UL << (page % 64));
        }

        _unsynced.Clear();
        _savedBytes = 0;
    }

    private void Restore(int page, ReadOnlySpan<byte> held)
    {
        Span<byte> now = PageOf(page);
        now.Clear();
        held[..Math.Min(held.Length, now.Length)].CopyTo(now);
    }

    private void RequireReadable(int offset, int count)
    {
        for (int page = offset / PageBytes; page * PageBytes < offset + count; page++)
        {
            if (_unreadable.Contains(page))
            {
                throw new IOException($"the simulated disk cannot read page {page}");
            }
        }
    }

    /// <summary>Overwrites the left part, the right part, or all of a page with random bytes.</summary>
    private static void Spoil(Span<byte> page, RandomSource random)
    {
        int middle = random.Below(page.Length + 1);
        Span<byte> part = random.Below(3) switch
        {
            0 => page[..middle],
            1 => page[middle..],
            _ => page,
        };
        foreach (ref byte single in part)
        {
            single = (byte)random.Below(256);
        }
    }
}
