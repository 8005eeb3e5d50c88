namespace RaftMQ.Amqp.Channels;

/// <summary>Executes <c>channel.open</c> and <c>channel.close</c>, and passes all other frames to their channels.</summary>
internal sealed class AmqpDispatcher(AmqpConnection connection, AmqpHandler handler)
    : ChannelDispatcher<AmqpChannel>(connection, handler)
{
    private readonly AmqpConnection _connection = connection;

    protected override FrameKind KindOf(in ChannelFrame frame)
    {
        if ((FrameType)frame.Type != FrameType.Method)
        {
            return FrameKind.Publish;
        }

        return ArgumentReader.MethodOf(FrameOf(frame)) switch
        {
            AmqpMethod.BasicPublish => FrameKind.Publish,
            AmqpMethod.BasicAck or AmqpMethod.BasicNack or AmqpMethod.BasicReject => FrameKind.Settlement,
            AmqpMethod.TxCommit => FrameKind.Commit,
            _ => FrameKind.Method,
        };
    }

    protected override ValueTask HandleAsync(AmqpChannel channel, in ChannelFrame frame)
    {
        Frame own = FrameOf(frame);
        AmqpMethod method = ArgumentReader.MethodOf(own);
        return method is AmqpMethod.ChannelClose or AmqpMethod.ChannelCloseOk ? EndAsync(channel, method)
            : channel.HandleAsync(own);
    }

    protected override async ValueTask OpenAsync(ChannelFrame frame)
    {
        ushort number = frame.Channel;
        AmqpMethod method = ArgumentReader.MethodOf(FrameOf(frame));
        if (method == AmqpMethod.ChannelCloseOk)
        {
            // Both sides have closed the channel at the same time.
            return;
        }

        if (method != AmqpMethod.ChannelOpen)
        {
            throw new AmqpException(ReplyCode.ChannelError, $"expected 'channel.open'; channel {number} is not open")
            {
                Method = method,
            };
        }

        if (await TryOpenAsync(_connection.Options.MaxChannels, () => new AmqpChannel(number, _connection)) is { } refusal)
        {
            throw new AmqpException(ReplyCode.NotAllowed, refusal.Text) { Method = refusal.IsOfQuota ? method : AmqpMethod.None };
        }

        _connection.Outbox.Send(FrameWriter.Method(number, AmqpMethod.ChannelOpenOk, writer => writer.Long(0)));
    }

    protected override bool IsProtocolError(Exception error) => error is AmqpException;

    private static Frame FrameOf(in ChannelFrame frame) => new((FrameType)frame.Type, frame.Channel, frame.Payload);

    private async ValueTask EndAsync(AmqpChannel channel, AmqpMethod method)
    {
        await channel.EndForClientAsync();

        // Update the counts before channel.close-ok, so that a client at its limit can open a channel again at once.
        Remove(channel);
        if (method == AmqpMethod.ChannelClose && !channel.HasOpenOutcomes)
        {
            channel.Reply(AmqpMethod.ChannelCloseOk);
        }
    }
}
