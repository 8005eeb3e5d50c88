namespace RaftMQ.Broker.Messages;

/// <summary>Publishes, receives and settles messages for a client that waits for each result.</summary>
public sealed class MessageSession(BrokerSession session)
{
    /// <summary>The maximum number of messages that one receive request returns.</summary>
    public const int MaxReceivedMessages = Receive.HighestMaxMessages;

    /// <summary>
    /// The maximum number of settlements in one <see cref="CommitAsync"/>. The same limit applies to its messages.
    /// </summary>
    public const int MaxTransactionParts = Transaction.MaxOperations;

    /// <summary>The maximum number of messages that one transaction of a connected session may publish.</summary>
    public const int MaxTransactionMessages = Transaction.MaxPublishes;

    /// <summary>The maximum number of messages that one transaction may settle.</summary>
    public const int MaxTransactionReceipts = Transaction.MaxReceipts;

    /// <summary>
    /// The maximum total size of the payloads that one receive request returns, in bytes. A single message may be larger.
    /// </summary>
    private const int MaxReceivedBytes = 4 * 1024 * 1024;

    /// <summary>The duration of the lease if the node, not the client, accepts the received messages.</summary>
    internal const int OwnLeaseMs = 60_000;

    /// <summary>Publishes messages in their order, and waits until they are committed. Each message has its own result.</summary>
    /// <exception cref="ProblemException">The client may not publish one of the messages. Then none is published.</exception>
    public async Task<PublishResult[]> PublishAsync(IReadOnlyList<NewMessage> messages, string? key = null)
    {
        List<PublishList> lists;
        OperationResult[] results;
        do
        {
            lists = await CheckAndPackAsync(messages, key, session.Connection.Id);
            results = await Task.WhenAll(await SubmitInOrderAsync(lists, session.Aborted));
        }
        while (AllLackSpace(lists, results) && await session.TryMakeRoomAsync(lists[0].Request, results[0].OfPublish(0)));

        var published = new PublishResult[messages.Count];
        for (int list = 0, next = 0; list < lists.Count; list++)
        {
            for (int i = 0; i < lists[list].Request.Count; i++, next++)
            {
                OperationResult result = results[list].OfPublish(i);
                Problem? problem = result.IsComplete ? null : session.ProblemOf(result, OfTarget(messages[next]));
                published[next] = ResultOf(result.Reply, messages[next]) with { Problem = problem };
            }
        }

        session.LastIndex = results.Max(result => result.Index);
        return published;
    }

    private static bool AllLackSpace(List<PublishList> lists, OperationResult[] results)
    {
        for (int list = 0; list < lists.Count; list++)
        {
            for (int i = 0; i < lists[list].Request.Count; i++)
            {
                if (!results[list].OfPublish(i).Reply.LacksSpace)
                {
                    return false;
                }
            }
        }

        return lists.Count > 0;
    }

    /// <summary>Like <see cref="PublishAsync"/>, but returns before the commit. The client never learns of a refusal.</summary>
    public async Task PublishUnconfirmedAsync(IReadOnlyList<NewMessage> messages, string? key = null)
    {
        var sender = new UnconfirmedSender(session.Caller.Login.User);
        await SubmitInOrderAsync(await CheckAndPackAsync(messages, key, sender), CancellationToken.None);
    }

    /// <summary>Whether the cluster remembers the idempotency keys of all messages at these places of a list.</summary>
    /// <param name="places">The place 0 also stands for a whole transaction.</param>
    public async Task<bool> AreRepeatedAsync(string? key, int[] places)
    {
        if (key is null)
        {
            return false;
        }

        byte[] storedKey = session.StoredKeyOf(key);
        byte[]?[] keys = Array.ConvertAll(places, place => KeyOfMessage(storedKey, place));
        return await session.ReadAsync(state => Array.TrueForAll(keys, each => state.HasRequestKey(each)));
    }

