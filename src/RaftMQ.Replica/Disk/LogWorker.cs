namespace RaftMQ.Replica.Disk;

/// <summary>
/// Writes the log. Every commit waits for this worker, so it does nothing else. It appends all waiting writes, and makes them
/// durable with one sync (group commit). On a full disk a write waits until there is space.
/// </summary>
public sealed class LogWorker : IDiskWorker
{
    private readonly IFileSystem _files;
    private readonly ServerIdentity _identity;
    private readonly LogWriter _log;
    private readonly Queue<LogWrite> _waiting = new();
    private int _requiredSpares;
    private bool _hasWritten = true;

    public LogWorker(IFileSystem files, ReplicaFolder folder) =>
        (_files, _identity, _log) = (files, folder.Identity, folder.Log.Writer);

    public long Syncs { get; private set; }

    public void Do(IReadOnlyCollection<DiskWork> work, List<DiskResult> results)
    {
        foreach (DiskWork item in work)
        {
            if (item is LogWrite write)
            {
                _waiting.Enqueue(write);
                _log.CommitHint = LogIndex.Max(_log.CommitHint, write.CommitHint);
            }
            else if (item is CommitHinted hint)
            {
                _log.CommitHint = LogIndex.Max(_log.CommitHint, hint.Index);
            }
            else if (item is SpareAdded added)
            {
                _log.AddSpare(added.Spare);
            }
            else if (item is SegmentEndRequired end && _log.TryEndSegment(end.Number))
            {
                // The new segment was a spare, on which a waiting write may have counted. So that write must ask again.
                _requiredSpares = 0;
                results.Add(new LogWritten(_log.TakeUpdate()));
            }
        }

        Write(results);
        foreach (LogReplacement replacement in work.OfType<LogReplacement>())
        {
            Replace(replacement, results);
        }
    }

    public bool WorkInBackground(bool isTick, List<DiskResult> results)
    {
        if (isTick && !_hasWritten && _log.MarkSynced())
        {
            results.Add(new LogWritten(_log.TakeUpdate()));
        }

        _hasWritten &= !isTick;
        return false;
    }

    private void Write(List<DiskResult> results)
    {
        LogWrite? last = null;
        ClusterId? cluster = null;
        while (_waiting.TryPeek(out LogWrite? write) && HasSparesFor(write))
        {
            _log.Append(write.Records);
            _waiting.Dequeue();
            last = write;
            cluster = write.Cluster ?? cluster;
        }

        if (last is not null)
        {
            _log.Sync();
            Syncs++;
            _hasWritten = true;
            RecordCluster(cluster);
            results.Add(new LogWritten(_log.TakeUpdate()));
            results.Add(new PersistedInput(last.Id, _log.PaddingBytes, _log.AssuredBytes));
        }

        if (_waiting.TryPeek(out LogWrite? next) && _log.SparesFor(next.Records) is var spares && spares != _requiredSpares)
        {
            _requiredSpares = spares;
            results.Add(new SparesRequired(spares));
        }
    }

    private bool HasSparesFor(LogWrite write)
    {
        bool hasSpares = _log.SparesFor(write.Records) <= _log.SpareCount;
        _requiredSpares = hasSpares ? 0 : _requiredSpares;
        return hasSpares;
    }

    /// <summary>
    /// Replaces the log by a received snapshot. Writes that wait for disk space are dropped: the snapshot replaces their entries,
    /// and the new log begins with their term and vote. Otherwise these writes would wait for ever, because only the snapshot
    /// frees space.
    /// </summary>
    private void Replace(LogReplacement replacement, List<DiskResult> results)
    {
        if (_log.SpareCount < LogWriter.SparesForSnapshot)
        {
            results.Add(new LogReplaced(null));
            return;
        }

        try
        {
            LogWrite? state = _waiting.LastOrDefault(write => write.Records.HardState is not null);
            _log.ReplaceBySnapshot(replacement.Metadata, state?.Records.HardState, replacement.Kept);
        }
        catch (DiskFullException e)
        {
            results.Add(new LogReplaced(null, e.Message));
            return;
        }

        if (_waiting.Count > 0)
        {
            ulong last = _waiting.Last().Id;
            RecordCluster(_waiting.LastOrDefault(write => write.Cluster is not null)?.Cluster);
            _waiting.Clear();
            _requiredSpares = 0;
            results.Add(new PersistedInput(last, _log.PaddingBytes, _log.AssuredBytes));
        }

        results.Add(new LogReplaced(_log.TakeUpdate()));
    }

    private void RecordCluster(ClusterId? cluster)
    {
        if (cluster is { } id)
        {
            IdentityFile.Write(_files, new ServerIdentity(id, _identity.Server));
        }
    }
}
