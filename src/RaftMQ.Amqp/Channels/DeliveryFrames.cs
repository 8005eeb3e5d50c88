namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Encodes a message for a consumer, for <c>basic.get</c>, or as a direct reply. The delivery tag is set only when the outbox
/// writes the message, so that the tags rise in the order of sending. Otherwise an acknowledgement of all messages up to a tag
/// would remove a message that the client has not seen.
/// </summary>
/// <param name="ConsumerTag">The encoded tag for <c>basic.deliver</c>; null for <c>basic.get-ok</c>.</param>
/// <param name="Ready">For <c>basic.get-ok</c>: how many messages are still ready.</param>
internal readonly record struct DeliveryFrames(AmqpChannel Channel, ReadOnlyMemory<byte>? ConsumerTag, uint Ready = 0)
{
    /// <summary>Writes the method and the content header.</summary>
    /// <returns>The position at which the caller must set the delivery tag.</returns>
    public int WriteHead(FrameWriter frames, in ReceivedMessage message)
    {
        frames.BeginMethod(Channel.Number, ConsumerTag is null ? AmqpMethod.BasicGetOk : AmqpMethod.BasicDeliver);
        if (ConsumerTag is { } consumerTag)
        {
            frames.ShortBytes(consumerTag.Span);
        }

        int tagAt = frames.Count;
        (Utf8Text exchange, Utf8Text routingKey) = message.Route;
        frames.LongLong(0);
        frames.Flag(message.Delivery.IsRedelivered);
        frames.ShortBytes(exchange.Bytes.Span);
        frames.ShortBytes(routingKey.Bytes.Span);
        if (ConsumerTag is null)
        {
            frames.Long(Ready);
        }

        frames.EndFrame();
        frames.ContentHeader(Channel.Number, message.PropertiesWithHistory.Span, message.Content.Body.Length);
        return tagAt;
    }

    /// <summary>Copies a direct reply into the outbox. It is in no queue, so it could not be loaded again later.</summary>
    public void Send(in ReceivedMessage message, Func<ulong> nextTag)
    {
        var frames = new FrameWriter();
        int tagAt = WriteHead(frames, message);
        ReadOnlySpan<byte> body = message.Content.Body.Span;
        frames.Body(Channel.Number, body, 0, body.Length, Channel.Connection.MaxFrameBytes);
        Channel.Connection.Outbox.Send(frames.Written, () => frames.SetLongLong(tagAt, nextTag()));
    }
}
