using System.Text.Json.Serialization;
using RaftMQ.Storage;

namespace RaftMQ.Monitoring.Journal;

/// <summary>Gets one record of a journal. The bytes are valid only during the call.</summary>
internal delegate void RecordVisitor(ReadOnlySpan<byte> record);

/// <summary>
/// The files of a journal. Each virtual host appends to files of its own: many for its traffic, one for its losses, and one for
/// its changes. A manifest has the length of each file, and the last entry that these lengths include. So after a crash, the
/// journal continues at that entry, and overwrites what came later. Nothing is synced. For one thread at a time.
/// </summary>
/// <param name="budgetBytes">The maximum size of all files.</param>
/// <param name="onFailure">Gets an error of the disk. The events that it has cost are a gap.</param>
internal sealed class JournalFolder(IFileSystem files, long budgetBytes, Action<Exception> onFailure)
{
    /// <summary>The maximum size of a file of traffic, and of all losses or all changes. A read loads one whole file.</summary>
    private const int MaxFileBytes = 4 * 1024 * 1024;

    /// <summary>A virtual host has at most this many gaps of one kind. Then the two oldest become one.</summary>
    private const int MaxGaps = 8;

    /// <summary>Gaps that are closer than this become one.</summary>
    private const int GapDistanceMs = 2_000;

    /// <summary>Losses and changes have one share each. A third share is the space in which they are rewritten.</summary>
    private readonly long _shareBytes = Math.Min(budgetBytes / 8, MaxFileBytes);

    /// <summary>Files that the manifest no longer needs. They are deleted after its next write.</summary>
    private readonly List<string> _obsolete = [];
    private Manifest _manifest = new();
    private bool _isSaved = true;

    public JournalPosition Position => _manifest.Position;

    public long Bytes => _manifest.Files.Sum(file => file.Bytes);

    public IEnumerable<uint> VirtualHosts => _manifest.Files.Select(file => file.VirtualHost).Distinct().ToArray();

    /// <summary>Reads the newest manifest that is whole. Changes nothing on the disk.</summary>
    public void Load()
    {
        IReadOnlyList<string> names = [];
        List<Manifest?> copies = [];
        Try(() => names = files.List());
        foreach (string name in names.Intersect([ManifestName(0), ManifestName(1)]))
        {
            Try(() => copies.Add(ReadManifest(name)));
        }

        _manifest = copies.MaxBy(each => each?.Number) ?? _manifest;
        _obsolete.AddRange(names.Except([ManifestName(0), ManifestName(1), .. _manifest.Files.Select(file => file.Name)]));
    }

    /// <summary>Appends events, and then evicts others until the journal fits.</summary>
    /// <param name="spareBytes">The space that the disk can spare for traffic. Losses and changes are small, and stay.</param>
    public void Write(PendingEvents pending, long spareBytes)
    {
        long trafficBytes = Math.Clamp(spareBytes, 0, budgetBytes - (3 * _shareBytes));
        if (pending.BeginsAnewAtMs is { } sinceMs)
        {
            _obsolete.AddRange(_manifest.Files.Select(file => file.Name));
            _manifest = new Manifest { Number = _manifest.Number, NextFile = _manifest.NextFile, SinceMs = sinceMs };
        }

        _isSaved &= pending.Position == Position;
        _manifest.Position = pending.Position;
        pending.Gaps.ForEach(AddGap);
        foreach ((uint virtualHost, PendingHost host) in pending.Hosts)
        {
            foreach (JournalEvent summary in host.Summaries.Values)
            {
                host[JournalSection.Losses].Add(summary);
            }

            foreach (JournalSection section in Enum.GetValues<JournalSection>())
            {
                Append(virtualHost, section, host[section], section == JournalSection.Traffic ? trafficBytes : _shareBytes);
            }
        }

        foreach (uint deleted in pending.DeletedHosts)
        {
            _manifest.Files.FindAll(file => file.VirtualHost == deleted).ForEach(Forget);
            _manifest.Gaps.RemoveAll(gap => gap.VirtualHost == deleted);
        }

        Evict(JournalSection.Traffic, trafficBytes);
        Evict(JournalSection.Losses, _shareBytes);
        Evict(JournalSection.Changes, _shareBytes);
        if (_obsolete.Count > 0)
        {
            Save();
        }
    }

    /// <summary>Writes the manifest if it has changed. The two copies take turns, so a torn write leaves the older one.</summary>
    public void Save()
    {
        Try(() =>
        {
            string name = ManifestName(_manifest.Number + 1);
            if (!_isSaved)
            {
                _manifest.Number++;
                using IFile file = files.List().Contains(name) ? files.Open(name) : files.Create(name);
                EventFormat.WriteBlock(file, 0, JsonSerializer.SerializeToUtf8Bytes(_manifest, JournalJson.Default.Manifest));
                _isSaved = true;
            }
        });

        // Delete even if the disk was too full for the manifest. A missing file is a gap after the next start.
        _obsolete.ForEach(name => Try(() => files.Delete(name)));
        _obsolete.Clear();
    }

