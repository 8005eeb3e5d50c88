using RabbitMQ.Client;

namespace RaftMQ.Cli.Migrate;

/// <summary>What the moves of all queues share.</summary>
/// <param name="MaxMessageBytes">The limit of the target.</param>
/// <param name="Stop">Cancelled by Ctrl-C. The messages that have left the source are still moved.</param>
internal sealed record MoveContext(RemoteBroker Source, RemoteBroker Target, long MaxMessageBytes, CancellationToken Stop);

/// <summary>Moves some of the messages of one queue or exchange. Its text names that queue or exchange.</summary>
internal interface IMove
{
    long Moved { get; }

    /// <summary>The messages that were in flight when a connection failed. The target may have them twice.</summary>
    long MaybeTwice { get; }

    /// <summary>The messages that still have to move, as far as known.</summary>
    long Ready { get; }

    /// <summary>Why the messages cannot move; null if there is no problem.</summary>
    string? Problem { get; }

    /// <summary>Whether the last pass has ended with a failure that may go away by itself, such as a lost connection.</summary>
    bool IsInterrupted { get; }

    /// <summary>Moves the messages that wait now. A failure of a broker becomes <see cref="Problem"/>.</summary>
    /// <param name="maxTime">The time after which other queues get their turn.</param>
    Task PassAsync(TimeSpan maxTime);

    /// <summary>A dry run: finds the problems that a pass would have, without receiving a message.</summary>
    Task InspectAsync();
}

/// <summary>Moves the ready messages of a queue. It acknowledges a message only after the target has confirmed it.</summary>
internal sealed class QueueMove(MoveContext context, ListedQueue queue, string targetHost) : IMove
{
    /// <summary>For a shorter queue, a consumer is no faster than <c>basic.get</c>.</summary>
    private const int MinMessagesToSubscribe = 20;

    /// <summary>Each failure of the source may count against a delivery limit, which is 20 by default.</summary>
    private const int MaxSourceFailures = 3;

    private const int MaxRememberedIds = 1_000_000;

    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan ConfirmTimeoutAfterStop = TimeSpan.FromSeconds(10);

    private readonly HashSet<string> _deduplicationIds = [];
    private SourceQueue? _source;
    private Capacity _capacity;
    private TimeSpan? _expiry = queue.Expiry;
    private long _renewedAt;
    private bool _hasLargeMessages;
    private int _sourceFailures;

    /// <summary>
    /// How often the source has requeued messages that were buffered here, for example at its consumer timeout.
    /// </summary>
    private int _returns;
    private string? _whyKept;
    private string? _failure;

    public ListedQueue Queue => queue;

    public long Moved { get; private set; }

    public long MaybeTwice { get; private set; }

    public long Ready { get; private set; } = queue.Ready ?? 0;

    /// <summary>
    /// Whether messages were published through a helper exchange; see <see cref="TargetQueue.ExchangePrefix"/>.
    /// </summary>
    public bool UsesExchange { get; private set; }

    /// <summary>Whether the queue at the target drops a message whose id it has seen.</summary>
    public bool Deduplicates { get; private set; }

    /// <summary>Whether the queue has expired at the target, or was deleted there, after messages had moved into it.</summary>
    public bool HasVanished { get; private set; }

    public string? Problem => _failure ?? _whyKept;

    public bool IsInterrupted { get; private set; }

    /// <summary>Whether the move has ended for good, because another pass could only do harm.</summary>
    private bool HasGivenUp { get; set; }

    public override string ToString() => $"{queue}";

    public async Task PassAsync(TimeSpan maxTime)
    {
        if (HasGivenUp)
        {
            return;
        }

        (_failure, IsInterrupted) = (null, false);
        try
        {
            do
            {
                await TryPassAsync(maxTime);
            }
            while (await ReleaseIfDoneAsync() && !context.Stop.IsCancellationRequested);
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            await FailAsync(failure);
        }
    }

    /// <summary>
    /// Keeps a queue with <c>x-expires</c> alive at the target, because a publish does not count as a use. May run during a pass.
    /// </summary>
    /// <param name="isLast">Whether to renew even if the last renewal is recent.</param>
    public async Task RenewAsync(bool isLast)
    {
        if (_expiry is not { } expiry
            || (!isLast && _renewedAt != 0 && TimeProvider.System.GetElapsedTime(_renewedAt) < expiry / 4))
        {
            return;
        }

        try
        {
            bool hasMessages = Moved > 0;
            HasVanished |= await context.Target.CountAsync(targetHost, queue.Name) is null && hasMessages;
            _renewedAt = TimeProvider.System.GetTimestamp();
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            // The passes report a lost connection.
        }
    }

