namespace RaftMQ.Broker;

// Publishing, receiving and settling for clients that send a request and wait for its response.
public sealed partial class BrokerSession
{
    /// <summary>The maximum number of messages that one receive request returns.</summary>
    public const int MaxReceivedMessages = Receive.HighestMaxMessages;

    /// <summary>
    /// The maximum number of settlements in one <see cref="CommitAsync"/>. The same limit applies to its messages.
    /// </summary>
    public const int MaxTransactionParts = Transaction.MaxOperations;

    /// <summary>The maximum number of messages that one transaction of an open session may publish.</summary>
    public const int MaxTransactionMessages = Transaction.MaxPublishes;

    /// <summary>The maximum number of messages that one transaction may settle.</summary>
    public const int MaxTransactionReceipts = Transaction.MaxReceipts;

    /// <summary>
    /// The maximum total size of the payloads that one receive request returns, in bytes. A single message may be larger.
    /// </summary>
    private const int MaxReceivedBytes = 4 * 1024 * 1024;

    /// <summary>
    /// The duration of the lease if the node, not the client, accepts the received messages. The node also retries a settlement
    /// for this long.
    /// </summary>
    private const int OwnLeaseMs = 60_000;

    private const int SettleRetryMs = 100;

    /// <summary>Publishes messages in their order, and waits until they are committed. Each message has its own result.</summary>
    /// <exception cref="ProblemException">The client may not publish one of the messages. Then none is published.</exception>
    public async Task<PublishResult[]> PublishAsync(IReadOnlyList<NewMessage> messages, string? key = null)
    {
        (QueueRequest[] requests, bool hasTurn) = await AdmitAsync(messages, key, isConfirmed: true);
        OperationResult[] results = await SubmitInOrderAsync(requests, hasTurn, Aborted);
        var published = new PublishResult[results.Length];
        for (int i = 0; i < results.Length; i++)
        {
            RequestResult reply = results[i].Reply;
            published[i] = new PublishResult(reply.Published.Id, reply.Published.QueueCount, reply.IsDuplicate)
            {
                Problem = ProblemOf(results[i], OfTarget(messages[i])) ?? ProblemOfFullQueue(reply),
            };
        }

        LastIndex = results.Max(result => result.Index);
        return published;
    }

    /// <summary>Like <see cref="PublishAsync"/>, but returns before the commit. The client never learns of a refusal.</summary>
    public async Task PublishUnconfirmedAsync(IReadOnlyList<NewMessage> messages, string? key = null)
    {
        (QueueRequest[] requests, bool hasTurn) = await AdmitAsync(messages, key, isConfirmed: false);
        _ = SubmitInOrderAsync(requests, hasTurn, CancellationToken.None);
    }

    /// <summary>
    /// Receives messages, and calls <paramref name="send"/> with them, or with an empty list. If sending fails or the client
    /// disconnects, the messages are requeued as if they had never been delivered. With an idempotency key, the messages stay
    /// reserved for the client's retry instead.
    /// </summary>
    /// <param name="send">Sends the messages to the client. Must not keep them.</param>
    public async Task ReceiveAsync(
        QueueName queue, ReceiveOptions options, Func<IReadOnlyList<ReceivedMessage>, Task> send, string? key = null)
    {
        // A lease duration of 0 means that the lease lasts as long as the cluster remembers the idempotency key.
        bool autoAccept = options.LeaseMs is null;
        var receive = new Receive(queue, options.MaxMessages, options.LeaseMs ?? (key is null ? OwnLeaseMs : 0))
        {
            MaxBytes = MaxReceivedBytes,
            RemoveAtDeadline = autoAccept,
        };
        OperationResult received =
            Accept(await LongPollAsync(queue, Encode(receive, StoredKeyOf(key)), options), Usual($"{queue}"));
        bool isSent = false;
        try
        {
            MessageSpans.RecordDeliveries(queue, received.Messages, _connection.Protocol);
            await send(received.Messages);

            // A write to a closed connection does not fail, so check for a disconnect.
            isSent = !Aborted.IsCancellationRequested;
        }
        finally
        {
            Node.Release(received);
            if (!isSent && key is null)
            {
                await SettleWithRetriesAsync(received, SettleOutcome.Unseen);
            }
            else if (autoAccept && key is null)
            {
                // The client does not wait for the settlement.
                _ = SettleWithRetriesAsync(received, SettleOutcome.Accept);
            }
        }
    }

