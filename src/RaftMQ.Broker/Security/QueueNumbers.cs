using System.Collections.Concurrent;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Broker.Security;

/// <summary>
/// Finds the names of queues by their numbers. A receipt has the number, and a client could write
/// that of another queue into it. A number is never used again, so its name is kept.
/// </summary>
/// <param name="accounts">Reads the state.</param>
internal sealed class QueueNumbers(KnownAccounts accounts)
{
    private const int MostKept = 100_000;

    private readonly ConcurrentDictionary<uint, QueueName> _kept = [];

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

        var names = new Dictionary<uint, QueueName?>();
        foreach (uint number in settles.Select(settle => settle.Queue).Distinct())
        {
            names[number] = _kept.TryGetValue(number, out QueueName kept) ? kept : await ReadAsync(number, cancellation);
        }

        return number => names[number];
    }

    private async Task<QueueName?> ReadAsync(uint number, CancellationToken cancellation)
    {
        QueueName? found = await accounts.ReadAsync(state => state.NameOfQueue(number), cancellation);
        if (found is { } name && _kept.TryAdd(number, name) && _kept.Count > MostKept)
        {
            _kept.Clear();
        }

        return found;
    }
}
