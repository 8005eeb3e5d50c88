using System.Collections.Concurrent;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Broker.Security;

/// <summary>
/// Finds the names of queues by their numbers. A receipt has the number, and a client could write
/// that of another queue into it. Numbers wrap after 2³² queues, which takes hours at least,
/// so a name is cached for a few minutes.
/// </summary>
/// <param name="accounts">Reads the state.</param>
internal sealed class QueueIds(KnownAccounts accounts)
{
    private const int MaxKept = 100_000;
    private const int KeepMs = 600_000;

    private readonly ConcurrentDictionary<uint, QueueName> _kept = [];
    private long _clearedMs;

    /// <summary>Finds the queues that an operation settles. A deleted one has no name.</summary>
    /// <exception cref="ProblemException">The cluster cannot answer now.</exception>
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
            state => (ids.ToDictionary(id => id, state.NameOfQueue), state.NextQueueId), cancellation);
        if (ids.Any(id => id >= next && names[id] is null))
        {
            // Somebody else could create this queue before the request is executed.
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
