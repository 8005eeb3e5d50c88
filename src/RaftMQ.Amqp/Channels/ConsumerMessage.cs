using System.Runtime.InteropServices;
using RaftMQ.Amqp.Wire;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;

namespace RaftMQ.Amqp.Channels;

/// <summary>A message on its way to a consumer.</summary>
/// <param name="consumer">The consumer.</param>
/// <param name="delivery">The message.</param>
/// <param name="content">Its content as it is in the log; empty if it has left memory.</param>
internal sealed class ConsumerMessage(AmqpConsumer consumer, in Delivery delivery, ReadOnlyMemory<byte> content)
{
    private readonly Delivery _delivery = delivery;
    private MessageContent? _content = content.IsEmpty ? null : MessageContent.Of(content);
    private bool _isWritten;

    public AmqpConsumer Consumer => consumer;

    public ref readonly Delivery Delivery => ref _delivery;

    public uint Bytes => _delivery.Message.Length;

    public bool HasContent => _content is not null;

    /// <summary>The array that the content keeps in memory, usually a whole log entry.</summary>
    public byte[]? Entry =>
        _content is { } own && MemoryMarshal.TryGetArray(own.Body, out ArraySegment<byte> body) ? body.Array : null;

    /// <summary>Keeps only the content in memory, without the rest of its log entry.</summary>
    public void CopyContent()
    {
        if (_content is { } own)
        {
            _content = new MessageContent(own.Exchange.ToArray(), own.RoutingKey.ToArray(), own.Body.ToArray())
            {
                Properties = own.Properties.ToArray(),
            };
        }
    }

    /// <summary>Releases the memory. The content is read from disk when its turn comes.</summary>
    public void DropContent() => _content = null;

    /// <summary>The content was read from disk. Without this call the message is not
    /// sent.</summary>
    public void SetContent(in MessageContent loaded) => _content = loaded;

    private Receipt Receipt => new(_delivery.Position, _delivery.Message.HandOuts);

    /// <summary>
    /// Writes the frames, unless the message has left the queue. If the channel has ended, the
    /// message returns to its place.
    /// </summary>
    public void Write(FrameWriter frames)
    {
        if (consumer.HasEnded)
        {
            _ = consumer.StopDeliveriesAsync();
            consumer.Channel.Settlements.Add(_delivery.Queue, SettleOutcome.Unseen, Receipt);
        }
        else if (consumer is { Channel.Prefetch: { } prefetch, NeedsNoAck: false })
        {
            prefetch.Write(this, frames);
        }
        else
        {
            WriteFrames(frames);
        }
    }

    /// <summary>Returns the message to its place, as if it had never left it.</summary>
    public void ReturnUnseen()
    {
        consumer.Channel.Settlements.Add(_delivery.Queue, SettleOutcome.Unseen, Receipt);
        consumer.Channel.Settlements.Send();
    }

    /// <summary>Writes the frames, unless the message has left the queue.</summary>
    public void WriteFrames(FrameWriter frames)
    {
        if (_content is not { } content)
        {
            return;
        }

        _isWritten = true;
        Origin? origin = _delivery.Origin;
        frames.BeginMethod(consumer.Channel.Number, AmqpMethod.BasicDeliver);
        frames.ShortBytes(consumer.EncodedTag.Span);
        frames.LongLong(consumer.NextDeliveryTag(_delivery));
        frames.Flag(_delivery.Message.IsRedelivered);
        frames.ShortBytes((origin is null ? content.Exchange : origin.Exchange.Bytes).Span);
        frames.ShortBytes((origin is null ? content.RoutingKey : origin.RoutingKey.Bytes).Span);
        frames.EndFrame();
        ReadOnlyMemory<byte> properties = DeliveryHeaders.AddTo(content.Properties, _delivery);
        frames.Content(consumer.Channel.Number, properties.Span, content.Body.Span, consumer.Channel.Session.MaxFrameBytes);
        MessageSpans.RecordDelivery(consumer.Queue, content, "amqp");
    }

    /// <summary>The socket has taken it.</summary>
    public void OnWritten()
    {
        if (consumer.NeedsNoAck && _isWritten)
        {
            consumer.Channel.Settlements.Add(_delivery.Queue, SettleOutcome.Accept, Receipt);
        }
    }

    /// <summary>The socket has taken all messages that were written with it.</summary>
    public void OnAllWritten()
    {
        if (consumer.NeedsNoAck || !_isWritten)
        {
            consumer.Channel.Settlements.Send();
        }
    }
}
