using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftMQ.Node.Telemetry;

namespace RaftMQ.Amqp.Channels;

/// <summary>A message on its way to a client. After it enters the outbox, only the outbox's loop touches its payload.</summary>
internal sealed class ConsumerMessage(IRecipient recipient, in Delivery delivery)
{
    /// <summary>The memory of this object and of its slot in the outbox's queue.</summary>
    private const int OwnBytes = 136;

    /// <summary>
    /// The overhead of a loaded payload (box and array headers), or of an <see cref="Origin"/> without its names.
    /// </summary>
    private const int PartBytes = 192;

    private const int ArrayHeaderBytes = 32;

    /// <summary>
    /// The maximum size of a payload that the replica's thread copies. A larger payload keeps its whole log entry in memory, or
    /// is loaded later.
    /// </summary>
    private const int MaxCopiedBytes = 64 * 1024;

    private readonly Delivery _delivery = delivery;

    /// <summary>The encoded payload, if it came with the delivery.</summary>
    private ReadOnlyMemory<byte> _kept;

    /// <summary>
    /// The payload that was loaded from the log. It is boxed, because most waiting messages have no loaded payload.
    /// </summary>
    private StrongBox<MessageContent>? _loaded;
    private bool _hasLeftQueue;
    private bool _isWritten;

    public IRecipient Recipient => recipient;

    public ref readonly Delivery Delivery => ref _delivery;

    public uint Length => _delivery.Message.Length;

    /// <summary>The memory of the message without its payload.</summary>
    public int ObjectBytes { get; private set; } = OwnBytes;

    public long BytesToLoad => Length + PartBytes;

    public bool HasPayload => !_kept.IsEmpty || _loaded is not null;

    public bool MustLoad => !HasPayload && !_hasLeftQueue && !recipient.Channel.HasEnded;

    private MessageContent Content => _loaded?.Value ?? MessageContent.Of(_kept);

    private DeliveryReceipt Receipt => recipient.ReceiptOf(_delivery);

    /// <summary>The memory that <see cref="Keep"/> uses.</summary>
    public static int BytesToKeep(ReadOnlyMemory<byte> payload) =>
        ArrayHeaderBytes + (IsCopied(payload) ? payload.Length : ArrayBytesOf(payload));

    /// <summary>Keeps the payload. A small payload is copied, so that it does not keep its whole log entry in memory.</summary>
    public void Keep(ReadOnlyMemory<byte> payload) => _kept = IsCopied(payload) ? payload.ToArray() : payload;

    /// <summary>Releases the payload. The outbox loads it from the log again if needed.</summary>
    /// <returns>The bytes that <see cref="Keep"/> had used.</returns>
    public int DropPayload()
    {
        int bytes = _kept.IsEmpty ? 0 : ArrayHeaderBytes + ArrayBytesOf(_kept);
        (_kept, _loaded) = (default, null);
        return bytes;
    }

    /// <param name="loaded">Null if the message has left its queue. The message is not sent then.</param>
    public void SetPayload(MessageContent? loaded)
    {
        _hasLeftQueue = loaded is null;
        if (loaded is { } own)
        {
            _loaded = new(IsMostOf(Length, ArrayBytesOf(own.Body)) ? own : own.Copy());
        }
    }

    /// <summary>
    /// Adds the memory of the message's <see cref="Origin"/> to <see cref="ObjectBytes"/>. This object keeps the origin in memory
    /// even after the queue is deleted.
    /// </summary>
    public void CountOrigin()
    {
        Origin origin = _delivery.Origin!;
        ObjectBytes += PartBytes + origin.Exchange.Bytes.Length + origin.RoutingKey.Bytes.Length;
        for (int i = 0; i < origin.Deaths.Count; i++)
        {
            Death death = origin.Deaths[i];
            int names = death.Queue.Bytes.Length + death.Exchange.Bytes.Length + death.RoutingKey.Bytes.Length;
            ObjectBytes += (PartBytes / 2) + names;
        }
    }