    /// <summary>
    /// Receives messages, calls <paramref name="send"/> with them or with an empty list, and settles them if the options say so.
    /// If sending fails or the client disconnects, unsettled messages are requeued as if they had never been delivered. With an
    /// idempotency key, the messages stay reserved for the client's retry instead.
    /// </summary>
    /// <param name="send">
    /// Sends the messages to the client, and throws only if the client cannot have got them all. Must not keep them. A
    /// <see cref="ConnectedSession"/> gets only the deliveries: its protocol loads, sends and settles them as for a consumer.
    /// </param>
    public async Task ReceiveAsync(QueueName queue, ReceiveOptions options, Func<ReceiveResult, Task> send, string? key = null)
    {
        using Reservation? memory = session is ConnectedSession ? null : session.Connection.Memory?.Reserve(MemoryUse.Outgoing);
        OperationResult received = await ProblemException.WantingAsync(queue, ReceiveWithinAsync(memory, queue, options, key));
        var result = new ReceiveResult(received.Messages, received.Reply.Received.ReadyCount);
        await (session is ConnectedSession ? send(result)
            : SendAndSettleAsync(queue, received, options, () => send(result), key));
    }

    /// <summary>Writes and reads the receipts of this cluster. A node that is still starting waits until it can.</summary>
    public async ValueTask<ReceiptSigner> GetReceiptSignerAsync()
    {
        if (session.Node.Status.Secret is null)
        {
            await session.ReadAsync(static _ => true);
        }

        return session.Node.Status is { Secret: { } secret } status ? new ReceiptSigner(status.Cluster, secret)
            : throw new ProblemException(new Problem(Reason.NotReady));
    }

    /// <summary>Settles received messages, or extends their leases. Needs the read permission.</summary>
    /// <returns>One result for each receipt, in their order, and whether the idempotency key had no space.</returns>
    public async Task<(SettleResult[] Results, bool IsKeyIgnored)> SettleAsync(Settlement settlement, string? key = null)
    {
        await session.Caller.RequireReadAsync(settlement.Queue, session.Aborted);
        CheckNotes(settlement.Notes);

        // A queue that is deleted and created again gets a higher id. Receipts with a lower queue id name deleted messages.
        uint? newest = settlement.Receipts.Max(receipt => receipt?.Queue);
        (IReadOnlyList<SettleResult> settled, bool isKeyIgnored) = newest is not { } queue ? ([], false)
            : await ExecuteSettleAsync(ToOperation(settlement, queue), $"{settlement.Queue}", KeyOfSettle(key));
        int next = 0;
        SettleResult[] results = [.. settlement.Receipts.Select(receipt => receipt is null ? SettleResult.Stale
            : receipt.Value.Queue == newest ? settled[next++] : SettleResult.Gone)];
        return (results, isKeyIgnored);
    }

    /// <summary>
    /// Settles and publishes messages atomically. So a worker can accept a job and publish its result exactly once.
    /// </summary>
    /// <returns>One result for each message. If any part is refused, the method throws and nothing has changed.</returns>
    public async Task<PublishResult[]> CommitAsync(
        IReadOnlyList<Settlement> settlements, IReadOnlyList<NewMessage> messages, string? key = null)
    {
        foreach (Settlement settlement in settlements)
        {
            await session.Caller.RequireReadAsync(settlement.Queue, session.Aborted);
            CheckNotes(settlement.Notes);
            if (settlement.Receipts.Any(receipt => receipt is null || receipt.Value.Queue != settlement.Receipts[0]?.Queue))
            {
                throw new ProblemException(new Problem(
                    Reason.StaleReceipt, $"\"{settlement.Queue}\" was restored from a backup, or deleted and created again"));
            }
        }

        long bytes = 0;
        foreach (NewMessage message in messages)
        {
            await CheckTransactionMessageAsync(message, earlierBytes: bytes);
            bytes += message.Content.EncodedBytes;
        }

        Transaction transaction =
            ToTransaction([.. settlements.Select(each => ToOperation(each, each.Receipts[0]!.Value.Queue))], messages);
        Explain explain = OfTransaction([.. settlements.Select(each => $"{each.Queue}")], messages);
        return [.. (await session.ExecuteAsync(transaction, explain, key)).Published.Zip(messages, ResultOf)];
    }

