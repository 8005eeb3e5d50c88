using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Recognises requests that were carried out before, by their keys.</summary>
internal sealed class KeyedRequests(EngineState state, RequestScope scope)
{
    private KeyHash _key;
    private uint _request;

    /// <summary>
    /// Answers a request with a key, if it can be answered without carrying it out.
    /// </summary>
    public bool TryAnswer(in Request request, out RequestResult result)
    {
        _key = KeyHash.Of(request.Key.Span);
        _request = KeyRecord.RequestOf(request.Kind, RecordHash.OfBytes(Identity.RequestKeys, request.OperationBytes));
        if (state.RequestKeys.TryGet(_key, state.NowMs, out KeyRecord record))
        {
            if (record.Request != _request)
            {
                result = new RequestResult { Refusal = Refusal.KeyReused };
                return true;
            }

            result = ResultOf(request, record.Result) with { IsDuplicate = true };
            if (request.Kind != OperationKind.Take || result.Count > 0)
            {
                return true;
            }
        }

        bool isFull = state.Memory.RequestKeys.Items >= state.Limits.MaxKeys;
        result = isFull ? TooManyKeys(state, state.RequestKeys) : default;
        return isFull;
    }

    /// <summary>
    /// Remembers the request of the last <see cref="TryAnswer"/>, after it was carried out.
    /// </summary>
    public void Remember(in Request request, in RequestResult result)
    {
        OperationKind kind = request.Kind;
        if (kind == OperationKind.Take ? result.Count == 0 : kind == OperationKind.Settle && !AllDone(result))
        {
            return;
        }

        KeyResult remembered = kind switch
        {
            OperationKind.Publish => KeyResult.OfPublish(result),
            OperationKind.Take => new KeyResult(scope.Results.Deliveries[result.First].Holder, result.Number),
            OperationKind.Transaction => KeyResult.OfPublish(new RequestResult
            {
                Message = new MessageId(state.LastIndex, FirstOffsetOf((Transaction)request.ReadOperation())),
            }),
            _ => KeyResult.OfOther(result),
        };
        state.RequestKeys.Put(_key, remembered, _request, state.NowMs, state.Limits.IdempotencyKeyWindowMs);
    }

    /// <summary>Refuses a key because its table is full.</summary>
    public static RequestResult TooManyKeys(EngineState state, KeyTable table) => new()
    {
        Refusal = Refusal.TooManyKeys,
        Limit = state.Limits.MaxKeys,
        RetryAfterMs = table.NextDropMs == long.MaxValue ? 1 : Math.Max(table.NextDropMs - state.NowMs, 1),
    };

    private RequestResult ResultOf(in Request request, KeyResult remembered)
    {
        switch (request.Kind)
        {
            case OperationKind.Transaction:
                return RepeatTransaction((Transaction)request.ReadOperation(), remembered.ToPublish().Message);
            case OperationKind.Publish:
                return remembered.ToPublish();
            case OperationKind.Take:
                return DeliverAgain(remembered.Value, remembered.SmallValue);
            case OperationKind.Settle:
                RequestResult settled = remembered.ToOther() with { First = scope.Results.Settled.Count };
                AddDone(settled.Count);
                return settled;
            default:
                return remembered.ToOther();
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
    /// The ids of the messages that a transaction has published. Only the first is remembered. The
    /// others follow from it, because the request has the same bytes.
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
                Message = firstId with { Offset = firstId.Offset + distance },
            });
        }

        return new RequestResult { First = first, Count = transaction.Publishes.Count };
    }

    /// <summary>
    /// Delivers what a take still holds. Nothing changes, so the receipts are those of the first
    /// time.
    /// </summary>
    private RequestResult DeliverAgain(ulong holder, uint number)
    {
        int first = scope.Results.Deliveries.Count;
        Queue? queue = state.Queues.Find(number);
        for (
            ulong next = 0;
            queue is not null && queue.Messages.TryGetFirstOf(holder, next, out StoredMessage stored);
            next = stored.Position + 1)
        {
            scope.Results.Add(new Delivery(holder, number, stored.Position, stored.Message)
            {
                Origin = queue.Messages.OriginOf(stored.Position, stored.Message),
            });
        }

        return new RequestResult { Number = number, First = first, Count = scope.Results.Deliveries.Count - first };
    }

    private bool AllDone(in RequestResult settled)
    {
        for (int i = 0; i < settled.Count; i++)
        {
            if (scope.Results.Settled[settled.First + i] != SettleResult.Done)
            {
                return false;
            }
        }

        return true;
    }
}
