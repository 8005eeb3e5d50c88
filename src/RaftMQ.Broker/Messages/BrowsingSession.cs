namespace RaftMQ.Broker;

/// <summary>
/// Looks at messages without receiving them, and changes single messages. Each method needs the read permission. The engine
/// refuses changes in an exclusive queue, and only its user and administrators may look at its messages. A name with
/// <see cref="QueueName.IsOfExchange"/> stands for the messages that wait in a delayed exchange.
/// </summary>
public sealed class BrowsingSession(BrokerSession session)
{
    /// <summary>The most bytes of messages that one read loads. A single message may be larger.</summary>
    public const int MaxPeekBytes = 1024 * 1024;

    private const int MaxSearchedMessages = 5_000;
    private const int MaxSearchedBytes = 32 * MaxPeekBytes;

    public Task<PeekedMessage[]> PeekAsync(QueueName queue, MessageState state, int maxMessages) => LoadAsync(
        queue, engine => UpTo(MaxPeekBytes, engine.Messages(queue, state).Take(maxMessages)), state == MessageState.Blocking);

    /// <summary>Reads one message, in any state.</summary>
    /// <exception cref="ProblemException">The queue does not have the message.</exception>
    public async Task<PeekedMessage> PeekAsync(QueueName queue, MessageHandle handle)
    {
        if (await LoadAsync(queue, engine => engine.FindMessage(queue, handle) is { } stored ? [stored] : []) is [var found])
        {
            return found;
        }

        throw queue.IsOfExchange ? new ProblemException(NoSuchWaitingMessage)
            : Outcomes.Refused(new RequestResult { Refusal = Refusal.NoSuchMessage }, queue);
    }

    /// <summary>Finds a text in the first 5,000 messages or 32 MiB of a state; see <see cref="PeekedMessage.Has"/>.</summary>
    /// <returns>The first matches, and the number of examined messages.</returns>
    public async Task<(List<PeekedMessage> Found, int Searched)> SearchAsync(
        QueueName queue, MessageState state, string text, int maxMessages)
    {
        // Choose the messages first, so that none is skipped when consumers take messages between two pages.
        await session.Caller.RequireReadAsync(queue, session.Aborted);
        (QueueInfo? info, StoredMessage[] all) = await session.ScanAsync(engine => (
            engine.FindQueue(queue), UpTo(MaxSearchedBytes, engine.Messages(queue, state).Take(MaxSearchedMessages))));
        uint queueId = RequireBrowsable(queue, info).Id;
        (List<PeekedMessage> found, int searched, long bytes) = ([], 0, 0);
        for (int next = 0; UpTo(MaxPeekBytes, all.Skip(next)) is [_, ..] page; next += page.Length)
        {
            foreach (PeekedMessage message in await LoadAsync(
                queue,
                engine => [.. page.Select(old => engine.FindMessage(queue, new(queueId, old.Position))).OfType<StoredMessage>()],
                state == MessageState.Blocking))
            {
                searched++;
                if (message.Has(text))
                {
                    found.Add(message);
                    if (found.Count == maxMessages || (bytes += message.Stored.Message.Length) >= MaxPeekBytes)
                    {
                        return (found, searched);
                    }
                }
            }
        }

        return (found, searched);
    }

    /// <summary>Deletes, redrives or moves one message. A move also needs the permission to publish to its target.</summary>
    public async Task ChangeAsync(
        QueueName queue, MessageHandle handle, MessageAction action, string? key, Utf8Text target = default) =>
        await session.ExecuteAsync(
            new ChangeMessage(queue, handle, action, target),
            queue.IsOfExchange ? OfDelayQueue(queue) : session.Usual($"{queue}"), key);

    private static Problem NoSuchWaitingMessage =>
        new(Reason.NoSuchMessage) { Advice = "it may have been due; look at the exchange again" };

    private static Problem NoSuchDelayQueue(QueueName name) =>
        new(Reason.NoSuchExchange, $"no delayed exchange has the name \"{name}\"")
        {
            Advice = "only an exchange that was created as delayed, or with the type x-delayed-message, holds messages",
        };

