using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Simulation.Invariants;

/// <summary>What the manual promises near a limit (src/RaftMQ.Queues/RULES.md#promises).</summary>
public enum PromiseKind
{
    /// <summary>After each entry, the counted memory is within its limit, or has not grown.</summary>
    Memory,

    /// <summary>
    /// A message leaves the trash only by its time, by a request that says so, or for something new that needs the room.
    /// </summary>
    Trash,

    /// <summary>What a refused or interrupted operation has not done is still where it was.</summary>
    Rest,

    /// <summary>A snapshot has no byte of a message that has left.</summary>
    Erasure,
}

public sealed record BrokenPromise(PromiseKind Kind, string Text);

/// <summary>
/// Checks an engine against the promises to its users, entry by entry. The model cannot do that: it has the engine's rules, and
/// so agrees if a rule is wrong. This class knows no rule. It sees the requests, and counts what a user can count.
/// </summary>
public sealed class Promises
{
    private Counts _before = null!;

    /// <summary>Whether the trash has lost its room to something that may take it.</summary>
    private bool _mayEvict;

    public void BeforeEntry(QueueEngine engine) => _before = new Counts(engine);

    /// <returns>Null if all promises hold.</returns>
    public BrokenPromise? AfterEntry(QueueEngine engine, ReadOnlyMemory<byte> payload, EngineResults results)
    {
        List<Executed> executed = [];
        for (Batch.Enumerator requests = Batch.RequestsOf(payload);
            executed.Count < results.Requests.Count && requests.MoveNext();)
        {
            Request request = requests.Current;
            executed.Add(new Executed(request.ReadOperation(), request.IsPartOfRestore, results.Requests[executed.Count]));
        }

        var after = new Counts(engine);
        BrokenPromise? broken = CheckMemory(after, executed) ?? CheckTrash(after, executed) ?? CheckRest(after, executed);
        if (after.TrashExcessBytes <= 0)
        {
            _mayEvict = false;
        }
        else if (_before.TrashExcessBytes <= 0)
        {
            _mayEvict = NeedsRoom(after, executed) || results.DeadLetters.Count > 0;
        }

        return broken;
    }

    private BrokenPromise? CheckMemory(Counts after, List<Executed> executed)
    {
        // An entry with several requests may raise the limit for a while.
        long limit = executed.Select(each => each.Operation).OfType<ChangeLimits>()
            .Select(change => change.Changes.ApplyTo(_before.Limits).MaxMemoryBytes).Append(_before.Limits.MaxMemoryBytes).Max();
        return after.MemoryBytes <= Math.Max(limit, _before.MemoryBytes) + BytesToConsume(after) ? null
            : new(PromiseKind.Memory, $"the memory has grown from {_before.MemoryBytes} to {after.MemoryBytes} of {limit} bytes");
    }

    /// <summary>Even a full cluster admits a few consumers, keys and accounts, because nobody could empty it otherwise.</summary>
    private long BytesToConsume(Counts after) =>
        (Math.Max(0, after.Consumers - _before.Consumers) * (Footprint.Consumer + Footprint.FirstConsumer + Footprint.PoolMember))
        + (Math.Max(0, after.Keys - _before.Keys) * (Footprint.Key + Footprint.KeyGeneration))
        + Math.Max(0, after.BytesOfAdministration - _before.BytesOfAdministration);

    private BrokenPromise? CheckTrash(Counts after, List<Executed> executed)
    {
        bool lacksRoom = (_before.TrashExcessBytes > 0 && _mayEvict) || _before.HasOtherShortage;
        foreach (TrashInfo entry in _before.Trash.Values.Where(_ => !lacksRoom))
        {
            long left = after.Trash.GetValueOrDefault(entry.Id)?.Messages ?? 0;
            bool hasEnded = Math.Min(entry.EndsMs, _before.EndOfHostMs(entry)) <= after.NowMs;
            if (left < entry.Messages && !hasEnded && !executed.Exists(each => AsksToRemove(each, entry)))
            {
                return new(PromiseKind.Trash, $"entry {entry.Id} of the trash has lost {entry.Messages - left} messages unasked");
            }
        }

        return null;
    }

    private static bool AsksToRemove(Executed request, TrashInfo entry) => !request.Result.IsRefused && request.Operation switch
    {
        RestoreTrash restore => restore.Id == entry.Id,
        PurgeQueue purge => purge.IsPermanent,
        DeleteQueue delete => delete.IsPermanent,
        EraseTrash or DeleteExchange or DeleteVirtualHost => true,
        _ => false,
    };

