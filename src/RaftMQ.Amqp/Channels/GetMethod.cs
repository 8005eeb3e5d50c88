using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary><c>basic.get</c>: the client asks for one message.</summary>
internal sealed class GetMethod(AmqpChannel channel, QueueMethods queues)
{
    public async ValueTask HandleAsync(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        reader.Short();
        (QueueName queue, bool needsNoAck) = (queues.Named(reader.ShortBytes()), reader.Octet() != 0);
        OperationResult result = await TakeAsync(queue, needsNoAck ? null : new SessionWatch(channel.Session));
        if (result.Messages.Count == 0)
        {
            channel.Reply(AmqpMethod.BasicGetEmpty, writer => writer.Octet(0));
            return;
        }

        try
        {
            Send(result.Messages[0], result.Reply.Left, needsNoAck);
            MessageSpans.RecordDeliveries(queue, result.Messages, "amqp");
        }
        finally
        {
            channel.Session.Queues.Release(result);
        }
    }

    private async ValueTask<OperationResult> TakeAsync(QueueName queue, SessionWatch? watch)
    {
        ClientSession session = channel.Session;
        while (true)
        {
            try
            {
                var take =
                    new Take(queue, 1, 0) { Consumer = session.NextId(), Session = session.Number, User = session.UserTag };
                return await session.DoAsync(take, $"queue '{queue}'", watch);
            }
            catch (AmqpException refused) when (refused.IsIdInUse)
            {
                // The ids have wrapped. The cluster has a limited number of consumers, so a free id follows.
            }
        }
    }

    private void Send(TakenMessage message, uint left, bool needsNoAck)
    {
        if (channel.Session.IsCutOff)
        {
            throw Refusals.CutOff();
        }

        Origin? origin = message.Delivery.Origin;
        var frames = new FrameWriter();
        frames.BeginMethod(channel.Number, AmqpMethod.BasicGetOk);
        int tagAt = frames.Count;
        frames.LongLong(0);
        frames.Flag(message.Delivery.Message.IsRedelivered);
        frames.ShortBytes((origin is null ? message.Content.Exchange : origin.Exchange.Bytes).Span);
        frames.ShortBytes((origin is null ? message.Content.RoutingKey : origin.RoutingKey.Bytes).Span);
        frames.Long(left);
        frames.EndFrame();
        ReadOnlyMemory<byte> properties =
            PropertyBytes.Delivered(message.Content.Properties, message.Delivery.Origin, message.Delivery.Message.Failures);
        frames.Content(channel.Number, properties.Span, message.Content.Body.Span, channel.Session.MaxFrameBytes);

        // Tags must rise in the order of sending. Otherwise an acknowledgement of all messages up
        // to a tag would remove a message that the client has not seen.
        (uint queue, Receipt receipt) = (message.Delivery.Queue, message.Receipt);
        channel.Session.Outbox.Send(frames.Written, () => frames.SetLongLong(tagAt, NextTag(queue, receipt, needsNoAck)));
        if (needsNoAck)
        {
            channel.Settlements.Add(queue, channel.HasEnded ? SettleOutcome.Release : SettleOutcome.Accept, receipt);
        }
    }

    private ulong NextTag(uint queue, Receipt receipt, bool needsNoAck)
    {
        ulong tag = channel.Unsettled.Add(queue, receipt, isRemembered: !needsNoAck, isGet: true);
        if (channel.HasEnded && !needsNoAck)
        {
            channel.Settlements.Add(queue, SettleOutcome.Release, receipt);
            channel.Settlements.Send();
        }

        return tag;
    }
}
