using System.Collections.Concurrent;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Broker.Security;

/// <summary>
/// Resolves queue ids to names, for permission checks. A receipt contains a queue id, which a client could replace by the id of
/// another queue. So the permission is checked for the queue that has this id. Names are cached for a few minutes. This is safe,
/// because an id is reused only after 2³² queues were created, which takes hours at least.
/// </summary>
internal sealed class QueueIds(KnownAccounts accounts)
{
    private const int MaxKept = 100_000;
    private const int KeepMs = 600_000;

    private readonly ConcurrentDictionary<uint, QueueName> _kept = [];
    private long _clearedMs;

    /// <summary>
    /// Resolves the names of the queues in which an operation settles messages. A deleted queue resolves to null.
    /// </summary>
    /// <exception cref="ProblemException">The cluster is unavailable.</exception>
    public async ValueTask<Func<uint, QueueName?>> FindAsync(IOperation operation, CancellationToken cancellation)
    {
        IReadOnlyList<Settle> settles = operation switch
        {
            Settle settle => [settle],
            Transaction transaction => transaction.Settles,
            _ => [],
        };
        if (settles.Count == 0)
        {
            return _ => null;
        }

        if (Environment.TickCount64 - Volatile.Read(ref _clearedMs) > KeepMs)
        {
            _kept.Clear();
            Volatile.Write(ref _clearedMs, Environment.TickCount64);
        }

        Dictionary<uint, QueueName?> names = settles.Select(settle => settle.Queue).Distinct()
            .ToDictionary(id => id, id => _kept.TryGetValue(id, out QueueName kept) ? kept : (QueueName?)null);
        if (names.ContainsValue(null))
        {
            names = await ReadAsync([.. names.Keys], cancellation);
        }

        return id => names[id];
    }

    private async Task<Dictionary<uint, QueueName?>> ReadAsync(uint[] ids, CancellationToken cancellation)
    {
        (Dictionary<uint, QueueName?> names, uint next) = await accounts.ReadAsync(
            state => (ids.ToDictionary(id => id, state.NameOf), state.NextQueueId), cancellation);
        if (ids.Any(id => id >= next && names[id] is null))
        {
            // No queue has had this id yet. Refuse the receipt: another user's new queue could get the id before the request is
            // executed.
            throw new ProblemException(new Problem(Reason.BadReceipt, "its queue has never existed"));
        }

        foreach ((uint id, QueueName? name) in names)
        {
            if (name is { } found && _kept.TryAdd(id, found) && _kept.Count > MaxKept)
            {
                _kept.Clear();
            }
        }

        return names;
    }
}