    /// <summary>Visits the records of a section in the order in which they were written. Damage becomes a gap.</summary>
    public void Read(uint virtualHost, JournalSection section, RecordVisitor visit)
    {
        List<JournalFile> all = FilesOf(virtualHost, section);
        byte[] buffer = GC.AllocateUninitializedArray<byte>((int)all.Select(file => file.Bytes).DefaultIfEmpty().Max());
        foreach (JournalFile stored in all)
        {
            int length = 0;
            Try(() =>
            {
                using IFile file = files.Open(stored.Name);
                length = file.Read(0, buffer.AsSpan(0, (int)stored.Bytes));
            });
            if (!VisitBlocks(buffer.AsSpan(0, length), visit) || length < stored.Bytes)
            {
                AddGap(new Gap(virtualHost, section, GapCause.Damaged, stored.FromMs, stored.ToMs));
            }
        }
    }

    public List<JournalEvent> ReadAll(uint virtualHost, JournalSection section)
    {
        List<JournalEvent> all = [];
        Read(virtualHost, section, record => all.Add(EventFormat.Read(record, virtualHost)));
        return all;
    }

    /// <summary>From when on the journal has the events of some sections, and their gaps since then, the oldest first.</summary>
    public (long SinceMs, Gap[] Gaps) CoverageOf(uint virtualHost, params JournalSection[] sections)
    {
        Gap[] gaps =
        [
            .. _manifest.Gaps.Where(gap =>
                (gap.VirtualHost ?? virtualHost) == virtualHost && sections.Contains(gap.Section ?? sections[0])),
        ];

        // Traffic events are evicted oldest first. So their eviction is not a gap: the covered time only begins later.
        ILookup<bool, Gap> isBeginning =
            gaps.ToLookup(gap => gap is { Section: JournalSection.Traffic, Cause: GapCause.Evicted });
        long sinceMs = isBeginning[true].Select(gap => gap.ToMs).Append(_manifest.SinceMs).Max();
        return (sinceMs, [.. isBeginning[false].Where(gap => gap.ToMs >= sinceMs).OrderBy(gap => gap.FromMs)]);
    }

    private static bool VisitBlocks(ReadOnlySpan<byte> file, RecordVisitor visit)
    {
        bool isWhole = true;
        while (!file.IsEmpty)
        {
            bool isValid = EventFormat.TryTakeBlock(ref file, out ReadOnlySpan<byte> records);
            isWhole &= isValid;
            while (isValid && !records.IsEmpty)
            {
                visit(EventFormat.TakeRecord(ref records));
            }
        }

        return isWhole;
    }

    private static string ManifestName(long number) => $"manifest-{number % 2}";

    private Manifest? ReadManifest(string name)
    {
        using IFile file = files.Open(name);
        byte[] bytes = new byte[Math.Min(file.Length, 2 * MaxFileBytes)];
        ReadOnlySpan<byte> read = bytes.AsSpan(0, file.Read(0, bytes));
        return EventFormat.TryTakeBlock(ref read, out ReadOnlySpan<byte> json)
            && JsonSerializer.Deserialize(json, JournalJson.Default.Manifest) is { Version: EventFormat.Version } found
            ? found : null;
    }

    private void Append(uint virtualHost, JournalSection section, PendingSection pending, long limitBytes)
    {
        if (pending.Skipped is var (skippedFromMs, skippedToMs))
        {
            AddGap(new Gap(virtualHost, section, GapCause.Skipped, skippedFromMs, skippedToMs));
        }

        if (pending.Recorded is not var (fromMs, toMs))
        {
            return;
        }

        // Small files let the eviction proceed in small steps.
        long fullBytes = section == JournalSection.Traffic ? Math.Min(limitBytes / 32, MaxFileBytes) : long.MaxValue;
        bool isWritten = limitBytes > 0 && Try(() => pending.Drain(block =>
        {
            JournalFile? last = _manifest.Files.FindLast(file => (file.VirtualHost, file.Section) == (virtualHost, section));
            if (last is null || last.Bytes >= fullBytes || last.IsClosed)
            {
                _manifest.Files.Add(last = new JournalFile(_manifest.NextFile++, virtualHost, section, fromMs));
                _obsolete.Remove(last.Name);
            }

            // A file that has refused a write, perhaps because it is missing, gets no further one.
            (last.IsClosed, _isSaved) = (true, false);
            using IFile file = last.Bytes == 0 ? files.Create(last.Name) : files.Open(last.Name);
            last.Bytes += EventFormat.WriteBlock(file, last.Bytes, block);
            (last.IsClosed, last.ToMs) = (false, Math.Max(last.ToMs, toMs));
        }));
        if (!isWritten)
        {
            _manifest.Files.FindAll(file => file.Bytes == 0).ForEach(Forget);
            AddGap(new Gap(virtualHost, section, limitBytes == 0 ? GapCause.Evicted : GapCause.Damaged, fromMs, toMs));
        }
    }