    /// <summary>Receives messages and settles them at once, as the <c>get</c> of RabbitMQ's management API does.</summary>
    /// <returns>The messages, and how many other messages were ready before the settlement.</returns>
    public async Task<(IReadOnlyList<ReceivedMessage> Messages, long Ready)> ReceiveAndSettleAsync(
        QueueName queue, int maxMessages, SettleOutcome outcome)
    {
        await _connection.ReserveResponseAsync();
        var receive = new Receive(queue, maxMessages, ReceiveOptions.DefaultLeaseMs) { MaxBytes = MaxReceivedBytes };
        OperationResult received = await ExecuteAsync(receive, $"{queue}");
        long ready;
        try
        {
            ready = await ReadAsync(state => state.FindQueue(queue) is { } found ? found.Ready + found.Blocked : 0);
        }
        finally
        {
            Node.Release(received);
        }

        if (received.Messages.Count > 0)
        {
            await ExecuteAsync(received.ToSettle(outcome), $"{queue}");
        }

        return (received.Messages, ready);
    }

    /// <summary>Writes and reads the receipts of this cluster. A node that is still starting waits until it can.</summary>
    public async ValueTask<ReceiptSigner> GetReceiptSignerAsync()
    {
        if (Node.Status.Secret is null)
        {
            await ReadAsync(static _ => true);
        }

        return Node.Status is { Secret: { } secret } status ? new ReceiptSigner(status.Cluster, secret)
            : throw new ProblemException(new Problem(Reason.NotReady));
    }

    /// <summary>Settles received messages, or extends their leases. Needs the read permission.</summary>
    /// <returns>One result for each receipt, in their order.</returns>
    public async Task<SettleResult[]> SettleAsync(Settlement settlement)
    {
        await Caller.RequireReadAsync(settlement.Queue, Aborted);

        // A queue that is deleted and created again gets a higher id. Receipts with a lower queue id name deleted messages.
        uint? newest = settlement.Receipts.Max(receipt => receipt?.Queue);
        IReadOnlyList<SettleResult> settled = newest is not { } queue ? []
            : (await ExecuteAsync(settlement.ToOperation(queue, isOfReceive: true), $"{settlement.Queue}")).Settled;
        int next = 0;
        return [.. settlement.Receipts.Select(receipt => receipt is null ? SettleResult.Stale
            : receipt.Value.Queue == newest ? settled[next++] : SettleResult.Gone)];
    }

    /// <summary>
    /// Settles and publishes messages atomically. So a worker can accept a job and publish its result exactly once.
    /// </summary>
    /// <remarks>An open session waits while the broker is full, and ignores the settlements of deleted queues.</remarks>
    /// <returns>One result for each message. If any part is refused, the method throws and nothing has changed.</returns>
    public async Task<PublishResult[]> CommitAsync(
        IReadOnlyList<Settlement> settlements, IReadOnlyList<NewMessage> messages, string? key = null)
    {
        foreach (Settlement settlement in IsOpen ? [] : settlements)
        {
            await Caller.RequireReadAsync(settlement.Queue, Aborted);
            if (settlement.Receipts.Any(receipt => receipt is null || receipt.Value.Queue != settlement.Receipts[0]?.Queue))
            {
                throw new ProblemException(new Problem(
                    Reason.StaleReceipt, $"\"{settlement.Queue}\" was restored from a backup, or deleted and created again"));
            }
        }

        int maxBytes = Limits.MaxTransactionBytes;
        long bytes = messages.Sum(message => (long)message.Content.EncodedBytes);
        if (messages.Count > 1 && bytes > maxBytes)
        {
            throw new ProblemException(new Problem(Reason.TransactionTooLarge, $"its messages may have {maxBytes} bytes"));
        }

        var transaction = new Transaction(
            [.. settlements.Select(each => each.ToOperation(each.Receipts[0]!.Value.Queue, isOfReceive: !IsOpen))],
            [.. messages.Select(message => message.ToOperation())])
        {
            SkipsDeletedQueues = IsOpen,
        };
        QueueRequest request = Encode(transaction, StoredKeyOf(key));
        OperationResult committed =
            Accept(await (_pause?.CommitAsync(SubmitOnceAsync, bytes) ?? SubmitOnceAsync()), OfRefusedPart);
        foreach (Settle settle in transaction.Settles)
        {
            _deadLetters?.OnSettled(settle, Task.CompletedTask);
        }

        return [.. committed.Published.Select(
            reply => new PublishResult(reply.Published.Id, reply.Published.QueueCount, reply.IsDuplicate))];

        ValueTask<OperationResult> SubmitOnceAsync() => SubmitAsync(request, Aborted);

        Problem? OfRefusedPart(in OperationResult result)
        {
            int part = Math.Min(result.Reply.RefusedOperation, settlements.Count + messages.Count - 1);
            Explain explain =
                part < settlements.Count ? Usual($"{settlements[part].Queue}") : OfTarget(messages[part - settlements.Count]);
            return explain(result);
        }
    }