    private static string? WhyOverdue(StoredMessage stored) => stored.Holder switch
    {
        Holder.Retried => "waits for space in a queue or in its virtual host",
        Holder.Parked => "has a route that takes too much work",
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

    private static StoredMessage[] UpTo(long bytes, IEnumerable<StoredMessage> messages) =>
        [.. messages.TakeWhile((stored, place) => (bytes -= stored.Message.Length) >= 0 || place == 0)];

    /// <param name="info">The queue in the same read as its messages, because its name may soon belong to another queue.</param>
    private QueueInfo RequireBrowsable(QueueName queue, QueueInfo? info) => info switch
    {
        null => throw new ProblemException(queue.IsOfExchange ? NoSuchDelayQueue(queue) : Outcomes.NoSuchQueue($"{queue}")),
        { Owner: not 0 } when info.OwningUser != session.UserTag && session.Caller.Role != UserRole.Admin =>
            throw new ProblemException(Problem.Of(
                Reason.NotPermitted, $"\"{queue}\" is an exclusive queue of another user",
                "only this user and administrators may see its messages")),
        _ => info,
    };

    private async Task<PeekedMessage[]> LoadAsync(QueueName queue, Func<QueueEngine, StoredMessage[]> find, bool blocks = false)
    {
        await session.Caller.RequireReadAsync(queue, session.Aborted);
        QueueInfo? seen = null;
        StoredMessage[] found = [];
        bool[] haveGroups = [];
        BlockingMessage[]? blocking = null;
        IReadOnlyList<ReceivedMessage> messages = await session.ScanAsync(
            Find, isLarge: true, timed => session.Node.ReadMessagesAsync(timed, isLocal: true, session.Aborted));
        RequireBrowsable(queue, seen);
        return [.. messages.Select((message, place) => new PeekedMessage(
            message, found[place], haveGroups[place] ? MessageGroup.NameOf(message.Content) : null,
            queue.IsOfExchange ? WhyOverdue(found[place]) : blocking?[place].Why ?? WhyParked(found[place])))];

        Delivery[] Find(QueueEngine engine)
        {
            if ((seen = engine.FindQueue(queue)) is not { } info)
            {
                return [];
            }

            found = find(engine);
            haveGroups = Array.ConvertAll(found, stored => engine.GroupOf(queue, stored.Position) is not null);
            blocking = blocks ? Array.ConvertAll(found, stored => BlockingMessage.Of(engine, stored, info.Subscribed)) : null;
            return Array.ConvertAll(found, stored => engine.DeliveryOf(queue, stored));
        }
    }
}

/// <param name="Group">The name of the message's group; null if the queue keeps no group for the message.</param>
/// <param name="Why">Why the message is parked; for <see cref="MessageState.Blocking"/>, why it blocks its group. In an
/// exchange: why the message waits although it is due.</param>
public readonly record struct PeekedMessage(ReceivedMessage Message, StoredMessage Stored, Utf8Text? Group, string? Why)
{
    /// <summary>Names the message in a request that changes it.</summary>
    public MessageHandle Handle => new(Message.Delivery.Queue, Stored.Position);

    /// <summary>
    /// Whether a text is in the body, the message id, the correlation id, or a header that is written as <c>name=value</c>.
    /// </summary>
    public bool Has(string text)
    {
        MessageProperties.TryRead(Message.Content.Properties, out MessageProperties properties);
        List<Field> headers = properties.Headers is { } table ? [.. table] : [];
        return Message.Content.Body.Span.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0
            || headers.Select(LineOf).Append(properties.MessageId).Append(properties.CorrelationId)
                .Any(line => line?.Contains(text, StringComparison.Ordinal) == true);

        static string? LineOf(Field header) => $"{new Utf8Text(header.Name)}=" + (header.Type switch
        {
            'A' or 'F' => "",
            'S' or 'x' => $"{new Utf8Text(header.Value)}",
            _ => Convert.ToString(header.ToObject(), CultureInfo.InvariantCulture)?.ToLowerInvariant(),
        });
    }
}
