using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>A request key, or the id of a message.</summary>
internal sealed record ModelKey(string Name, uint VirtualHost, long StoredMs, long WindowMs)
{
    /// <summary>The time at which the key expires. A later request with this key counts as a new request.</summary>
    public long UntilMs => StoredMs + WindowMs;

    public RequestResult Result { get; init; }

    /// <summary>For a request: the bytes of its operation.</summary>
    public string Operation { get; init; } = "";

    /// <summary>For a receive request: the holder of the messages.</summary>
    public ulong Holder { get; init; }

    /// <summary>For a transaction: the ids of its messages, including messages that were not stored.</summary>
    public IReadOnlyList<MessageId> Published { get; init; } = [];
}

/// <summary>
/// The stored idempotency keys. Expired and replaced keys count towards the key limit until the engine evicts them, many at a
/// time. The model knows only the deadline for the eviction, and not its exact time. So before the deadline, the model allows the
/// engine to accept or to refuse a new key.
/// </summary>
internal sealed class ModelKeys(ModelEngine engine, Resource resource)
{
    private readonly List<ModelKey> _keys = [];

    public ModelKey? Find(string name, long nowMs) => _keys.FindLast(key => key.Name == name && nowMs < key.UntilMs);

    public void Add(ModelKey key) => _keys.Add(key);

    public void RemoveAll(string prefix) => _keys.RemoveAll(key => key.Name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Checks that a virtual host may have more keys.</summary>
    /// <param name="amount">The number of new keys.</param>
    /// <param name="place">The index of the operation in its transaction.</param>
    public RequestResult Check(uint virtualHost, int amount, int place)
    {
        // Select the keys that certainly count towards the limit. Leave out a key that was used in several virtual hosts, because
        // the engine may still count it for the earlier virtual host.
        IEnumerable<ModelKey> certain = _keys.GroupBy(key => key.Name)
            .Where(same => same.All(key => key.VirtualHost == same.First().VirtualHost))
            .SelectMany(same => same.Where(key => engine.NowMs < key.UntilMs).Take(1));
        return engine.RefusalOfEngine(resource, place) is { } refused && CheckWith(_keys).Refusal != Refusal.None ? refused
            : CheckWith(certain);

        RequestResult CheckWith(IEnumerable<ModelKey> keys) =>
            engine.Shared.Check(virtualHost, resource, amount, keys.Select(key => (key.VirtualHost, 1L)));
    }

    /// <summary>
    /// Removes the keys that the engine has certainly evicted. The engine evicts keys in insertion order, at most a quarter of
    /// the window after they expire.
    /// </summary>
    public void DropForgotten(long nowMs)
    {
        ModelKey[] kept = [.. _keys.Where(key => nowMs < key.UntilMs + (key.WindowMs / 4))];
        _keys.RemoveAll(key => kept.All(other => other.StoredMs - key.StoredMs > Math.Max(key.WindowMs, other.WindowMs) / 4));
    }
}