    /// <summary>Checks all messages before any is submitted, and waits while the user has too many messages in flight.</summary>
    private async Task<(QueueRequest[] Requests, bool HasTurn)> AdmitAsync(
        IReadOnlyList<NewMessage> messages, string? key, bool isConfirmed)
    {
        byte[] storedKey = StoredKeyOf(key);
        var requests = new QueueRequest[messages.Count];
        for (int i = 0; i < requests.Length; i++)
        {
            if (messages[i].Content.Body.Length > Limits.MaxMessageBytes)
            {
                // Refuse early. The engine would also refuse the message, but only after every node has written it to its log.
                throw new ProblemException(Outcomes.MessageTooLarge(Limits.MaxMessageBytes, QueueOf(messages[i]) ?? default));
            }

            QueueRequest request = Encode(messages[i].ToOperation(), KeyOfMessage(storedKey, i));
            await Caller.RequireAsync(request, Aborted);

            // A publish that needs no confirm is not marked with its connection. So the node treats all publishes without
            // confirms as if they came from one client, and keeps their order across connections.
            requests[i] = Caller.AsSender(isConfirmed ? FromConnection(request) : request);
        }

        // A list of several messages waits for its turn, but only if there is a leader. Without a leader the list will fail soon,
        // and should not wait behind other failing lists.
        bool needsTurn = requests.Length > 1 && Node.Status.Leader is not null;
        if (needsTurn)
        {
            await _broker.ListedMessages.EnterAsync(Caller.Login.User, requests.Length, Aborted);
        }

        return (requests, needsTurn);
    }

    /// <summary>
    /// Derives the idempotency key of one message from the key of its list. Each message has its own key, so a retry of the list
    /// never publishes a message twice.
    /// </summary>
    private static byte[] KeyOfMessage(byte[] key, int place)
    {
        byte[] own = key.Length == 0 || place == 0 ? key : [.. key, .. Encoding.ASCII.GetBytes($" {place}")];
        return own.Length <= Request.MaxKeyBytes ? own
            : throw new ProblemException(new Problem(Reason.BadIdempotencyKey, "it is too long for a list of messages"));
    }

    private async Task<OperationResult[]> SubmitInOrderAsync(
        QueueRequest[] requests, bool hasTurn, CancellationToken cancellation)
    {
        try
        {
            var results = new Task<OperationResult>[requests.Length];
            for (int i = 0; i < requests.Length; i++)
            {
                // While the node recovers, waiting requests may be reordered. So submit them one at a time.
                results[i] = Node.SubmitAsync(requests[i], cancellation).AsTask();
                if (Node.Status.Phase == NodePhase.Recovering)
                {
                    await results[i];
                }
            }

            return await Task.WhenAll(results);
        }
        finally
        {
            if (hasTurn)
            {
                _broker.ListedMessages.Leave(Caller.Login.User, requests.Length);
            }
        }
    }

    /// <summary>The queue that a message is sent to by name; null if the client has chosen an exchange.</summary>
    private static QueueName? QueueOf(in NewMessage message) =>
        message.Content.Exchange.IsEmpty && message.MustRoute
            ? new QueueName(message.Content.RoutingKey, message.VirtualHost)
            : null;

    private Explain OfTarget(NewMessage message) => (in result) =>
        (QueueOf(message) is { } queue ? Usual($"{queue}") : OfExchange(new Utf8Text(message.Content.Exchange)))(result);

