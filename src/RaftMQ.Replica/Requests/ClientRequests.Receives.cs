namespace RaftMQ.Replica.Requests;

// Receive requests. A request for an empty queue is served by a read, and may then wait in the LongPolls.
internal sealed partial class ClientRequests
{
    /// <summary>
    /// Whether the queue looks empty in this node's state, so that a receive request needs no log entry. Always false for a queue
    /// that expires when unused, because the log must record each use. Also false for a queue that may refuse the request: an
    /// exclusive queue, a stream, or a queue with a single active consumer. Also false while messages are blocked, because the
    /// request must follow the client's earlier acknowledgement, which activates one of them.
    /// </summary>
    private static bool LooksEmpty(QueueEngine queues, QueueName name) => !queues.CanReceiveFrom(name)
        && queues.FindQueue(name) is null or
        { Owner: 0, Blocked: 0, Settings: { ExpiresUnusedMs: 0, IsStream: false, SingleActiveConsumer: false } };

    private OperationResult? ServeReceive(PendingOperation operation, ReceiveRequest receive)
    {
        QueueName name = receive.ReceivesFrom!.Value;
        if (!context.TryRead(name, static (queues, name) => queues.FindQueue(name), out QueueInfo? queue)
            || !context.TryRead(name, LooksEmpty, out bool looksEmpty))
        {
            return ResultOf(RequestOutcome.ReadFailed);
        }

        if (queue is null)
        {
            return ResultOf(new RequestResult { Refusal = Refusal.NoSuchQueue }, context.Applied.Index);
        }

        operation.Applied = (new RequestResult { Received = new(queue.Id) }, context.Applied.Index);
        if (looksEmpty)
        {
            return Poll(operation);
        }

        operation.BeginWait(context, deadlines);
        batches.Add(operation);
        return null;
    }

    private OperationResult? OnReceiveApplied(
        PendingOperation operation, ReceiveRequest receive, EngineResults results, in RequestResult reply, LogIndex index)
    {
        if (reply.IsRefused)
        {
            return ResultOf(reply, index);
        }

        operation.Applied = (reply, index);
        operation.Received = [.. results.Deliveries.Take(reply.Received.Deliveries)];
        if (operation.HasEnded)
        {
            ReturnUnseen(operation);
            return null;
        }

        if (operation.Received.Length == 0)
        {
            // The queue is empty, because other consumers received the messages first.
            return Poll(operation);
        }

        if (receive.SkipsContents)
        {
            return ResultWith(operation, Array.ConvertAll(operation.Received, delivery =>
                new ReceivedMessage(delivery, default) { Payload = context.PayloadInMemory(delivery.Message) }));
        }

        return LoadContents(operation, receive);
    }

    private OperationResult? LoadContents(PendingOperation operation, ReceiveRequest receive)
    {
        if (receive.BodyReservation?.Reserve(operation.Received.Sum(delivery => delivery.Message.Length)) is { } limit)
        {
            // There is no memory for the payloads. If the request has a key, its messages stay reserved for a retry. The request
            // has then had an effect, so the outcome must not be "not executed".
            RequestOutcome outcome = receive.Key.IsEmpty ? RequestOutcome.Overloaded : RequestOutcome.OutcomeUnknown;
            return ResultOf(outcome) with { Limit = limit };
        }

        if (contents.TryLoad(operation) is { } messages)
        {
            return ResultWith(operation, messages);
        }

        operation.Stage = OperationStage.Loading;
        return null;
    }

    /// <summary>Starts a long poll for a request that found its queue empty, unless the request must not wait.</summary>
    private OperationResult? Poll(PendingOperation receive) => _polls.TryAdd(receive) ? null : ResultWith(receive, []);

    private OperationResult? ExpirePoll(PendingOperation receive)
    {
        if (receive.PollUntilMs > context.NowMs)
        {
            _polls.KeepQueueInUse(receive);
            return null;
        }

        // This result is linearizable at the index at which the queue was empty.
        return ResultWith(receive, []);
    }

    /// <summary>Moves the messages from the request into its result, so that its end does not return them to the queue.</summary>
    private OperationResult ResultWith(PendingOperation receive, ReceivedMessage[] messages)
    {
        receive.Received = [];
        return ResultOf(receive.Applied.Reply, receive.Applied.Index) with { Messages = messages };
    }

    /// <summary>
    /// Returns the messages of a receive request to their queue if they will never reach the client. If the request has a key,
    /// the messages stay reserved for a retry instead.
    /// </summary>
    private void ReturnUnseen(PendingOperation receive)
    {
        if (receive.Received.Length > 0 && receive.Request.Key.IsEmpty)
        {
            Receipt[] receipts = [.. receive.Received.Select(delivery => ReceivedMessage.ReceiptOf(delivery))];
            var settle = new Settle(receive.Received[0].Queue, SettleOutcome.Unseen, ReceiptList.Of(receipts));
            batches.Add(new PendingOperation(QueueRequest.Of(settle)) { IsOfNode = true });
        }

        receive.Received = [];
    }
}