    /// <summary>Returns the messages that have not moved to the source.</summary>
    public async Task CloseAsync()
    {
        await (_source?.CloseAsync() ?? Task.CompletedTask);
        MaybeTwice += _source?.TakeMaybeTwice() ?? 0;
        _source = null;
    }

    public async Task InspectAsync()
    {
        try
        {
            if (await CountAsync() is not { } counts || Ready == 0 || _failure is not null)
            {
                return;
            }

            if (await ReadTargetAsync() && _capacity.Messages < counts.MessageCount)
            {
                _failure = $"the queue at the target has space for only {_capacity.Messages} more of the messages";
            }
            else if (queue.Bytes / Math.Max(1, queue.Messages ?? 1) > context.MaxMessageBytes)
            {
                _failure = TooLarge();
            }
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            _failure = RemoteBroker.TextOf(failure);
        }
    }

    private string TooLarge() =>
        $"a message is larger than the target's limit of {context.MaxMessageBytes} bytes; raise limits.maxMessageBytes";

    private async Task<QueueDeclareOk?> CountAsync()
    {
        QueueDeclareOk? counts = await context.Source.CountAsync(queue.VirtualHost, queue.Name);
        Ready = counts?.MessageCount ?? 0;

        // A quorum queue also counts our own cancelled consumer, while its channel has messages.
        if (_source is null && Ready > 0 && counts!.ConsumerCount > 0 && (queue.IsAutoDelete || queue.HasSingleConsumer))
        {
            _failure = $"the queue {(queue.IsAutoDelete ? "is auto-delete" : "has a single active consumer")}, "
                + "and its consumer is still connected to the source";
        }

        return counts;
    }

    /// <returns>Whether the queue exists at the target, and is no stream.</returns>
    private async Task<bool> ReadTargetAsync()
    {
        string path = $"v1/queues/{Uri.EscapeDataString(queue.Name)}?vhost={Uri.EscapeDataString(targetHost)}";
        if (await context.Target.GetAsync(path, CancellationToken.None) is not { } state || state["settings"] is not { } settings)
        {
            return false;
        }

        if ($"{state["type"]}" == "stream")
        {
            _failure = "the queue at the target is a stream, whose consumers would skip the messages; delete that stream";
            return false;
        }

        // A full queue would drop its oldest messages, or refuse a message and accept a later one.
        long waiting = (long)state["ready"]! + (long)state["delayed"]! + ((long?)state["blocked"] ?? 0);
        _capacity = new Capacity(
            Math.Max(0, ((long?)settings["maxMessages"] ?? long.MaxValue) - waiting),
            ((long?)settings["maxBytes"] ?? long.MaxValue) - (long)state["bytes"]!);
        Deduplicates = (long?)settings["deduplicationWindowMs"] > 0;
        _expiry = (long?)settings["expiresUnusedMs"] is > 0 and long ms ? TimeSpan.FromMilliseconds(ms) : null;
        return true;
    }

