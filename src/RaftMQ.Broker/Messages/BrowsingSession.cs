namespace RaftMQ.Broker.Messages;

/// <summary>
/// Looks at messages without receiving them, and changes single messages. Each method needs the read permission. The engine
/// refuses changes in an exclusive queue, and only its user and administrators may look at its messages. A name with
/// <see cref="QueueName.IsOfExchange"/> stands for the messages that wait in a delayed exchange. Topic permissions apply to them,
/// and to the messages of an MQTT session.
/// </summary>
public sealed class BrowsingSession(BrokerSession session)
{
    /// <summary>The most bytes of messages that one read loads. A single message may be larger.</summary>
    public const int MaxPeekBytes = 1024 * 1024;

    private const int MaxSearchedMessages = 5_000;
    private const int MaxSearchedBytes = 32 * MaxPeekBytes;

    /// <summary>An id is sought among about 100,000 messages.</summary>
    private const int MaxPagesForId = 20;

    /// <summary>The most messages that a search loads in one read on the replica's thread.</summary>
    private const int MaxLoadedMessages = 1_000;

    /// <summary>A lookup that loads nothing examines 5,000 messages in each of its <see cref="Steps"/>.</summary>
    private const int MessagesPerItem = MaxSearchedMessages / Steps.Items;

    private const int MaxFound = 10;

    /// <summary>Reads one page of the messages in a state.</summary>
    /// <param name="after">The cursor of the previous page; null for the first page.</param>
    /// <param name="stopWaiting">Ends the wait for memory, if the connection outlives this request.</param>
    public async Task<PeekedPage> PeekAsync(
        QueueName queue, MessageState state, MessageCursor? after, int maxMessages, CancellationToken? stopWaiting = null)
    {
        if (await HasTopicPermissionAsync(queue))
        {
            // A search for the empty text matches every message. So the search fills the page with those that the user may read.
            return await SearchAsync(queue, state, after, "", maxMessages) with { Searched = null };
        }

        (StoredMessage[] Messages, bool HasMore) page = ([], false);
        Reservation memory = session.ReservePayloads();
        try
        {
            (QueueInfo info, PeekedMessage[] messages) = await LoadAsync(
                queue, engine => (page = FirstOf(engine.Messages(queue, state, after), maxMessages, MaxPeekBytes)).Messages,
                memory, state == MessageState.Blocking, stopWaiting);
            RequireSameList(info, state, after);
            return new PeekedPage(messages, page.HasMore ? CursorAfter(info, state, page.Messages[^1]) : null, memory);
        }
        catch
        {
            memory.Dispose();
            throw;
        }
    }

    /// <summary>Reads one message, in any state, for the current response.</summary>
    /// <inheritdoc cref="PeekedMessage.Cut" path="/param"/>
    /// <exception cref="ProblemException">The queue does not have the message, or access is denied.</exception>
    public async Task<PeekedMessage> PeekAsync(QueueName queue, MessageHandle handle, int maxBodyBytes)
    {
        bool checksTopic = await HasTopicPermissionAsync(queue);
        Reservation memory = session.ReservePayloads();
        StoredMessage[] Find(QueueEngine engine) => engine.FindMessage(queue, handle) is { } stored ? [stored] : [];
        if (await LoadAsync(queue, Find, memory) is (_, [var whole]))
        {
            PeekedMessage found = whole.Cut(maxBodyBytes);
            memory.Resize(found.Message.Content.EncodedBytes + Reservation.PayloadObjectBytes);
            return checksTopic ? RequireTopic(Access.Read, queue, found) : found;
        }

        throw queue.IsOfExchange ? new ProblemException(NoSuchWaitingMessage)
            : Outcomes.Refused(new RequestResult { Refusal = Refusal.NoSuchMessage }, queue);
    }

