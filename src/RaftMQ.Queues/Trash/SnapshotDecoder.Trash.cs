namespace RaftMQ.Queues.Snapshots;

// The trash of a snapshot.
internal sealed partial class SnapshotDecoder
{
    /// <summary>The memory that the entries count whose messages are not loaded.</summary>
    private long _unloadedBytes;

    /// <summary>Whether the entry that is being read stays unloaded. Its size is known only at its end.</summary>
    private bool _isSkipping;

    /// <summary>Its collections keep only their totals.</summary>
    private EngineMemory MemoryOfUnloaded => field ??= new EngineMemory(_state.Memory.Versions, storesItems: false)
    {
        Features = features,
        BlockPositions = _state.Memory.BlockPositions,
    };

    private IEnumerable<Step> TrashEntries(long count)
    {
        var hash = new StateHash(_state);
        uint lastId = 0;
        for (long i = 0; i < count; i++)
        {
            TrashEntry entry = Next(TrashRecord.Read).Restore();
            Require(entry.Id > lastId && entry.Id < _state.Trash.NextId, "an entry of the trash has a wrong id");
            lastId = entry.Id;
            long bindingCount = NextCount();
            long definitionCount = features.TrashesDefinitions ? NextCount() : 0;
            bool fits = Fits(features.TrashesDefinitions ? NextCount() : _statedBytes);
            yield return default;

            List<BindingInfo> bindings = [];
            IEnumerable<Step> records = Repeat(definitionCount, () => ReadDefinition(entry)).Concat(Repeat(
                bindingCount, (ref PayloadReader reader) => bindings.Add(TrashedBindings.Read(ref reader, entry.Removal.Queue))));

            // An open entry gets more messages, so it has to be loaded. But a purge may have been interrupted.
            bool loads = fits || entry is { IsOpen: true, Removal.Cause: not TrashCause.Purged };
            IEnumerable<Step> queue = entry.State == TrashState.Kept ? TrashedQueue(entry, _lender?.Trash[i].Queue, loads) : [];
            foreach (Step step in records.Concat(queue))
            {
                yield return step;
            }

            entry.Bindings = new TrashedBindings(bindings);
            if (isDryRun)
            {
                _state.Trash.CountSize(entry, 1);
                _hashOfForgotten += hash.Of(entry);
            }
            else
            {
                _state.Trash.Add(entry);
            }
        }
    }

    /// <summary>
    /// A sixteenth of the limit stays free for what follows the trash in the snapshot, such as keys and users. Large entries
    /// leave a further sixteenth to the small entries after them.
    /// </summary>
    private bool Fits(long entryBytes)
    {
        if (limit is null || _statedBytes <= limit.MaxBytes)
        {
            return true;
        }

        long reserve = limit.MaxBytes / (entryBytes < limit.MaxBytes / 256 ? 16 : 8);
        return _state.MemoryBytesWithTrash - _unloadedBytes + entryBytes <= limit.MaxBytes - reserve;
    }

    private void ReadDefinition(TrashEntry entry)
    {
        byte[] request = Next((ref PayloadReader reader) => reader.Bytes((int)reader.Number(int.MaxValue))).ToArray();
        Require(Request.TryRead(request, 0, 0, isChecked: false, out _), "a definition in the trash is invalid");
        entry.Definitions = entry.Definitions.With(request);
    }

    private IEnumerable<Step> TrashedQueue(TrashEntry entry, CapturedQueue? lender, bool loads)
    {
        QueueRecord record = Next(QueueRecord.Read);
        Require(record.Role == QueueRole.Trash && record.Name == entry.Removal.Queue, "an entry of the trash has a wrong queue");
        entry.Queue = record.Restore(_state, policy: null, operatorPolicy: null, loads ? _state.Memory : MemoryOfUnloaded);
        long bytesBefore = _state.MemoryBytesWithTrash;
        _isSkipping = !loads;
        foreach (Step step in Contents(entry.Queue, lender))
        {
            yield return step;
        }

        _isSkipping = false;
        _unloadedBytes += loads ? 0 : _state.MemoryBytesWithTrash - bytesBefore;
        entry.IsUnloaded = !loads && (entry.Queue.Messages.Count > 0 || entry.IsOpen);
    }
}
