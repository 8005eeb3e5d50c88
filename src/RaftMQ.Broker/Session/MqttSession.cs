using RaftMQ.Queues.Routing;

namespace RaftMQ.Broker.Session;

/// <summary>
/// The replicated state of an MQTT client, which outlives its connections (docs/decisions/0082). One connection owns it at a
/// time. After another connection has claimed it, each method throws a problem with <see cref="Reason.QueueLocked"/>.
/// </summary>
/// <param name="session">A session whose login has a <see cref="Login.ClientId"/>.</param>
public sealed class MqttSession(ConnectedSession session)
{
    /// <summary>The most items in each list of <see cref="SettleAsync"/>.</summary>
    public const int MaxPackets = SettlePackets.MaxPackets;

    /// <inheritdoc cref="SettlePackets.MaxDeliveryId"/>
    public const ushort MaxDeliveryId = SettlePackets.MaxDeliveryId;

    /// <summary>
    /// Retained messages are copied while fewer messages wait in the session. The copies that are made before the SUBACK survive
    /// the connection. More would let a few subscribers fill the broker.
    /// </summary>
    private const int MaxWaitingCopies = 2_048;

    private static readonly TimeSpan SpacePoll = TimeSpan.FromMilliseconds(5);

    public QueueName Queue { get; } = MqttQueues.SessionOf(session.Caller.Login.ClientId!, session.VirtualHost.Id);

    /// <inheritdoc cref="SettlePackets.PacketIdOf"/>
    public static ushort PacketIdOf(in Delivery delivery) => SettlePackets.PacketIdOf(delivery.Position);

    /// <summary>Creates, resumes or replaces the session, and subscribes to its queue. The former connection is closed.</summary>
    /// <param name="subscription">Must not have started.</param>
    /// <exception cref="ProblemException">
    /// A permission is missing, another user has the session, or a limit is reached.
    /// </exception>
    public async Task<Claimed> ClaimAsync(Subscription subscription, int prefetch, ClaimOptions options) =>
        (await subscription.SubscribeAsync(Queue, consumer => new ClaimQueue(Queue, session.Id, consumer, prefetch)
        {
            User = session.UserTag,
            StartsClean = options.StartsClean,
            ExpiryMs = options.ExpiryMs,
            MaxMessages = options.MaxMessages,
            Will = options.Will?.ToOperation(),
            WillDelayMs = options.WillDelayMs,
        })).Claimed;

    /// <summary>Whether a connection on any node has the session.</summary>
    public async Task<bool> IsConnectedAsync() => await session.ReadAsync(state => state.FindQueue(Queue)) is { Owner: not 0 };

    /// <summary>Reads the subscriptions and the open packet ids of a session that this connection has resumed.</summary>
    public async Task<SessionInfo> ReadAsync()
    {
        // This node has applied the claim, and from then on only this connection changes these values.
        ReadResult<SessionInfo?> read =
            await session.Node.ReadUncommittedAsync(state => state.FindSession(Queue), session.Aborted);
        return (read.Outcome == RequestOutcome.Replied ? read.Value : await session.ReadAsync(state => state.FindSession(Queue)))
            ?? SessionInfo.Empty;
    }

    /// <exception cref="ProblemException">The user may not make this subscription.</exception>
    public ValueTask RequirePermissionAsync(SessionFilter filter) =>
        session.Caller.RequireAsync(new ChangeFilter(Queue, session.Id, filter), session.Aborted);

    /// <summary>Adds a subscription, or replaces the one with the same filter.</summary>
    public async Task<FilterChanged> SubscribeAsync(SessionFilter filter)
    {
        QueueName named = filter.IsShared ? filter.SharedQueue(Queue.VirtualHost) : Queue;
        return (await session.ExecuteAsync(new ChangeFilter(Queue, session.Id, filter), $"{named}")).Reply.FilterChanged;
    }

    /// <returns>Whether the session had the subscription.</returns>
    public async Task<bool> UnsubscribeAsync(SessionFilter filter) =>
        (await session.ExecuteAsync(new ChangeFilter(Queue, session.Id, filter) { Removes = true }, $"{Queue}"))
        .Reply.FilterChanged.Existed;