    /// <summary>Whether the entry has stored something new, or has lowered a limit.</summary>
    private bool NeedsRoom(Counts after, List<Executed> executed) =>
        after.TrashExcessBytes <= BytesToConsume(after)
        || after.Trash.Values.Any(entry => !(entry.Messages <= _before.Trash.GetValueOrDefault(entry.Id)?.Messages))
        || executed.Exists(each => !each.Result.IsRefused && !each.IsPartOfRestore && each.Operation switch
        {
            RestoreTrash or Receive or Subscribe or SetPrefetch or Cancel or PauseQueue or RedriveQueue or AdvanceTime => false,
            Settle settle => !settle.Notes.IsEmpty,
            _ => true,
        });

    /// <summary>A purge or a restore takes many requests, and any of them may be the last.</summary>
    private BrokenPromise? CheckRest(Counts after, List<Executed> executed)
    {
        if (executed.TrueForAll(each => each.Result.IsRefused))
        {
            bool isUnchanged = after.InQueues == _before.InQueues && after.InTrash == _before.InTrash;
            return isUnchanged ? null : new(PromiseKind.Rest, "a refused request has moved or removed messages");
        }

        foreach (TrashInfo entry in _before.Trash.Values.Where(each => each.Removal.DeletedHost is null))
        {
            Executed[] steps = [.. executed.Where(each => each.Operation is RestoreTrash restore && restore.Id == entry.Id)];
            if (steps.Length == 0 || steps.Length < executed.Count)
            {
                continue;
            }

            // A message whose key has a newer one counts as lost, and the user is told so.
            TrashInfo rest = after.Trash[entry.Id];
            long restored = steps.Sum(step => (long)step.Result.Restored.Messages);
            if (rest.Messages + restored + rest.Lost - entry.Lost < entry.Messages || after.Arrived - _before.Arrived < restored)
            {
                return new(PromiseKind.Rest, $"of {entry.Messages} messages, {restored} are back and {rest.Messages} left");
            }
        }

        // The steps of a restore follow each other. So the rest must not be in the way of the part that is back.
        bool isRestore = executed.TrueForAll(each => each.IsPartOfRestore || each.Operation is RestoreTrash);
        bool hasDeadLetters = after.Arrived - _before.Arrived > executed.Sum(each => RestoredBy(each.Result));
        return isRestore && !hasDeadLetters && after.InTrash <= _before.InTrash
            && _before.TrashExcessBytes <= 0 && after.TrashExcessBytes > 0
            ? new(PromiseKind.Rest, $"a restore has taken {after.TrashExcessBytes} bytes that the rest of the trash needs")
            : null;

        static long RestoredBy(RequestResult result) => result.Kind == ResultKind.Restored ? result.Restored.Messages : 0;
    }

    private readonly record struct Executed(IOperation Operation, bool IsPartOfRestore, RequestResult Result);

    /// <summary>The figures that an operator can read between two entries.</summary>
    private sealed class Counts(QueueEngine engine)
    {
        public long NowMs { get; } = engine.LastTimeMs;

        public EngineLimits Limits { get; } = engine.Limits;

        public long MemoryBytes { get; } = engine.MemoryBytes;

        public long Consumers { get; } = engine.Used(Resource.Consumers);

        public long Keys { get; } = engine.Used(Resource.IdempotencyKeys);

        public long BytesOfAdministration { get; } =
            engine.Accounts.MemoryBytes + engine.ImportHistory.Bytes + (engine.VirtualHosts().Count * Footprint.VirtualHost);

        public long InQueues { get; } = engine.MessageCount;

        public long InTrash { get; } = engine.TrashUse.Messages;

        /// <summary>All messages that have ever arrived in a queue.</summary>
        public long Arrived { get; } =
            engine.CountsOfDeleted.Counters.Published + engine.State.Queues.InOrder.Sum(queue => queue.Counters.Published);

        public Dictionary<uint, TrashInfo> Trash { get; } =
            engine.State.Trash.InOrder.ToDictionary(entry => entry.Id, entry => engine.FindTrash(entry.Id)!);

        /// <summary>The trash "uses memory only while less than three quarters of the memory limit are in use".</summary>
        public long TrashExcessBytes { get; } = engine.TrashUse.Entries == 0 ? 0
            : engine.MemoryBytesWithTrash - (Math.Min(engine.Limits.MaxMemoryBytes, engine.Limits.MemoryCeilingBytes) / 4 * 3);

        public bool HasOtherShortage { get; } = engine.TrashUse.DiskBytes > engine.Limits.MaxTrashBytes
            || engine.TrashUse.Entries > (engine.Limits.TrashMs == 0 ? 0 : 10_000);

        /// <summary>The entries of a deleted virtual host end with the entry of that virtual host.</summary>
        public long EndOfHostMs(TrashInfo entry) => Trash.Values
            .FirstOrDefault(each => each.Removal.DeletedHost == entry.Removal.Queue.VirtualHost)?.EndsMs ?? long.MaxValue;
    }
}