    /// <summary>Finds the messages that have a handle, an id of the broker, or a <c>message_id</c>.</summary>
    /// <param name="mustBeUnique">Whether the result is for a change. It then has exactly one handle.</param>
    /// <param name="key">The idempotency key of the change, so that the error for a repeated change can say so.</param>
    /// <returns>One to ten handles. The message of a given handle may be gone.</returns>
    /// <exception cref="ProblemException">No message has the id, or it is not known to be unique although it must be.</exception>
    public async Task<MessageHandle[]> FindAsync(QueueName queue, string id, bool mustBeUnique, string? key = null)
    {
        await RequireReadAsync(queue);
        MessageHandle? given = MessageHandle.Parse(id);
        byte[] storedKey = session.StoredKeyOf(key);
        (uint? queueId, bool isRepeated) =
            await session.ReadAsync(state => (state.FindQueue(queue)?.Id, key is not null && state.HasRequestKey(storedKey)));
        if (given is { } handle && (isRepeated || handle.QueueId == queueId))
        {
            return [handle];
        }

        HashSet<MessageHandle> found = [];
        if (MessageId.Parse(id) is { } ofBroker)
        {
            await session.ScanInStepsAsync(state => CopiesOf(ofBroker, queue, state), found.UnionWith);
        }

        (found, bool isComplete) = found.Count > 0 ? (found, true) : await SearchByIdAsync(queue, id);
        if (found.Count == 0 && given is { } gone)
        {
            return [gone];
        }

        if (mustBeUnique && found.Count > 1)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, $"more than one message of \"{queue}\" has the id \"{id}\"",
                $"use one of their handles: {string.Join(", ", found.Take(MaxFound))}"));
        }

        if (!isComplete && (mustBeUnique || found.Count == 0))
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, $"\"{queue}\" has too many messages to find all with the id \"{id}\"",
                "trace the id, and use the handle that the trace shows"));
        }

        return found.Count > 0 ? [.. found.Take(MaxFound)] : throw new ProblemException(
            new Problem(Reason.NoSuchMessage, $"no message of \"{queue}\" has the id \"{id}\"")
            {
                Advice = isRepeated ? "an earlier request with this idempotency key was executed, so do not repeat it"
                    : "the message may have left; trace the id to see where it is",
            });
    }

    /// <summary>Finds the retained messages of MQTT that match a filter, among the next 5,000 topics.</summary>
    /// <param name="from">The first topic; empty for the first page.</param>
    /// <returns>Also the first topic of the next page; null after the last page.</returns>
    public async Task<(PeekedMessage[] Messages, Utf8Text? Next)> FindRetainedAsync(
        Utf8Text filter, Utf8Text from, int maxMessages)
    {
        QueueName queue = MqttQueues.RetainedOf(session.VirtualHost.Id);
        Utf8Text? next = null;
        try
        {
            return ((await LoadAsync(queue, Find, session.ReservePayloads())).Messages, next);
        }
        catch (ProblemException missing) when (missing.Problem.Reason == Reason.NoSuchQueue)
        {
            // The first retained message creates the queue.
            return ([], null);
        }

        StoredMessage[] Find(QueueEngine engine)
        {
            (List<StoredMessage> found, int visited, long bytes) = ([], 0, 0);
            next = null;
            foreach ((Utf8Text topic, StoredMessage stored) in engine.RetainedCandidates(queue.VirtualHost, filter, from))
            {
                bool matches = MqttTopics.Matches(filter.Bytes.Span, topic.Bytes.Span);
                bytes += matches ? stored.Message.Length : 0;
                bool isFull = found.Count == maxMessages || (found.Count > 0 && bytes > MaxPeekBytes);
                if (++visited > MaxSearchedMessages || (matches && isFull))
                {
                    next = topic;
                    break;
                }

                if (matches)
                {
                    found.Add(stored);
                }
            }

            return [.. found];
        }
    }

    /// <summary>Finds a text in the next 5,000 messages or 32 MiB of a state; see <see cref="PeekedMessage.Has"/>.</summary>
    /// <returns>The first matches. The cursor continues after the last message that was examined.</returns>
    public Task<PeekedPage> SearchAsync(
        QueueName queue, MessageState state, MessageCursor? after, string text, int maxMessages) =>
        SearchAsync(
            queue, state, after, message => message.Has(text) || $"{message.Id}" == text || $"{message.Handle}" == text,
            maxMessages);

    /// <summary>Deletes, redrives or moves one message. A move also needs the permission to publish to its target.</summary>
    public async Task ChangeAsync(
        QueueName queue, MessageHandle handle, MessageAction action, string? key, Utf8Text target = default)
    {
        // A retry finds no message any more. The engine responds to it from the idempotency key, and executes nothing.
        byte[] storedKey = session.StoredKeyOf(key);
        if (await HasTopicPermissionAsync(queue)
            && !await session.ReadAsync(state => state.FindMessage(queue, handle) is null && state.HasRequestKey(storedKey)))
        {
            PeekedMessage readable = await PeekAsync(queue, handle, maxBodyBytes: 0);
            if (action == MessageAction.Redrive && queue.IsOfExchange)
            {
                RequireTopic(Access.Write, queue, readable);
            }
        }

        await session.Queues.RequireOwnAsync(queue);
        await session.ExecuteAsync(
            new ChangeMessage(queue, handle, action, target),
            queue.IsOfExchange ? OfDelayQueue(queue) : session.Usual($"{queue}"), key);
    }

    private static Problem NoSuchWaitingMessage =>
        new(Reason.NoSuchMessage) { Advice = "its delay may have ended; list the delayed messages of the exchange again" };

    private static Problem NoSuchDelayQueue(QueueName name) =>
        new(Reason.NoSuchExchange, $"no delayed exchange has the name \"{name}\"")
        {
            Advice = "only an exchange that was created as delayed, or with the type x-delayed-message, holds messages",
        };

    /// <summary>The exchange whose topic permission applies to a delay queue or to the queue of an MQTT session.</summary>
    private static QueueName ExchangeOf(QueueName queue) =>
        queue.IsOfExchange ? queue : QueueName.OfExchange(queue.VirtualHost, MqttTopics.Exchange);

    private static string? WhyOverdue(StoredMessage stored) => stored.Holder switch
    {
        Holder.Retried => "waits for space in a queue or in its virtual host",
        Holder.Parked => "cannot be routed within limits.maxWorkPerRequest",
        _ => null,
    };

    private Explain OfDelayQueue(QueueName name) => (in result) => result.Reply.Refusal switch
    {
        Refusal.NoSuchQueue => NoSuchDelayQueue(name),
        Refusal.NoSuchMessage => NoSuchWaitingMessage,
        _ => session.Usual($"{name}")(result),
    };

    private static string? WhyParked(StoredMessage stored) => stored.State != MessageState.Parked ? null
        : stored.Message.Reason switch
        {
            DeathReason.Expired => "has expired",
            DeathReason.Rejected => "was rejected",
            DeathReason.Failures => "has failed too often",
            DeathReason.QueueFull => "did not fit into the queue",
            _ => throw new UnreachableException("Two bits have only four values."),
        };

    private static MessageCursor? CursorAfter(QueueInfo queue, MessageState state, StoredMessage last) =>
        state == MessageState.Blocking ? null : MessageCursor.After(queue, state, last);

    private static void RequireSameList(QueueInfo queue, MessageState state, MessageCursor? after)
    {
        if (after is not null && (after.State != state || after.Last.QueueId != queue.Id))
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the cursor belongs to another state or queue, or the queue was deleted and created again",
                "begin with the first page"));
        }
    }

    internal static (StoredMessage[] Messages, bool HasMore) FirstOf(IEnumerable<StoredMessage> messages, int count, long bytes)
    {
        StoredMessage[] ahead = [.. messages.Take(count + 1)];
        StoredMessage[] first = UpTo(bytes, ahead.Take(count));
        return (first, first.Length < ahead.Length);
    }

    private static StoredMessage[] UpTo(long bytes, IEnumerable<StoredMessage> messages) =>
        [.. messages.TakeWhile((stored, place) => (bytes -= stored.Message.Length) >= 0 || place == 0)];

    private async Task<PeekedPage> SearchAsync(
        QueueName queue, MessageState state, MessageCursor? after, Predicate<PeekedMessage> matches, int maxMessages)
    {
        // Choose the messages first, so that none is skipped when consumers take messages between two pages.
        await RequireReadAsync(queue);
        (QueueInfo? seen, (StoredMessage[] all, bool hasMore)) = await session.ScanAsync(engine => (
            engine.FindQueue(queue), FirstOf(engine.Messages(queue, state, after), MaxSearchedMessages, MaxSearchedBytes)));
        QueueInfo info = RequireBrowsable(queue, seen);
        RequireSameList(info, state, after);
        (List<PeekedMessage> found, int searched, long bytes) = ([], 0, 0);
        bool checksTopics = await HasTopicPermissionAsync(queue);
        int hidden = 0;
        int last = all.Length - 1;
        Reservation ofMatches = session.ReservePayloads();
        try
        {
            int next = 0;
            while (next <= last && UpTo(MaxPeekBytes, all.Skip(next).Take(MaxLoadedMessages)) is [_, ..] page)
            {
                await SearchPageAsync(page, next);
                next += page.Length;
            }
        }
        catch
        {
            ofMatches.Dispose();
            throw;
        }

        // The cursor is made from the message as it was chosen. Since then, a consumer may have received it.
        MessageCursor? cursor = hasMore || last < all.Length - 1 ? CursorAfter(info, state, all[last]) : null;
        return new PeekedPage(found, cursor, ofMatches, searched, hidden);

        async Task SearchPageAsync(StoredMessage[] page, int first)
        {
            using Reservation memory = session.ReservePayloads();
            (_, PeekedMessage[] loaded) = await LoadAsync(
                queue,
                engine => [.. page.Select(old => engine.FindMessage(queue, new(info.Id, old.Position))).OfType<StoredMessage>()],
                memory, state == MessageState.Blocking);
            foreach (PeekedMessage message in loaded)
            {
                await TimeSlices.YieldAsync();

                // This check comes first. Otherwise the counts would reveal whether a hidden message has the text.
                if (checksTopics && !MayUseTopic(Access.Read, queue, message))
                {
                    hidden++;
                    continue;
                }

                searched++;
                if (!matches(message))
                {
                    continue;
                }

                // The messages of a page may share an array, so a match must not keep the others.
                ofMatches.Add(message.Stored.Message.Length + Reservation.PayloadObjectBytes);
                found.Add(loaded.Length == 1 ? message : message.Copy());
                if (found.Count == maxMessages || (bytes += message.Stored.Message.Length) >= MaxPeekBytes)
                {
                    last = Array.FindIndex(all, first, old => old.Position == message.Stored.Position);
                    return;
                }
            }
        }
    }

    /// <summary>A message may be delivered, or may return, during a search. So the unacked ones are examined twice.</summary>
    private static MessageState[] StatesOf(QueueName queue) => queue.IsOfExchange ? [MessageState.Delayed] :
    [
        MessageState.Held, MessageState.Delayed, MessageState.Blocked, MessageState.Ready, MessageState.Held, MessageState.Parked,
    ];

    /// <summary>
    /// Looks at the first messages of each state, without reading them from the disk. Each item has the copies among a few
    /// messages. Entries may be applied between two items, because each item continues from a cursor.
    /// </summary>
    private static IEnumerable<MessageHandle[]> CopiesOf(MessageId id, QueueName queue, QueueEngine engine)
    {
        if (engine.FindQueue(queue) is not { } info)
        {
            yield break;
        }

        foreach (MessageState state in StatesOf(queue))
        {
            MessageCursor? after = null;
            for (int examined = 0; examined < MaxPagesForId * MaxSearchedMessages; examined += MessagesPerItem)
            {
                // The name may belong to another queue by now.
                StoredMessage[] next = [.. engine.Messages(queue, state, after).Take(MessagesPerItem)];
                if (next.Length == 0 || engine.FindMessage(queue, new(info.Id, next[0].Position)) is null)
                {
                    break;
                }

                after = MessageCursor.After(info, state, next[^1]);
                yield return
                [
                    .. from stored in next
                       where new MessageId(stored.Message.Entry, stored.Message.Offset) == id
                       select new MessageHandle(info.Id, stored.Position),
                ];
            }
        }
    }

    /// <returns>Also whether all messages were examined.</returns>
    private async Task<(HashSet<MessageHandle> Found, bool IsComplete)> SearchByIdAsync(QueueName queue, string id)
    {
        HashSet<MessageHandle> found = [];
        int pages = 0;
        foreach (MessageState state in StatesOf(queue))
        {
            MessageCursor? after = null;
            do
            {
                using PeekedPage page = await SearchAsync(queue, state, after, HasId, MaxFound);
                found.UnionWith(page.Messages.Select(message => message.Handle));
                after = page.Next;
                if (after is not null && (++pages > MaxPagesForId || found.Count >= MaxFound))
                {
                    return (found, false);
                }
            }
            while (after is not null);
        }

        return (found, true);

        bool HasId(PeekedMessage message) => $"{message.Id}" == id || message.Properties.MessageId == id;
    }

    /// <summary>
    /// Whether a topic permission limits the user in a delayed exchange or an MQTT session. The type of the exchange does not
    /// matter, because the messages may come from an earlier topic exchange with this name. Administrators see whole sessions.
    /// </summary>
    private async ValueTask<bool> HasTopicPermissionAsync(QueueName queue) =>
        (queue.IsOfExchange || (session.Caller.Role != UserRole.Admin && MqttQueues.RoleByName($"{queue}") == QueueRole.Session))
        && await session.ReadAsync(state => (queue.IsOfExchange || state.FindQueue(queue) is { Role: QueueRole.Session })
            && state.Accounts.FindTopicPermission(session.Caller.Login.User, queue.VirtualHost, $"{ExchangeOf(queue)}")
                is not null);

    /// <summary>In an MQTT session, the variable <c>{client_id}</c> stands for the client id of that session.</summary>
    private bool MayUseTopic(Access access, QueueName queue, PeekedMessage message) =>
        (queue.IsOfExchange ? session.Caller : session.Caller.ForConnection(MqttQueues.ClientIdOf(queue)))
            .MayUseTopic(access, ExchangeOf(queue), message.RoutingKey);

    private ValueTask RequireReadAsync(QueueName queue)
    {
        session.Queues.RequireNoWills(queue);
        return session.Caller.RequireReadAsync(queue, session.Aborted);
    }

    /// <summary>The refusal does not quote the routing key, because the key is a part of the message.</summary>
    private PeekedMessage RequireTopic(Access access, QueueName queue, PeekedMessage message) =>
        MayUseTopic(access, queue, message) ? message : throw new ProblemException(Problem.Of(
            Reason.NotPermitted,
            $"\"{session.Caller.Login.User}\" may not {(access == Access.Read ? "read" : "write")} the topic of this message",
            $"ask an administrator to change the topic permission for the exchange \"{ExchangeOf(queue)}\""));

    /// <param name="info">The queue in the same read as its messages, because its name may soon belong to another queue.</param>
    private QueueInfo RequireBrowsable(QueueName queue, QueueInfo? info) => info switch
    {
        null => throw new ProblemException(queue.IsOfExchange ? NoSuchDelayQueue(queue) : Outcomes.NoSuchQueue($"{queue}")),
        { OwningUser: not 0 } when info.OwningUser != session.UserTag && session.Caller.Role != UserRole.Admin =>
            throw new ProblemException(Problem.Of(
                Reason.NotPermitted, $"\"{queue}\" is an exclusive queue of another user",
                "only that user and administrators may see its messages")),
        { OwningUser: 0 } when !session.Caller.MayRead(queue) && !queue.IsOfExchange =>
            throw new ProblemException(Problem.Of(Reason.NotPermitted, $"\"{queue}\" is no longer a session of this user")),
        _ => info,
    };

    internal async Task<(QueueInfo Queue, PeekedMessage[] Messages)> LoadAsync(
        QueueName queue, Func<QueueEngine, StoredMessage[]> find, Reservation memory, bool blocks = false,
        CancellationToken? stopWaiting = null)
    {
        await RequireReadAsync(queue);
        QueueInfo? seen = null;
        StoredMessage[] found = [];
        GroupMember?[] members = [];
        BlockingMessage[]? blocking = null;
        IReadOnlyList<ReceivedMessage> messages = await session.ScanMessagesAsync(Find, memory, stopWaiting ?? session.Aborted);
        return (RequireBrowsable(queue, seen), [.. messages.Select((message, place) => new PeekedMessage(
            message, found[place], members[place],
            queue.IsOfExchange ? WhyOverdue(found[place]) : blocking?[place].Why ?? WhyParked(found[place]),
            queue.IsOfExchange))]);

        Delivery[] Find(QueueEngine engine)
        {
            if ((seen = engine.FindQueue(queue)) is not { } info)
            {
                return [];
            }

            found = find(engine);
            members = Array.ConvertAll(found, stored => engine.GroupOf(queue, stored.Position));
            blocking = blocks ? Array.ConvertAll(found, stored => BlockingMessage.Of(engine, stored, info.Subscribed)) : null;
            return Array.ConvertAll(found, stored => engine.DeliveryOf(queue, stored));
        }
    }
}
