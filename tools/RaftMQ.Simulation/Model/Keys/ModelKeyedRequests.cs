using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Simulation.Model;

/// <summary>Makes requests with a key idempotent: each is executed only once.</summary>
internal sealed class ModelKeyedRequests(ModelEngine engine, ModelConsuming consuming)
{
    private readonly ModelKeys _keys = new(engine, Resource.IdempotencyKeys);

    public void DropForgotten() => _keys.DropForgotten(engine.NowMs);

    public RequestResult DoOnce(Request request, IOperation operation)
    {
        string name = Convert.ToHexString(request.Key.Span);
        string bytes = Convert.ToHexString(request.ComparedBytes(engine.Features));
        ModelKey? known = _keys.Find(name, engine.NowMs);
        if (known is not null && known.Operation != bytes)
        {
            return new RequestResult { Refusal = Refusal.KeyReused };
        }

        if (known is not null && Repeat(known, operation) is { } repeated)
        {
            return repeated with { IsDuplicate = true };
        }

        uint host = engine.Exchanges.HasVirtualHost(VirtualHostOf(operation)) ? VirtualHostOf(operation) : 0;
        if (_keys.Check(host, 1, place: 0) is { Refusal: not Refusal.None } refused)
        {
            return refused;
        }

        int settled = engine.Results.Settled.Count;
        RequestResult result = engine.Do(operation);
        bool isSuccess = result.Refusal == Refusal.None
            && (operation is not Receive || result.Received.DeliveryCount > 0)
            && (operation is not Settle || engine.Results.Settled.Skip(settled).All(one => one == SettleResult.Done));
        if (isSuccess)
        {
            _keys.Add(new ModelKey(name, host, engine.NowMs, engine.Limits.IdempotencyKeyWindowMs)
            {
                Operation = bytes,
                Result = result with { FullQueue = null, Setting = QueueSetting.None, Limit = 0 },
                Holder = operation is Receive receive ? consuming.HolderOf(receive) : 0,
                Published = operation is Transaction done ? [.. done.Publishes.Select(engine.Publishing.IdOf)] : [],
            });
        }

        return result;
    }

    /// <summary>
    /// Returns the stored result of a request that was executed before. Returns null for a receive request whose messages are no
    /// longer held; such a request is executed again.
    /// </summary>
    private RequestResult? Repeat(ModelKey known, IOperation operation)
    {
        ModelResults results = engine.Results;
        switch (operation)
        {
            case Settle settle:
                AddDone(settle);
                return new RequestResult { Settled = new(results.Settled.Count - settle.Receipts.Count, settle.Receipts.Count) };
            case Transaction transaction:
                transaction.Settles.ToList().ForEach(AddDone);
                results.Published.AddRange(
                    known.Published.Select(id => new RequestResult { IsDuplicate = true, Published = new(id, QueueCount: 0) }));
                int publishes = known.Published.Count;
                return new RequestResult { Committed = new(results.Published.Count - publishes, publishes) };
            case Receive:
                uint queueId = known.Result.Received.QueueId;
                ModelMessage[] held = [.. engine.Queues.Where(queue => queue.Id == queueId)
                    .SelectMany(queue => queue.HeldBy(known.Holder))];
                results.Deliveries.AddRange(
                    held.Select(message => new ModelDelivery(queueId, message.AsDelivered())));
                return held.Length == 0 ? null
                    : new RequestResult { Received = new(queueId, results.Deliveries.Count - held.Length, held.Length) };
            case not null when known.Result is { Kind: ResultKind.Purged, Purged: { IsComplete: false } purged }:
                return known.Result with { Purged = purged with { Messages = 0, ContinueFrom = 0 } };
            default:
                return known.Result;
        }
    }

    private uint VirtualHostOf(IOperation operation) => operation switch
    {
        Publish publish => publish.VirtualHost,
        Receive receive => receive.Queue.VirtualHost,
        Settle settle => engine.Queues.Find(queue => queue.Id == settle.Queue)?.Name.VirtualHost ?? 0,
        Transaction all => all.Publishes.Cast<IOperation>().Concat(all.Settles.Cast<IOperation>())
            .Select(VirtualHostOf).FirstOrDefault(),
        DeclareQueue declare => declare.Queue.VirtualHost,
        ChangeQueue change => change.Queue.VirtualHost,
        DeleteQueue delete => delete.Queue.VirtualHost,
        PurgeQueue purge => purge.Queue.VirtualHost,
        RedriveQueue redrive => redrive.Queue.VirtualHost,
        DeclareExchange declare => declare.VirtualHost,
        DeleteExchange delete => delete.VirtualHost,
        Bind bind => bind.VirtualHost,
        SetPolicy set => set.Policy.VirtualHost,
        DeletePolicy delete => delete.VirtualHost,
        _ => operation.ChargedVirtualHost,
    };

    private void AddDone(Settle settle) =>
        engine.Results.Settled.AddRange(Enumerable.Repeat(SettleResult.Done, settle.Receipts.Count));
}