    /// <summary>
    /// Evicts from the virtual host that uses the most space in a section. So a busy virtual host cannot push out the events of a
    /// smaller one.
    /// </summary>
    private void Evict(JournalSection section, long limitBytes)
    {
        while (_manifest.Files.FindAll(file => file.Section == section) is var all && all.Sum(file => file.Bytes) > limitBytes)
        {
            JournalFile oldest = all.GroupBy(file => file.VirtualHost).MaxBy(host => host.Sum(file => file.Bytes))!.First();
            if (section == JournalSection.Traffic)
            {
                Forget(oldest);
                AddGap(new Gap(oldest.VirtualHost, section, GapCause.Evicted, oldest.FromMs, oldest.ToMs));
            }
            else
            {
                Thin(oldest.VirtualHost, section);
            }
        }
    }

    /// <summary>Keeps the more important half of a section. An evicted loss still counts in its series.</summary>
    private void Thin(uint virtualHost, JournalSection section)
    {
        JournalEvent[] ranked = [.. JournalEvent.ByImportance(ReadAll(virtualHost, section))];
        (JournalEvent[] kept, JournalEvent[] evicted) = (ranked[..(ranked.Length / 2)], ranked[(ranked.Length / 2)..]);
        Dictionary<EventSeries, JournalEvent> newest = kept.DistinctBy(each => each.Series).ToDictionary(each => each.Series);
        foreach (JournalEvent loss in evicted.Where(each => each.What.Kind == EventKind.Dropped))
        {
            if (newest.TryGetValue(loss.Series, out JournalEvent? heir))
            {
                heir.Repeats = heir.Repeats.Plus(loss.Total);
            }
        }

        var rewritten = new PendingSection();
        foreach (JournalEvent each in kept.OrderBy(each => each.Order))
        {
            rewritten.Add(each);
        }

        FilesOf(virtualHost, section).ForEach(Forget);
        Append(virtualHost, section, rewritten, _shareBytes);
        if (evicted is [_, ..])
        {
            (long fromMs, long toMs) = (evicted.Min(each => each.TimeMs), evicted.Max(each => each.TimeMs));
            AddGap(new Gap(virtualHost, section, GapCause.Evicted, fromMs, toMs));
        }
    }

    private List<JournalFile> FilesOf(uint virtualHost, JournalSection section) =>
        _manifest.Files.FindAll(file => (file.VirtualHost, file.Section) == (virtualHost, section));

    private void Forget(JournalFile file)
    {
        _manifest.Files.Remove(file);
        _obsolete.Add(file.Name);
        _isSaved = false;
    }

    private void AddGap(Gap added)
    {
        bool IsAlike(Gap gap) => (gap.VirtualHost, gap.Section, gap.Cause) == (added.VirtualHost, added.Section, added.Cause);
        Gap[] alike = [.. _manifest.Gaps.Where(IsAlike).Append(added).OrderBy(gap => gap.FromMs)];
        List<Gap> merged = [];
        foreach ((int place, Gap gap) in alike.Index())
        {
            if (merged is [.., var last] && (gap.FromMs - last.ToMs <= GapDistanceMs || place <= alike.Length - MaxGaps))
            {
                merged[^1] = last with { ToMs = Math.Max(last.ToMs, gap.ToMs) };
            }
            else
            {
                merged.Add(gap);
            }
        }

        _manifest.Gaps.RemoveAll(IsAlike);
        _manifest.Gaps.AddRange(merged);
        _isSaved = false;
    }

    private bool Try(Action useDisk)
    {
        try
        {
            useDisk();
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or TooManyOpenFilesException)
        {
            onFailure(failure);
            return false;
        }
    }
}

internal sealed class Manifest
{
    public int Version { get; set; } = EventFormat.Version;

    /// <summary>Rises with each write.</summary>
    public long Number { get; set; }

    public JournalPosition Position { get; set; }

    /// <summary>The date of the first entry that the journal has seen, in milliseconds.</summary>
    public long SinceMs { get; set; }

    public long NextFile { get; set; }

    /// <summary>The oldest first.</summary>
    public List<JournalFile> Files { get; set; } = [];

    public List<Gap> Gaps { get; set; } = [];
}

/// <param name="FromMs">The date of the first event, in milliseconds.</param>
internal sealed record JournalFile(long Number, uint VirtualHost, JournalSection Section, long FromMs)
{
    public long ToMs { get; set; }

    /// <summary>The file may be longer after a crash.</summary>
    public long Bytes { get; set; }

    public bool IsClosed { get; set; }

    [JsonIgnore]
    public string Name => $"{Section.ToString().ToLowerInvariant()}-{VirtualHost}-{Number}";
}

[JsonSerializable(typeof(Manifest))]
internal sealed partial class JournalJson : JsonSerializerContext;