    private async Task TryPassAsync(TimeSpan maxTime)
    {
        if (_source is { IsOpen: false })
        {
            _returns += _whyKept is not null || _source.HasWaiting ? 1 : 0;
            if (_returns >= MaxSourceFailures)
            {
                HasGivenUp = true;
                _failure = $"the source has requeued unmoved messages {_returns} times, "
                    + "and more attempts could exceed its delivery limit and drop them"
                    + (_whyKept is null ? "" : $"; {_whyKept}");
                return;
            }

            await CloseAsync();
            _whyKept = null;
        }

        if (await CountAsync() is not { } counts || _failure is not null || (Ready == 0 && _source?.HasWaiting != true))
        {
            return;
        }

        if (!await ReadTargetAsync())
        {
            _failure ??= "the queue does not exist at the target";
            return;
        }

        await using var target =
            new TargetQueue(await context.Target.OpenChannelAsync(targetHost, hasConfirms: true), queue.Name);
        try
        {
            _source ??= new SourceQueue(await context.Source.OpenChannelAsync(queue.VirtualHost), queue.Name);
            await PumpAsync(_source, target, mayHaveExclusiveConsumer: counts.ConsumerCount > 0 && !queue.IsQuorum, maxTime);
            await SettleAsync(_source, target, () => target.InFlight == 0);
            _failure = target.Refusal is { } refusal ? $"the target: {refusal}" : _failure;
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure) && _source is { IsOpen: true })
        {
            // The target has failed. Confirms may have arrived before that.
            await SettleAsync(_source, target, () => true);
            throw;
        }
        finally
        {
            MaybeTwice += _source is { IsOpen: false } ? _source.TakeMaybeTwice(target.InFlight) : target.InFlight;
            UsesExchange |= target.UsesExchange;
            foreach (UnackedMessage message in target.Unconfirmed)
            {
                _source!.PutBack(message with { IsRepeated = true });
            }
        }
    }

    private async Task PumpAsync(SourceQueue source, TargetQueue target, bool mayHaveExclusiveConsumer, TimeSpan maxTime)
    {
        long began = TimeProvider.System.GetTimestamp();
        long wanted = Ready;
        bool hasMore = false;

        // A consumer would delete an auto-delete queue when it ends.
        bool maySubscribe = !queue.IsAutoDelete && !mayHaveExclusiveConsumer && !_hasLargeMessages && _capacity.IsUnlimited;
        for (long taken = 0; target.Refusal is null; taken += hasMore ? 1 : 0)
        {
            bool mayAsk = (taken < wanted || taken == 0) && _capacity.Messages > 0 && !context.Stop.IsCancellationRequested
                && TimeProvider.System.GetElapsedTime(began) < maxTime;

            // A message from basic.get comes first. It shows that the count is still right, and how large the messages are.
            bool isWorthIt = maySubscribe && hasMore && wanted - taken >= MinMessagesToSubscribe && _whyKept is null;
            if (mayAsk && !source.IsSubscribed && !source.HasWaiting && !source.HasOverflowed && (queue.RefusesGet || isWorthIt))
            {
                await source.SubscribeAsync(isCareful: !maySubscribe);
            }

            // A consumer gets more messages only after acknowledgements.
            await SettleAsync(source, target, () => !source.IsSubscribed || source.HasWaiting || target.InFlight == 0);
            bool wasSubscribed = source.IsSubscribed;
            UnackedMessage? message = await source.TakeAsync(mayAsk);
            hasMore = message is not null;
            if (message is null)
            {
                if ((wasSubscribed || target.InFlight > 0) && mayAsk && !queue.RefusesGet)
                {
                    // The next message of a group is blocked until the source has the acknowledgement of the earlier one.
                    await SettleAsync(source, target, () => target.InFlight == 0);
                    continue;
                }

                _failure = _capacity.Messages == 0 && Ready > target.InFlight ? Full() : null;
                return;
            }

            if (!await SendAsync(source, target, message))
            {
                return;
            }
        }
    }

    private static string Full() => "the queue at the target is full; consume there, or raise its limit";

    /// <returns>Whether more messages may follow.</returns>
    private async Task<bool> SendAsync(SourceQueue source, TargetQueue target, UnackedMessage message)
    {
        source.PutBack(message);
        long bytes = message.Body.Length;
        if (_capacity.Messages == 0 || bytes > _capacity.Bytes)
        {
            _failure = Full();
            return false;
        }

        await SettleAsync(source, target, () => target.HasSpaceFor(message));
        if (target.Refusal is not null)
        {
            return false;
        }

        await source.TakeAsync(mayAsk: false);
        if (!message.IsRepeated && WhyToKeep(message) is { } why)
        {
            // The message stays unacknowledged until the end, so that the messages behind it can move.
            _whyKept = why;
            return true;
        }

        _capacity = new Capacity(_capacity.Messages - 1, _capacity.Bytes - bytes);
        await target.SendAsync(message);
        return true;
    }

    /// <summary>Why the target would refuse, drop or change a message; null if it would not.</summary>
    private string? WhyToKeep(UnackedMessage message)
    {
        BasicProperties properties = message.Properties;
        IDictionary<string, object?> headers = properties.Headers ?? new Dictionary<string, object?>();
        string?[] texts =
        [
            message.RoutingKey, properties.ContentType, properties.ContentEncoding, properties.CorrelationId, properties.ReplyTo,
            properties.MessageId, properties.Type, properties.AppId, properties.ClusterId, .. headers.Keys,
        ];
        if (_deduplicationIds.Count >= MaxRememberedIds)
        {
            _deduplicationIds.Clear();
        }

        if (message.Body.Length > context.MaxMessageBytes)
        {
            return TooLarge();
        }

        if (texts.Any(text => text?.Contains('\uFFFD') == true))
        {
            return "a property of a message is not UTF-8, and would change; move such messages with a shovel";
        }

        if (headers.Any(header => header is { Key: "CC" or "BCC", Value: not System.Collections.IList or byte[] }))
        {
            return "a message has a header CC or BCC that is not a list, which AMQP does not allow";
        }

        bool isDuplicate = Deduplicates && headers.TryGetValue("x-deduplication-header", out object? id)
            && !_deduplicationIds.Add(id is byte[] text ? Convert.ToBase64String(text) : $"{id}");
        return isDuplicate
            ? "messages have the same deduplication id, and the target would drop one; "
                + "repeat the command after the deduplication window has passed"
            : null;
    }

    /// <summary>Acknowledges the confirmed messages, and waits for more confirms until a condition holds.</summary>
    private async Task SettleAsync(SourceQueue source, TargetQueue target, Func<bool> isDone)
    {
        long waitingSince = TimeProvider.System.GetTimestamp();
        while (true)
        {
            if (target.TakeConfirmed().ToList() is [_, ..] confirmed)
            {
                (Moved, Ready, _sourceFailures) = (Moved + confirmed.Count, Math.Max(0, Ready - confirmed.Count), 0);
                await source.AcknowledgeAsync(confirmed);
            }

            if (isDone())
            {
                return;
            }

            // A blocked target stores the paused messages later. Giving up would make duplicates of them.
            bool isStopping = context.Stop.IsCancellationRequested;
            if (await target.WaitAsync(TimeSpan.FromSeconds(1)) || (context.Target.Blocked is not null && !isStopping))
            {
                waitingSince = TimeProvider.System.GetTimestamp();
            }
            else if (TimeProvider.System.GetElapsedTime(waitingSince) > (isStopping ? ConfirmTimeoutAfterStop : ConfirmTimeout))
            {
                throw new CommandFailedException(
                    ExitCode.ClusterRefused,
                    $"the target does not confirm the published messages{(context.Target.Blocked is { } why ? $": {why}" : "")}");
            }
        }
    }

    /// <summary>Closes the channel at the source, unless it has messages that must wait.</summary>
    /// <returns>Whether the pass has ended early, and must be repeated.</returns>
    private async Task<bool> ReleaseIfDoneAsync()
    {
        if (_source is null)
        {
            return false;
        }

        await _source.UnsubscribeAsync();
        bool hasOverflowed = _source.HasOverflowed && _failure is null;
        if (hasOverflowed || (!_source.HasWaiting && !_source.IsSubscribed && _whyKept is null))
        {
            await CloseAsync();
            (_hasLargeMessages, _whyKept, _returns) = (_hasLargeMessages || hasOverflowed, null, hasOverflowed ? _returns : 0);
        }

        return hasOverflowed;
    }

    private async Task FailAsync(Exception failure)
    {
        _failure = RemoteBroker.TextOf(failure);
        _sourceFailures += _source is { IsOpen: false } ? 1 : 0;
        bool isRefusal = RemoteBroker.CodeOf(failure) is Constants.AccessRefused or Constants.PreconditionFailed
            || (failure as CommandFailedException)?.ExitCode == ExitCode.AccessRefused;
        HasGivenUp = isRefusal || _sourceFailures >= MaxSourceFailures;
        IsInterrupted = !HasGivenUp;
        try
        {
            await (HasGivenUp ? CloseAsync() : _source?.UnsubscribeAsync() ?? Task.CompletedTask);
        }
        catch (Exception lost) when (RemoteBroker.IsRemote(lost))
        {
            // The next pass finds the channel closed.
        }
    }

    /// <summary>The remaining capacity of the queue at the target.</summary>
    private readonly record struct Capacity(long Messages, long Bytes)
    {
        public bool IsUnlimited => Math.Min(Messages, Bytes) > long.MaxValue / 2;
    }
}