    /// <inheritdoc cref="IRecipient.Begin"/>
    public bool Begin(FrameWriter frames) => recipient.Begin(this, frames);

    /// <summary>Returns the message to its place in the queue, as if it had never been delivered.</summary>
    public void ReturnUnseen()
    {
        recipient.Channel.Settlements.Add(Receipt, SettleOutcome.Unseen);
        recipient.Channel.Settlements.Send();
    }

    /// <summary>Writes the method and the header, unless the message has left the queue.</summary>
    /// <returns>Whether the body must follow.</returns>
    public bool WriteHead(FrameWriter frames)
    {
        if (!HasPayload)
        {
            if (_delivery.IsOfStream)
            {
                // The retention of the stream was faster. Only this node knows that the message occupies the prefetch.
                recipient.Channel.Settlements.Add(Receipt, SettleOutcome.Discard);
            }

            return false;
        }

        MessageContent content = Content;
        int tagAt = recipient.Frames.WriteHead(frames, new(_delivery, content));
        frames.SetLongLong(tagAt, recipient.NextDeliveryTag(_delivery));
        recipient.Channel.Connection.Traffic.OnDelivered();
        MessageSpans.RecordDelivery(recipient.Queue, content, "amqp");
        return true;
    }

    /// <summary>Writes at most <paramref name="maxBytes"/> of the body, and advances <paramref name="offset"/>.</summary>
    /// <returns>Whether the message is complete.</returns>
    public bool WriteBody(FrameWriter frames, ref int offset, int maxBytes)
    {
        ReadOnlySpan<byte> body = Content.Body.Span;
        int end = offset + Math.Min(body.Length - offset, maxBytes);
        frames.Body(recipient.Channel.Number, body, offset, end, recipient.Channel.Connection.MaxFrameBytes);
        offset = end;
        return _isWritten = end == body.Length;
    }

    /// <summary>Called when the socket has accepted the message.</summary>
    public void OnWritten()
    {
        if (recipient.NeedsNoAck && _isWritten)
        {
            recipient.Channel.Settlements.Add(Receipt, SettleOutcome.Accept);
        }
    }

    /// <summary>Called when the socket has accepted all messages that were written together with this message.</summary>
    public void OnAllWritten() => recipient.OnAllWritten(_isWritten);

    private static bool IsCopied(ReadOnlyMemory<byte> payload) =>
        payload.Length <= MaxCopiedBytes && !IsMostOf(payload.Length, ArrayBytesOf(payload));

    private static bool IsMostOf(long bytes, int arrayBytes) => arrayBytes <= bytes + (bytes / 8);

    /// <summary>The length of the array that a slice keeps in memory, usually a whole log entry.</summary>
    private static int ArrayBytesOf(ReadOnlyMemory<byte> slice) =>
        MemoryMarshal.TryGetArray(slice, out ArraySegment<byte> part) ? part.Array!.Length : slice.Length;
}

/// <summary>Who gets a <see cref="ConsumerMessage"/>: a consumer, or one <c>basic.get</c>.</summary>
internal interface IRecipient
{
    AmqpChannel Channel { get; }

    QueueName Queue { get; }

    bool NeedsNoAck { get; }

    DeliveryFrames Frames { get; }

    DeliveryReceipt ReceiptOf(in Delivery delivery);

    /// <summary>Gives a message the next delivery tag of the channel.</summary>
    ulong NextDeliveryTag(in Delivery delivery);

    /// <summary>Writes the method and the header. If the channel has ended, returns the message to its queue instead.</summary>
    /// <returns>Whether the body must follow.</returns>
    bool Begin(ConsumerMessage message, FrameWriter frames);

    /// <inheritdoc cref="ConsumerMessage.OnAllWritten"/>
    void OnAllWritten(bool isWritten);
}
