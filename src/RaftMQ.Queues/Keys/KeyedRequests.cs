namespace RaftMQ.Queues.Keys;

/// <summary>Makes requests idempotent: recognises a repeated request by its key.</summary>
internal sealed class KeyedRequests(EngineState state, RequestScope scope)
{
    private KeyHash _key;
    private uint _request;
    private VirtualHostState _host = state.VirtualHosts.Default;

    /// <summary>
    /// Returns true if a request with a key must not be executed: the request is a duplicate, or its key is refused.
    /// </summary>
    public bool TryRespond(in Request request, out RequestResult result)
    {
        _key = KeyHash.Of(request.Key.Span);
        _request = KeyRecord.RequestOf(
            request.Kind, RecordHash.OfBytes(HashSeeds.RequestKeys, request.ComparedBytes(state.Features)));
        if (state.RequestKeys.TryGet(_key, state.NowMs, out KeyRecord record))
        {
            if (record.Request != _request)
            {
                result = new RequestResult { Refusal = Refusal.KeyReused };
                return true;
            }

            result = ResultOf(request, record.Result) with { IsDuplicate = true };
            if (request.Kind != OperationKind.Receive || result.Received.DeliveryCount > 0)
            {
                return true;
            }
        }

        uint host = VirtualHostOf(request);
        _host = state.VirtualHosts.Find(state.VirtualHosts.Exists(host) ? host : 0)!;
        result = WithRetry(state.Check(_host, Resource.IdempotencyKeys, 1), state.RequestKeys, state);
        if (result.Refusal == Refusal.None)
        {
            int bytes = state.RequestKeys.BytesOfNext(_host, state.NowMs, state.Limits.IdempotencyKeyWindowMs);
            result = state.CheckConsuming(_host, Resource.IdempotencyKeys, Footprint.Key, bytes);
        }

        return result.IsRefused;
    }

    /// <summary>
    /// Stores the key and the result of an executed request. The most recent call of <see cref="TryRespond"/> must have been for
    /// this request.
    /// </summary>
    public void Remember(in Request request, in RequestResult result)
    {
        OperationKind kind = request.Kind;
        if (kind == OperationKind.Receive ? result.Received.DeliveryCount == 0
            : kind == OperationKind.Settle && !AllDone(result.Settled))
        {
            return;
        }

        KeyResult remembered = kind switch
        {
            OperationKind.Publish => KeyResult.Of(result.Published),
            OperationKind.Receive =>
                new KeyResult(scope.Results.Deliveries[result.Received.FirstDelivery].Holder, result.Received.QueueId),
            OperationKind.Transaction => KeyResult.Of(
                new Published(new MessageId(state.LastIndex, FirstOffsetOf((Transaction)request.ReadOperation())), 0)),
            _ => KeyResult.OfOther(result),
        };
        state.RequestKeys.Put(_host, _key, remembered, _request, state.NowMs, state.Limits.IdempotencyKeyWindowMs);
    }

    /// <summary>Adds a retry delay to a refusal: the time until the table evicts its oldest keys.</summary>
    public static RequestResult WithRetry(in RequestResult result, KeyTable table, EngineState state) =>
        result.Refusal == Refusal.None ? result
            : result with { RetryAfterMs = table.NextDropMs == long.MaxValue ? 1 : Math.Max(table.NextDropMs - state.NowMs, 1) };

    /// <summary>
    /// The id of the virtual host that the idempotency key of a request counts towards. A settle request has only a queue id, so
    /// the queue must be looked up.
    /// </summary>
    private uint VirtualHostOf(in Request request) => request.Kind is OperationKind.Settle or OperationKind.Transaction
        ? VirtualHostOf(request.ReadOperation())
        : request.Type.ReadChargedVirtualHost(request.Reader);

    private uint VirtualHostOf(IOperation operation) => operation switch
    {
        Settle settle => state.Queues.Find(settle.Queue)?.Host.Id ?? 0,
        Transaction { Publishes: [var first, ..] } => first.VirtualHost,
        Transaction { Settles: [var first, ..] } => VirtualHostOf(first),
        _ => operation.ChargedVirtualHost,
    };

    private RequestResult ResultOf(in Request request, KeyResult remembered)
    {
        switch (request.Kind)
        {
            case OperationKind.Transaction:
                return RepeatTransaction((Transaction)request.ReadOperation(), remembered.ToPublished().Id);
            case OperationKind.Publish:
                bool cancels = ((Publish)request.ReadOperation()).Cancels;
                return new RequestResult { Published = cancels ? remembered.ToCancellation() : remembered.ToPublished() };
            case OperationKind.Receive:
                return DeliverAgain(remembered.Value, remembered.SmallValue);
            case OperationKind.Settle:
                int receipts = remembered.ToOther(ResultKind.Settled).Settled.ReceiptCount;
                AddDone(receipts);
                return new RequestResult { Settled = new(scope.Results.Settled.Count - receipts, receipts) };
            default:
                return remembered.ToOther(request.Type.Traits.KeyedResult!.Value);
        }
    }

    private static uint FirstOffsetOf(in Transaction transaction) =>
        transaction.Publishes.Count == 0 ? 0 : (uint)transaction.Publishes[0].Content.Offset;

    private void AddDone(int count)
    {
        for (int i = 0; i < count; i++)
        {
            scope.Results.Add(SettleResult.Done);
        }
    }

    /// <summary>
    /// Rebuilds the result of a repeated transaction. Only the first message id is stored. The other ids are computed from the
    /// first id: an id is a location in the log entry, and the repeated request has the same bytes as the original.
    /// </summary>
    private RequestResult RepeatTransaction(in Transaction transaction, MessageId firstId)
    {
        AddDone(transaction.Settles.Sum(settle => settle.Receipts.Count));
        int first = scope.Results.Published.Count;
        foreach (Publish publish in transaction.Publishes)
        {
            uint distance = (uint)publish.Content.Offset - FirstOffsetOf(transaction);
            scope.Results.AddPublished(new RequestResult
            {
                IsDuplicate = true,
                Published = new(firstId with { Offset = firstId.Offset + distance }, QueueCount: 0),
            });
        }

        return new RequestResult { Committed = new(first, transaction.Publishes.Count) };
    }

    /// <summary>
    /// Delivers again the messages that an earlier receive request still holds. The state does not change, so the receipts stay
    /// the same.
    /// </summary>
    private RequestResult DeliverAgain(ulong holder, uint id)
    {
        int first = scope.Results.Deliveries.Count;
        Queue? queue = state.Queues.Find(id);
        for (
            ulong next = 0;
            queue is not null && queue.Messages.TryGetFirstOf(holder, next, out StoredMessage stored);
            next = stored.Position + 1)
        {
            scope.Results.Add(queue.DeliveryTo(holder, stored.Position, stored.Message, state.Runs.Watermark));
        }

        return new RequestResult { Received = new(id, first, scope.Results.Deliveries.Count - first) };
    }

    private bool AllDone(Settled settled)
    {
        for (int i = 0; i < settled.ReceiptCount; i++)
        {
            if (scope.Results.Settled[settled.FirstReceipt + i] != SettleResult.Done)
            {
                return false;
            }
        }

        return true;
    }
}
