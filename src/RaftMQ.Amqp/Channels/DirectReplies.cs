using System.Security.Cryptography;
using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Replies without a queue (RabbitMQ's direct reply-to): the client consumes from a pseudo-queue,
/// and its questions carry the routing key that leads back to this channel.
/// </summary>
internal sealed class DirectReplies(AmqpChannel channel)
{
    /// <summary>The name of the pseudo-queue.</summary>
    public const string QueueName = "amq.rabbitmq.reply-to";

    private const int RandomBytes = 12;

    /// <summary>Replies have no credit, so this limits them if the client does not read.</summary>
    private const int MaxWaitingBytes = 2 * MessageContent.MaxBodyBytes;

    private Utf8Text _name;
    private string? _key;
    private string _tag = "";

    /// <summary>Whether the client consumes replies.</summary>
    public bool IsOn => _key is not null;

    /// <summary>Whether a client of any node waits for the replies with this routing key.</summary>
    public static async Task<bool> IsAwaitedAsync(ClientSession session, string key) =>
        key == QueueName || session.Counts.OnThisNode(CountOf(session, key)).OfUser > 0
        || (await session.Counts.AskOtherNodes(CountOf(session, key))).OfUser > 0;

    /// <summary>Whether a consumer has this tag.</summary>
    public bool Has(string tag) => IsOn && tag == _tag;

    /// <summary>The client wants its replies.</summary>
    /// <param name="tag">The tag of its consumer.</param>
    public void Begin(string tag)
    {
        _tag = tag;
        _name = Utf8Text.Of(Convert.ToHexString(RandomNumberGenerator.GetBytes(RandomBytes)));
        _key = channel.Session.Queues.BeginReplies(_name, Receive);
        channel.Session.Counts.Add(CountOf(channel.Session, _key), 1);
    }

    public void End()
    {
        if (IsOn)
        {
            channel.Session.Queues.EndReplies(_name);
            channel.Session.Counts.Add(CountOf(channel.Session, _key!), -1);
            _key = null;
        }
    }

    /// <summary>
    /// The properties of a published message. If it asks for a direct reply, it gets the routing
    /// key.
    /// </summary>
    /// <exception cref="AmqpException">The client does not consume replies.</exception>
    public ReadOnlyMemory<byte> Address(ReadOnlyMemory<byte> properties, int flags)
    {
        if ((flags & PropertyBytes.ReplyTo) == 0
            || !MessageProperties.TryRead(properties, out MessageProperties published)
            || published.ReplyTo != QueueName)
        {
            return properties;
        }

        return _key is null
            ? throw new AmqpException(ReplyCode.PreconditionFailed, "fast reply consumer does not exist")
            : PropertyBytes.With(properties, PropertyBytes.ReplyTo, FrameWriter.Encode(_key).Span);
    }

    /// <summary>The nodes count the key like a user, so that they can ask each other for it.</summary>
    private static ClientKey CountOf(ClientSession session, string key) => new(Resource.None, session.VirtualHost.Number, key);

    private void Receive(MessageContent reply)
    {
        if (channel.Session.Outbox.ReplyBytes > MaxWaitingBytes)
        {
            channel.Session.Close(new AmqpException(
                ReplyCode.ResourceError, $"more than {MaxWaitingBytes} bytes of replies wait; read faster, or use a queue"));
        }

        if (channel.HasEnded)
        {
            return;
        }

        var frames = new FrameWriter();
        frames.BeginMethod(channel.Number, AmqpMethod.BasicDeliver);
        frames.ShortText(_tag);
        frames.LongLong(channel.Unsettled.Add(0, default, isRemembered: false));
        frames.Flag(false);
        frames.ShortBytes(default);
        frames.ShortBytes(reply.RoutingKey.Span);
        frames.EndFrame();
        frames.Content(channel.Number, reply.Properties.Span, reply.Body.Span, channel.Session.MaxFrameBytes);
        channel.Session.Outbox.Send(frames.Written);
    }
}