    /// <summary>Checks a message before it is added to a transaction. The first message may exceed the byte limit.</summary>
    /// <param name="earlierBytes">The encoded size of the messages that the transaction has already.</param>
    /// <exception cref="ProblemException">The client may not publish the message, or the transaction is too large.</exception>
    public async ValueTask CheckTransactionMessageAsync(NewMessage message, long earlierBytes)
    {
        await session.CheckPublishAsync(message);
        int maxBytes = session.Limits.MaxTransactionBytes;
        if (earlierBytes > 0 && earlierBytes + message.Content.EncodedBytes > maxBytes)
        {
            throw new ProblemException(new Problem(Reason.TransactionTooLarge,
                $"its messages may have at most {maxBytes} bytes"));
        }
    }

    internal static PublishResult ResultOf(RequestResult reply, NewMessage message) => message.Cancels
        ? new(reply.Published.Id, Queues: 0, reply.IsDuplicate) { Cancelled = reply.Published.Cancelled }
        : new(reply.Published.Id, reply.Published.QueueCount, reply.IsDuplicate);

    internal static Transaction ToTransaction(Settle[] settles, IReadOnlyList<NewMessage> messages) =>
        new(settles, [.. messages.Select(message => message.ToOperation())]);

    /// <summary>For a client that can be told of its mistake. <see cref="SettleDetails"/> repairs notes instead.</summary>
    /// <exception cref="ProblemException">The notes are not allowed.</exception>
    internal static void CheckNotes(FieldTable notes, bool mayHaveOriginals = false)
    {
        if (notes.Encoded.Length > MessageNotes.MaxBytes)
        {
            throw Refused($"the notes have {notes.Encoded.Length} bytes", $"shorten them to {MessageNotes.MaxBytes} bytes");
        }

        foreach (Field note in mayHaveOriginals ? MessageNotes.Visible(notes) : notes)
        {
            if (Encoding.UTF8.GetString(note.Name.Span) is var name && !SettleDetails.IsNoteName(name))
            {
                throw Refused($"\"{name}\" cannot be a note", "use a name that begins with x-, and is no header of the broker");
            }
        }

        static ProblemException Refused(string what, string advice) =>
            new(Problem.Of(Reason.BadValue, what, advice) with { Field = "notes" });
    }

    /// <summary>Names the part of a transaction that was refused.</summary>
    /// <param name="settledQueues">The name of the queue of each settlement.</param>
    internal Explain OfTransaction(string[] settledQueues, IReadOnlyList<NewMessage> messages) => (in result) =>
    {
        int part = Math.Min(result.Reply.RefusedOperation, settledQueues.Length + messages.Count - 1);
        Explain explain =
            part < settledQueues.Length ? session.Usual(settledQueues[part]) : OfTarget(messages[part - settledQueues.Length]);
        return explain(result);
    };

    /// <summary>
    /// Waits for a message of a queue or a stream. The wait ends early if the client loses its permission to read, or with
    /// <see cref="ReceiveOptions.StopWaiting"/>.
    /// </summary>
    internal async ValueTask<OperationResult> LongPollAsync(
        QueueName queue, Func<CancellationToken, ValueTask<OperationResult>> poll, CancellationToken stopWaiting)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(session.Aborted, stopWaiting);
        await using ITimer? watch = RightsWatch.Start(session.Caller, session.Clock, () =>
        {
            if (!session.Caller.MayRead(queue))
            {
                end.Cancel();
            }
        });
        OperationResult result = await poll(end.Token);
        if (result.Outcome == RequestOutcome.OutcomeUnknown)
        {
            // Skip the permission check here: a refusal would wrongly tell the client that nothing was received.
            return result;
        }

        try
        {
            // Check the permission again: it may have ended after the timer's last check, and before the message arrived.
            await session.Caller.RequireReadAsync(queue, CancellationToken.None);
        }
        catch (ProblemException)
        {
            await SettleForClientAsync(result, SettleOutcome.Unseen);
            throw;
        }

