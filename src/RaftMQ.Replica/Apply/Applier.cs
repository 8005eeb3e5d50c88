using RaftMQ.Consensus;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Disk;

namespace RaftMQ.Replica.Apply;

/// <summary>
/// Applies committed entries to the state machine, each once and in order. Entries that have left
/// memory are read from disk, the next ones while the previous ones are applied.
/// </summary>
/// <param name="context">What all parts of the replica share.</param>
internal sealed class Applier(ReplicaContext context)
{
    private ReadOnlyMemory<LogEntry> _loaded;
    private ReadOnlyMemory<LogEntry> _loadedNext;
    private bool _isLoading;

    /// <summary>The last entry of the newest snapshot that was installed.</summary>
    private LogIndex _installed;

    /// <summary>The results of the last entry, if it had requests.</summary>
    public EngineResults Results { get; } = new();

    /// <summary>The steps of <see cref="Queues.Work"/> that the last entry took; at least those of one request.</summary>
    public long Work { get; private set; }

    /// <summary>Whether committed entries can be applied without waiting for the disk.</summary>
    public bool HasWork => context.Applied.Index < context.Core.CommitIndex && (!_isLoading || _loaded.Length > 0);

    /// <summary>Applies the next committed entry.</summary>
    /// <param name="stored">The entry as it is in the log, even if its time is wrong.</param>
    /// <param name="hasResults">Whether <see cref="Results"/> belongs to it.</param>
    /// <returns>False if there is none, or if it must be read from disk first.</returns>
    public bool TryApplyNext(out LogEntry stored, out bool hasResults)
    {
        hasResults = false;
        if (!TryGetNext(out stored))
        {
            return false;
        }

        LogEntry entry = stored with { Time = AppliedEntry.TimeFor(context.Machine, stored.Time) };
        Invariant.Require(entry.Index == context.Applied.Index.Next, "entries are applied once, in order");
        Invariant.Require(context.Core.Log.TermAt(entry.Index) == entry.Term, "what is applied is what is committed");
        if (entry.Time != stored.Time)
        {
            context.WrongMessages.OnApplied(entry.Index, "its time is earlier than that of an entry before it");
        }

        context.Applied = entry.Position;
        hasResults = AppliedEntry.To(context.Machine, entry, Results);
        Work = Math.Max(Queues.Work.Request, hasResults ? Results.Work : 0);
        return true;
    }

    /// <summary>Entries were read from disk.</summary>
    public void OnLoaded(ApplyEntriesLoadedInput loaded)
    {
        Invariant.Require(_isLoading, "what is loaded was asked for");
        _isLoading = false;
        if (loaded.First <= _installed)
        {
            return;
        }

        bool isNext = _loaded.Length > 0;
        LogIndex expected = isNext ? _loaded.Span[^1].Index.Next : context.Applied.Index.Next;
        Invariant.Require(loaded.First == expected, "what is loaded is what was asked for");
        Invariant.Require(loaded.Entries.Length > 0, "committed entries are on disk");
        (_loaded, _loadedNext) = isNext ? (_loaded, loaded.Entries) : (loaded.Entries, default);
    }

    /// <summary>A snapshot replaced the state. Drops entries read for the old state.</summary>
    /// <param name="last">The last entry of the snapshot.</param>
    public void OnSnapshotInstalled(LogIndex last)
    {
        (_loaded, _loadedNext) = (default, default);
        _installed = last;
    }

    private bool TryGetNext(out LogEntry entry)
    {
        entry = default;
        if (context.Applied.Index >= context.Core.CommitIndex)
        {
            return false;
        }

        if (context.Core.Log.TryGet(context.Applied.Index.Next, out entry))
        {
            return true;
        }

        LoadMore();
        if (_loaded.Length == 0)
        {
            return false;
        }

        entry = _loaded.Span[0];
        _loaded = _loaded[1..];
        if (_loaded.Length == 0)
        {
            (_loaded, _loadedNext) = (_loadedNext, default);
        }

        return true;
    }

    private void LoadMore()
    {
        if (_isLoading || _loadedNext.Length > 0)
        {
            return;
        }

        LogIndex first = _loaded.Length > 0 ? _loaded.Span[^1].Index.Next : context.Applied.Index.Next;
        var last = LogIndex.Min(context.Core.CommitIndex, context.Core.Log.FirstInMemory.Previous);
        if (first <= last)
        {
            _isLoading = true;
            context.Ports.AskDisk(new ApplyLoad(first, last, context.Options.ApplyLoadBytes));
        }
    }
}