    private static Problem? ProblemOfFullQueue(in RequestResult reply) => reply.FullQueue is not { } full ? null : Problem.Of(
        Reason.QueueFull,
        $"other queues may have the message, but {Outcomes.ProblemOf(reply with { Refusal = Refusal.QueueFull }, full)!.Text}");

    /// <summary>
    /// Submits a receive request that may wait for a message. The wait ends early if the client loses its permission.
    /// </summary>
    private async ValueTask<OperationResult> LongPollAsync(QueueName queue, QueueRequest receive, ReceiveOptions options)
    {
        if (options.WaitMs == 0 || options.StopWaiting.IsCancellationRequested)
        {
            return await SubmitAsync(receive, Aborted);
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(Aborted, options.StopWaiting);
        await using ITimer? watch = RightsWatch.Start(Caller, Clock, () =>
        {
            if (!Caller.MayRead(queue))
            {
                end.Cancel();
            }
        });
        OperationResult result = await SubmitAsync(receive with { WaitMs = options.WaitMs }, end.Token);
        if (result.Outcome == RequestOutcome.OutcomeUnknown)
        {
            // Skip the permission check here: a refusal would wrongly tell the client that nothing was received.
            return result;
        }

        try
        {
            // Check the permission again: it may have ended after the timer's last check, and before the message arrived.
            await Caller.RequireReadAsync(queue, CancellationToken.None);
        }
        catch (ProblemException)
        {
            Node.Release(result);
            await SettleWithRetriesAsync(result, SettleOutcome.Unseen);
            throw;
        }

        return result.Outcome == RequestOutcome.Cancelled && !Aborted.IsCancellationRequested
            ? new OperationResult(RequestOutcome.Stopping, result.Leader)
            : result;
    }

    private async Task SettleWithRetriesAsync(OperationResult received, SettleOutcome outcome)
    {
        if (received.Messages.Count == 0)
        {
            return;
        }

        QueueRequest request = QueueRequest.Of(received.ToSettle(outcome));
        long until = Clock.NowMs() + OwnLeaseMs;
        while ((await Node.SubmitAsync(request, CancellationToken.None)).Outcome
            is not (RequestOutcome.Replied or RequestOutcome.Stopping) && Clock.NowMs() < until)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(SettleRetryMs), Clock, CancellationToken.None);
        }
    }
}

/// <summary>The options of a receive request.</summary>
/// <param name="MaxMessages">1 to <see cref="BrokerSession.MaxReceivedMessages"/>.</param>
/// <param name="LeaseMs">How long the client holds the messages, in milliseconds. If null, the messages are accepted as soon as
/// they are sent, and are never delivered twice.</param>
public readonly record struct ReceiveOptions(int MaxMessages, long? LeaseMs)
{
    /// <summary>The duration of a lease if the client does not choose one, in milliseconds.</summary>
    public const int DefaultLeaseMs = 30_000;

    /// <summary>How long to wait for a message if the queue is empty, in milliseconds.</summary>
    public int WaitMs { get; init; }

    /// <summary>
    /// When this token is cancelled, the wait ends with the reason <c>stopping</c>, so that the client goes to another node.
    /// </summary>
    public CancellationToken StopWaiting { get; init; }
}

/// <summary>The outcome that a client reports for messages that it has received from one queue.</summary>
/// <param name="Receipts">1 to 10,000 receipts, each with the id that its queue had at the delivery. Null stands for a receipt
/// from before a restore, which is always stale.</param>
public sealed record Settlement(QueueName Queue, SettleOutcome Outcome, IReadOnlyList<(uint Queue, Receipt Receipt)?> Receipts)
{
    /// <summary>
    /// To extend a lease: its new duration. To release or fail a message: the delay until it is ready again. In milliseconds;
    /// null for the default.
    /// </summary>
    public long? DelayMs { get; init; }

    internal Settle ToOperation(uint queue, bool isOfReceive) =>
        new(queue, Outcome, ReceiptList.Of([.. Receipts.Where(each => each?.Queue == queue).Select(each => each!.Value.Receipt)]))
        {
            IsOfReceive = isOfReceive,
            DelayMs = DelayMs,
        };
}
