using System.Text;

namespace RaftMQ.Consensus.Tests.Scenarios;

/// <summary>
/// The disk of a server: the term and the vote, the log after its base, the newest snapshot, and a snapshot that is being
/// received.
/// </summary>
internal sealed class ScenarioDisk
{
    private readonly List<LogEntry> _entries = [];
    private readonly List<LogEntry> _configurations = [];
    private readonly List<byte> _received = [];
    private HardState _state;
    private LogPosition _base;
    private SnapshotPiece? _lastPiece;

    /// <summary>The last entry of the newest snapshot; zero if there is none.</summary>
    public LogPosition NewestSnapshot { get; private set; }

    /// <summary>Whether the disk refuses the next piece of a snapshot.</summary>
    public bool RefusesNextPiece { get; set; }

    /// <summary>Writes entries before the server starts.</summary>
    public void Preload(HardState state, IEnumerable<LogEntry> entries) => Keep(state, null, entries);

    public RecoveredLog Recovered() => new()
    {
        HardState = _state,
        Base = _base,
        LastIndex = new LogIndex(_base.Index.Value + (ulong)_entries.Count),
        CommittedIndex = NewestSnapshot.Index,
        Terms = [.. _entries.Select(entry => new TermRange(entry.Index, entry.Term)).DistinctBy(range => range.Term)],
        Tail = _entries.ToArray(),
        Configurations = [.. _configurations],
    };

    /// <summary>A crash of the process. The received pieces of a snapshot are useless after that.</summary>
    public void Crash() => _lastPiece = null;

    public void Keep(HardState? state, LogIndex? truncateFrom, IEnumerable<LogEntry> entries)
    {
        _state = state ?? _state;
        if (truncateFrom is { } from)
        {
            _entries.RemoveAll(entry => entry.Index >= from);
            _configurations.RemoveAll(entry => entry.Index >= from);
        }

        _entries.AddRange(entries);
        _configurations.AddRange(entries.Where(entry => entry.Kind is EntryKind.Bootstrap or EntryKind.Membership));
    }

    /// <summary>Whether the disk has an entry, in the log or in a snapshot.</summary>
    public bool Has(LogPosition position) => _base.Index >= position.Index || _entries.Any(entry => entry.Position == position);

    public LogEntry[] Load(LoadRequest load) =>
        [.. _entries.Where(entry => entry.Index >= load.First && entry.Index <= load.Last)];

    public void SaveSnapshot(LogPosition last) => NewestSnapshot = last;

    public void Compact(LogPosition upTo)
    {
        _base = upTo;
        _entries.RemoveAll(entry => entry.Index <= upTo.Index);
    }

    /// <summary>The configurations up to an index, as they are part of a snapshot.</summary>
    public LogEntry[] ConfigurationsAt(LogIndex index) => [.. _configurations.Where(entry => entry.Index <= index)];

    /// <summary>Appends a piece to the earlier ones of the same transfer.</summary>
    public void Write(SnapshotPiece piece)
    {
        bool continues = _lastPiece is not null && piece.Offset == _received.Count
            && (piece.From, piece.Term, piece.Snapshot) == (_lastPiece.From, _lastPiece.Term, _lastPiece.Snapshot);
        if (!continues)
        {
            piece.Offset.ShouldBe(0, "a transfer starts at offset 0 and continues without gaps");
            _received.Clear();
        }

        _lastPiece = piece;
        _received.AddRange(piece.Data.ToArray());
    }

    /// <summary>Replaces the log and the state by the received snapshot.</summary>
    public void Install(LogEntry[] configurations)
    {
        SnapshotPiece last = _lastPiece!;
        Encoding.ASCII.GetString([.. _received])
            .ShouldBe(BytesOf(last.From, last.Snapshot), "the received snapshot equals the leader's");
        _entries.Clear();
        _configurations.Clear();
        _configurations.AddRange(configurations);
        (_base, NewestSnapshot, _lastPiece) = (last.Snapshot, last.Snapshot, null);
    }

    /// <summary>The ten bytes of a snapshot. They differ for each server and each snapshot.</summary>
    public static string BytesOf(ServerId server, LogPosition snapshot) => $"S{server.Node}:{snapshot}".PadRight(10, '.');
}
