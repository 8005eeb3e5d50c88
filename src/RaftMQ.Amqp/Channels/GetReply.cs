namespace RaftMQ.Amqp.Channels;

/// <summary>The reply to one <c>basic.get</c>. Its message takes the same way through the outbox as that of a consumer.</summary>
internal sealed class GetReply(AmqpChannel channel, QueueName queue, bool needsNoAck, uint ready) : IRecipient
{
    private readonly TaskCompletionSource _written = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public AmqpChannel Channel => channel;

    public QueueName Queue => queue;

    public bool NeedsNoAck => needsNoAck;

    public DeliveryFrames Frames => new(channel, ConsumerTag: null, ready);

    /// <summary>Completes when the reply is written, so that a later method cannot end the channel before that.</summary>
    public async Task SendAsync(IReadOnlyList<ReceivedMessage> messages)
    {
        if (messages is not [var message])
        {
            channel.Reply(AmqpMethod.BasicGetEmpty, writer => writer.Octet(0));
            return;
        }

        channel.Connection.Outbox.Send(new ConsumerMessage(this, message.Delivery), payload: default);
        while (!_written.Task.IsCompleted && await channel.Session.WaitUnreadAsync(_written.Task))
        {
            // The loop condition does the waiting.
        }
    }

    public DeliveryReceipt ReceiptOf(in Delivery delivery) => new(delivery.Queue, ReceivedMessage.ReceiptOf(delivery));

    public ulong NextDeliveryTag(in Delivery delivery) =>
        needsNoAck ? channel.Unsettled.NextTag() : channel.Unsettled.Add(ReceiptOf(delivery), isShared: false);

    public bool Begin(ConsumerMessage message, FrameWriter frames)
    {
        if (channel.HasEnded)
        {
            message.ReturnUnseen();
            return false;
        }

        bool hasBody = message.WriteHead(frames);
        if (!hasBody)
        {
            // The queue was deleted after the receive.
            frames.Bytes(FrameWriter.Method(channel.Number, AmqpMethod.BasicGetEmpty, writer => writer.Octet(0)).Span);
        }

        return hasBody;
    }

    /// <summary>The reader submits the acknowledgement of <c>no-ack</c>, so that it can join the next request.</summary>
    public void OnAllWritten(bool isWritten)
    {
        _written.SetResult();
        if (channel.HasEnded)
        {
            channel.Settlements.Send();
        }
    }
}
