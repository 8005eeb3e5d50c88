namespace RaftMQ.Amqp10.Links;

/// <summary>
/// A link for messages that no queue holds for the client: direct replies, responses and browsed messages. They wait here for
/// credit, and are sent settled. If the client grants no credit and too many messages pile up, the memory budget evicts the
/// client.
/// </summary>
internal class ContentLink(Amqp10Session session, Attach attach) : OutgoingLink(session, attach)
{
    /// <summary>The memory of a waiting message without content.</summary>
    private const int ReferenceBytes = 384;

    /// <summary>
    /// The messages that wait for credit. If the content is null, the outbox loads the payload when it sends the message.
    /// </summary>
    private readonly LinkedList<(Delivery Delivery, MessageContent? Content)> _waiting = [];

    /// <summary>Whether all messages so far have been written.</summary>
    protected bool IsEmpty => _waiting.Count == 0 && UnsentCount == 0;

    /// <summary>Whether a drain must wait for further messages.</summary>
    protected virtual bool HasMore => false;

    /// <summary>Sends a message as soon as the link has credit. The message must own its memory.</summary>
    public void Add(in ReceivedMessage message)
    {
        if (!HasEnded && !Session.HasStopped)
        {
            Memory.Add(OutgoingTransfer.BytesOf(message.Content));
            _waiting.AddLast((message.Delivery, message.Content));
            SendWaiting();
        }
    }

    public override bool TryAdjustCredit()
    {
        SendWaiting();

        // An unsent message gives its credit back if it has left its queue.
        if ((Credit == 0 && UnsentCount == 0) || (!HasMore && _waiting.Count == 0))
        {
            SendFlow((uint)_waiting.Count, endsDrain: true);
        }

        return true;
    }

    public override void Dispose()
    {
        _waiting.Clear();
        base.Dispose();
    }

    /// <summary>Like <see cref="Add"/>, for a message that its queue still has. Copies it only while memory is ample.</summary>
    protected void AddStored(ReceivedMessage message)
    {
        if (!HasEnded && !Session.HasStopped)
        {
            bool isKept = Memory.TryAdd(OutgoingTransfer.BytesOf(message.Content), isOptional: true);
            Memory.Add(isKept ? 0 : ReferenceBytes);
            _waiting.AddLast((message.Delivery, isKept ? message.Content.Copy() : null));
            SendWaiting();
        }
    }

    protected override ValueTask<uint?> CountAvailableAsync() => new((uint)_waiting.Count);

    protected override void OnCreditChanged(List<OutgoingTransfer>? surplus)
    {
        foreach (OutgoingTransfer transfer in Enumerable.Reverse(surplus ?? []))
        {
            Memory.Add(transfer.PaidContent is null ? ReferenceBytes : 0);
            _waiting.AddFirst((transfer.Delivery, transfer.PaidContent));
        }

        SendWaiting();
    }

    /// <summary>
    /// Passes waiting messages to the session, up to a limit. A flow frame that lowers the credit must visit all unsent
    /// deliveries, so their number must stay small.
    /// </summary>
    private void SendWaiting()
    {
        for (; _waiting.First is { } first && Credit > 0 && UnsentCount < ClientChannel.Window; _waiting.RemoveFirst())
        {
            Memory.Release(first.Value.Content is null ? ReferenceBytes : 0);
            Send(new OutgoingTransfer(this, first.Value.Delivery, first.Value.Content));
        }
    }
}

/// <summary>A link for direct replies (RabbitMQ's volatile queue).</summary>
internal sealed class ReplyLink : ContentLink
{
    private ReplyAddress? _address;

    public ReplyLink(Amqp10Session session, Attach attach)
        : base(session, attach)
    {
        _address = Broker.Consumers.BeginReplies(reply =>
        {
            Add(new ReceivedMessage(default, reply.Copy()));
            Connection.Traffic.OnDelivered();
        });
        RoutingKey = _address.RoutingKey;
    }

    public string RoutingKey { get; }

    public override void DropUnfinished()
    {
        _address?.Dispose();
        _address = null;
        base.DropUnfinished();
    }
}

/// <summary>
/// A link that shows the ready messages of a queue and leaves them there, for a JMS <c>QueueBrowser</c>. It reads one page at a
/// time, and sends nothing more after it has reached the end of the queue.
/// </summary>
internal sealed class BrowserLink(Amqp10Session session, Attach attach, QueueName queue) : ContentLink(session, attach)
{
    private readonly CancellationTokenSource _ended = new();
    private MessageCursor? _next;
    private bool _isReading;
    private bool _isAtEnd;

    protected override bool HasMore => !_isAtEnd;

    public override bool TryAdjustCredit()
    {
        if (!_isReading && !_isAtEnd && IsEmpty && Partial is null && Credit > 0 && !Session.HasStopped)
        {
            _isReading = true;
            _ = InBackgroundAsync(ReadPageAsync);
        }

        return base.TryAdjustCredit();
    }

    public override void DropUnfinished()
    {
        _ended.Cancel();
        base.DropUnfinished();
    }

    private async Task ReadPageAsync()
    {
        _next = await Broker.Consumers.BrowseAsync(queue, _next, AddStored, _ended.Token);
        _isAtEnd = _next is null;
        _isReading = false;
        Session.Adjust(this);
    }
}