    /// <summary>Copies the retained messages that match a new subscription into the session, while it has space.</summary>
    /// <param name="below">See <see cref="FilterChanged.RetainedBelow"/>.</param>
    /// <returns>Null if all messages are copied. Otherwise the argument for <see cref="CopyMoreRetainedAsync"/>.</returns>
    public Task<RetainedCursor?> CopyRetainedAsync(SessionFilter filter, ulong below) =>
        CopyWhileSpaceAsync(new RetainedCursor(filter.Text, below, From: default));

    /// <summary>Copies the remaining retained messages, as fast as the client takes them. Ends with the connection.</summary>
    public async Task CopyMoreRetainedAsync(RetainedCursor first)
    {
        TimeSpan pause = SpacePoll;
        for (RetainedCursor? cursor = first; cursor is not null && !session.Client.HasEnded;)
        {
            RetainedCursor? next = await CopyWhileSpaceAsync(cursor);
            if (next == cursor)
            {
                await Task.Delay(pause, session.Clock);
            }

            pause = next == cursor ? TimeSpan.FromTicks(Math.Min(2 * pause.Ticks, TimeSpan.TicksPerSecond)) : SpacePoll;
            cursor = next;
        }
    }

    /// <summary>Records steps of QoS 2. The task completes after the commit.</summary>
    /// <param name="released">See <see cref="SettlePackets.Released"/>.</param>
    /// <param name="received">See <see cref="SettlePackets.Received"/>.</param>
    /// <param name="completed">See <see cref="SettlePackets.Completed"/>.</param>
    public async Task SettleAsync(
        IReadOnlyList<ushort> released, IReadOnlyList<Receipt> received, IReadOnlyList<ushort> completed) =>
        await session.ExecuteAsync(
            new SettlePackets(session.Id) { Released = released, Received = received, Completed = completed }, $"{Queue}");

    /// <summary>Records a DISCONNECT. The request is retried in the background, and precedes the end of the session.</summary>
    /// <param name="expiryMs">The new expiry of the session; null keeps it.</param>
    public Task DisconnectAsync(bool withdrawsWill, long? expiryMs) => session.SubmitWithRetryAsync(
        session.Encode(new SettlePackets(session.Id) { WithdrawsWill = withdrawsWill, ExpiryMs = expiryMs }));

    private async Task<RetainedCursor?> CopyWhileSpaceAsync(RetainedCursor first)
    {
        bool HasSpace(QueueEngine state) => state.FindQueue(Queue) is { } queue
            && (queue.Ready == 0 || queue.Ready < Math.Min(MaxWaitingCopies, queue.Settings.MaxMessages ?? long.MaxValue));

        RetainedCursor? cursor = first;
        for (RetainedCursor? last = null; cursor is not null && cursor != last && !session.Client.HasEnded;)
        {
            last = cursor;
            ReadResult<bool> hasSpace = await session.Node.ReadUncommittedAsync(HasSpace, session.Aborted);
            cursor = hasSpace.Value ? await CopyAsync(cursor) : cursor;
        }

        return cursor;
    }

    /// <returns>The same cursor if the broker has no space for the copies now.</returns>
    private async Task<RetainedCursor?> CopyAsync(RetainedCursor cursor)
    {
        var copy = new CopyRetained(session.Id, cursor.Filter, cursor.Below) { From = cursor.From };
        try
        {
            string? next = (await session.ExecuteAsync(copy, $"{Queue}")).Reply.NextTopic;
            return next is null ? null : cursor with { From = Utf8Text.Of(next) };
        }
        catch (ProblemException refused) when (refused.Problem.Refusal == Refusal.LimitReached
            || refused.Problem.Reason == Reason.DiskFull || refused.Problem.Reason == Reason.NodesFull)
        {
            return cursor;
        }
    }
}

/// <summary>What a CONNECT asks for. <see cref="ClaimQueue"/> describes the values.</summary>
public sealed record ClaimOptions(bool StartsClean, long ExpiryMs, long MaxMessages, NewMessage? Will, long WillDelayMs);

/// <summary>Where the copying of retained messages continues. <see cref="CopyRetained"/> describes the values.</summary>
public sealed record RetainedCursor(Utf8Text Filter, ulong Below, Utf8Text From);