        return result.Outcome == RequestOutcome.Cancelled && !session.Aborted.IsCancellationRequested
            ? new OperationResult(RequestOutcome.Stopping, result.Leader)
            : result;
    }

    private async Task<OperationResult> ReceiveWithinAsync(
        Reservation? memory, QueueName queue, ReceiveOptions options, string? key)
    {
        long began = session.Clock.GetTimestamp();
        OperationResult received = await SubmitReceiveAsync(queue, options, key, memory);
        while (received.Limit.Limit == NodeLimit.ReceivedBytes)
        {
            // Backpressure. The retry is no long poll, because it would keep the memory while the queue is empty.
            await memory!.WaitForPayloadsAsync(session.Aborted);
            received = await SubmitReceiveAsync(queue, options with { WaitMs = 0 }, key, memory);
            double remainingMs = options.WaitMs - session.Clock.GetElapsedTime(began).TotalMilliseconds;
            if (received is { IsComplete: true, Messages.Count: 0 } && remainingMs >= 1)
            {
                // Another client has received the message meanwhile. The long poll goes on, without the memory.
                memory.Resize(0);
                received = await SubmitReceiveAsync(queue, options with { WaitMs = (int)remainingMs }, key, memory);
            }
        }

        return session.Accept(received, session.Usual($"{queue}"));
    }

    private async ValueTask<OperationResult> SubmitReceiveAsync(
        QueueName queue, ReceiveOptions options, string? key, Reservation? memory)
    {
        OperationResult received;
        int backoffMs = 0;
        do
        {
            // The id of a new consumer is in use only after the ids have wrapped around. A retry soon finds a free id.
            Receive receive = session.ToReceive(queue, options, hasKey: key is not null) with { MaxBytes = MaxReceivedBytes };
            ReceiveRequest request = (ReceiveRequest)session.Encode(receive, session.StoredKeyOf(key)) with
            {
                BodyReservation = memory?.ForPayloads,
            };
            if (session is ConnectedSession { Pipeline.HasMessagesInFlight: true })
            {
                // A read would overtake the publishes of another channel, and find the queue empty. The log keeps the order.
                request = request with { ReceivesFrom = null };
            }

            received = options.WaitMs == 0 || options.StopWaiting.IsCancellationRequested
                ? await session.SubmitAsync(request, session.Aborted)
                : await LongPollAsync(
                    queue, end => session.SubmitAsync(request with { WaitMs = options.WaitMs }, end), options.StopWaiting);
        }
        while (received.Reply.Refusal == Refusal.ConsumerExists
            || (received.Outcome == RequestOutcome.Overloaded
                && await session.WaitToRetryAsync(backoffMs = PublishPause.NextBackoffMs(backoffMs))));

        return received;
    }

    private Settle ToOperation(Settlement settlement, uint queue) =>
        session.DropNotesIfFull(settlement.ToOperation(queue) with { Notes = settlement.Notes });

    /// <summary>Settling frees space, so a settle whose idempotency key has no space is executed without the key.</summary>
    private async Task<(IReadOnlyList<SettleResult> Settled, bool IsKeyIgnored)> ExecuteSettleAsync(
        Settle settle, string queue, string? key)
    {
        try
        {
            return ((await session.ExecuteAsync(settle, queue, key)).Settled, false);
        }
        catch (ProblemException refused) when (key is not null && refused.Problem.IsLackOfSpace)
        {
            return ((await session.ExecuteAsync(settle, queue)).Settled, true);
        }
    }

    /// <summary>Checks all messages before any is submitted, and packs them into lists.</summary>
    private async Task<List<PublishList>> CheckAndPackAsync(IReadOnlyList<NewMessage> messages, string? key, object sender)
    {
        List<PublishList> lists = [];
        byte[]? storedKey = key is null ? null : session.StoredKeyOf(key);
        for (int i = 0; i < messages.Count; i++)
        {
            await session.CheckPublishAsync(messages[i]);
            try
            {
                while (lists is [] || !lists[^1].TryAdd(messages[i].ToOperation(), KeyOfMessage(storedKey, i)))
                {
                    lists.Add(new(session, new RequestClient(messages[0].VirtualHost, sender)) { WantsEachResult = true });
                }
            }
            catch (ArgumentException)
            {
                throw new ProblemException(Outcomes.FieldOutsideLimits);
            }
        }

        return lists;
    }

    /// <returns>The pending result of each list.</returns>
    private async Task<Task<OperationResult>[]> SubmitInOrderAsync(List<PublishList> lists, CancellationToken cancellation)
    {
        var results = new Task<OperationResult>[lists.Count];
        Task<OperationResult>? failed = null;
        for (int i = 0; i < results.Length; i++)
        {
            if (i > 0 && session.Node.Status.Phase == NodePhase.Recovering)
            {
                // While the node recovers, waiting requests may be reordered. So submit them one at a time.
                await results[i - 1];
            }

            if (failed is { } known)
            {
                results[i] = known;
                continue;
            }

            await lists[i].SendAsync(session.Aborted, cancellation);
            results[i] = TakeResultAsync(lists[i]);
        }

        return results;

        async Task<OperationResult> TakeResultAsync(PublishList list)
        {
            OperationResult result = await list.TakeResultAsync();
            if (result.Outcome is RequestOutcome.NoLeader or RequestOutcome.NotReady or RequestOutcome.OutcomeUnknown
                or RequestOutcome.Cancelled)
            {
                // The lists that are not submitted yet would each wait for the same timeout.
                failed = Task.FromResult(result with { Published = [], FirstUnsent = 0 });
            }

            return result;
        }
    }

    private async Task SendAndSettleAsync(
        QueueName queue, OperationResult received, ReceiveOptions options, Func<Task> send, string? key)
    {
        SettleOutcome? lastOutcome = SettleOutcome.Unseen;
        try
        {
            if (options.SettlesBeforeSending && received.Messages.Count > 0)
            {
                // If the outcome is unknown, the messages may be gone. So they are sent, and the settlement is repeated.
                OperationResult settled = await session.SubmitAsync(
                    session.Encode(received.ToSettle(options.SettleWith!.Value)), CancellationToken.None);
                lastOutcome = settled.Outcome == RequestOutcome.OutcomeUnknown ? options.SettleWith : null;
                if (lastOutcome is null && session.ProblemOf(settled, session.Usual($"{queue}")) is { } problem)
                {
                    lastOutcome = SettleOutcome.Unseen;
                    throw new ProblemException(problem);
                }
            }

            MessageSpans.RecordDeliveries(queue, received.Messages, session.Connection.Protocol);
            await send();

            // Do not check for a disconnect here: the client may have read the messages, and then closed its connection.
            if (!options.SettlesBeforeSending)
            {
                lastOutcome = options.SettleWith;
            }
        }
        finally
        {
            Task requeued = SettleForClientAsync(received, key is null ? lastOutcome : null);

            // The client does not wait for an acknowledgement, but its next request must find requeued messages.
            await (lastOutcome == SettleOutcome.Accept ? Task.CompletedTask : requeued);
        }
    }

    /// <summary>Settles leased messages in the background, until their lease ends. Does nothing without an outcome.</summary>
    private Task SettleForClientAsync(in OperationResult received, SettleOutcome? outcome) =>
        received.Messages.Count == 0 || outcome is null ? Task.CompletedTask : session.SubmitWithRetryAsync(
            session.Encode(received.ToSettle(outcome.Value)), untilMs: session.Clock.NowMs() + OwnLeaseMs);

    /// <summary>
    /// Derives the idempotency key of one message from the key of its list. Each message has its own key, so a retry of the list
    /// never publishes a message twice.
    /// </summary>
    private static byte[]? KeyOfMessage(byte[]? key, int place)
    {
        byte[]? own = key is null || place == 0 ? key : [.. key, .. Encoding.ASCII.GetBytes($" {place}")];
        return own is not { Length: > Request.MaxKeyBytes } ? own
            : throw new ProblemException(new Problem(Reason.BadIdempotencyKey,
                "the key is too long for a list of messages, because the position of each message is appended to the key"));
    }

    /// <summary>
    /// Separates the keys of settles from all other keys: no key of a client begins with a space. So a worker may use one key to
    /// receive a job, to publish its result, and to settle it.
    /// </summary>
    private static string? KeyOfSettle(string? key) =>
        key is null ? null : " " + Convert.ToHexString(SHA256.HashData(Encoding.ASCII.GetBytes(key)));

    private Explain OfTarget(NewMessage message) => (in result) =>
        Outcomes.ProblemOfPublish(result, new Utf8Text(message.Content.Exchange), message.Queue, session.Node.Status);

    /// <summary>Stands for all connections of a user, so that its unconfirmed publishes keep their order across them.</summary>
    private sealed record UnconfirmedSender(string User);
}
