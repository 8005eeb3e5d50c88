using System.Buffers.Binary;
using RaftMQ.Amqp.Wire;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Flows;
using RaftMQ.Bench.Mqtt;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Bench.Backlogs;

internal enum BacklogKind
{
    /// <summary>Published to the queue by its name.</summary>
    Named,

    /// <summary>Through a topic exchange, with eight routing keys.</summary>
    Routed,

    /// <summary>As <see cref="Routed"/>, but each message lies between other messages in the log.</summary>
    Slow,

    /// <summary>Through a topic exchange, with a routing key for each of 100,000 devices.</summary>
    Devices,

    /// <summary>Through a topic exchange, with a random UUID in each routing key.</summary>
    Ids,

    /// <summary>As <see cref="Routed"/>, with eleven random priorities.</summary>
    Priorities,

    /// <summary>As <see cref="Routed"/>, into two queues.</summary>
    FanOut,

    /// <summary>As <see cref="Routed"/>, into a queue where they expire at once.</summary>
    DeadLetters,

    /// <summary>As <see cref="DeadLetters"/>, but with a routing key as in <see cref="Ids"/>.</summary>
    DeadIds,

    /// <summary>As <see cref="Routed"/>, into a stream.</summary>
    Stream,

    /// <summary>To 5,000 offline MQTT sessions in turn.</summary>
    Sessions,
}

/// <summary>Publishes messages of 100 bytes, which begin with their number.</summary>
internal sealed class BacklogPublisher(RaftMqCluster cluster, BacklogKind kind)
{
    public const string Queue = "forgotten";

    private const string Exchange = "amq.topic";
    private const int BodyBytes = 100;
    private const int Window = 4_000;
    private const int SessionCount = 5_000;
    private const int MaxPriority = 10;

    /// <summary>The broker counts as full if it confirms nothing for this time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly FrameWriter _frames = new();
    private readonly Random _random = new(1);
    private readonly byte[] _body = new byte[BodyBytes];

    /// <summary>Larger than the gap across which the broker merges the ranges of live bodies.</summary>
    private readonly byte[] _otherBody = new byte[300];

    /// <summary>Properties that have only the delivery mode "persistent".</summary>
    public static ReadOnlySpan<byte> Persistent => [0x10, 0, 2];

    private int PublishesPerMessage => kind == BacklogKind.Slow ? 2 : 1;

    /// <returns>The number of confirmed messages.</returns>
    public long Fill(long messages)
    {
        using var connection = new AmqpConnection(cluster.AddressOf(0));
        Declare(connection);
        connection.Call(AmqpConnection.Channel, AmqpMethod.ConfirmSelect, AmqpMethod.ConfirmSelectOk, all => all.Octet(0));
        long sent = 0;
        long confirmed = 0;
        while (confirmed < messages)
        {
            for (; sent < Math.Min(messages, confirmed + Window); sent++)
            {
                connection.Append(FramesOf(sent));
            }

            if (!connection.TryExchange(Patience))
            {
                break;
            }

            while (connection.TryRead(out Frame frame, out AmqpMethod method))
            {
                confirmed = method == AmqpMethod.BasicAck
                    ? (long)AmqpConnection.ArgumentsOf(frame).LongLong() / PublishesPerMessage
                    : throw new BenchFailedException($"the broker has sent {method} instead of a confirm");
            }
        }

        return confirmed;
    }

    private static void Bind(AmqpConnection connection, string queue) =>
        connection.Call(AmqpConnection.Channel, AmqpMethod.QueueBind, AmqpMethod.QueueBindOk, frame =>
        {
            frame.Short(0);
            frame.ShortText(queue);
            frame.ShortText(Exchange);
            frame.ShortText("order.#");
            frame.Octet(0);
            frame.LongBytes([]);
        });

    private void Declare(AmqpConnection connection)
    {
        if (kind == BacklogKind.Sessions)
        {
            Devices.CreateSessions(cluster, SessionCount);
            return;
        }

        string type = kind == BacklogKind.Stream ? "stream" : "classic";
        connection.Declare(Queue, kind == BacklogKind.Priorities
            ? FieldTable.Of([new("x-max-priority", (long)MaxPriority)])
            : FieldTable.Of([new("x-queue-type", type)]));
        connection.Declare("other", FieldTable.Of([new("x-max-length", 1L)]));
        connection.Declare("expiring", FieldTable.Of(
            [new("x-message-ttl", 0L), new("x-dead-letter-exchange", ""), new("x-dead-letter-routing-key", Queue)]));
        Bind(connection, kind is BacklogKind.DeadLetters or BacklogKind.DeadIds ? "expiring" : Queue);
        if (kind == BacklogKind.FanOut)
        {
            connection.Declare("copies");
            Bind(connection, "copies");
        }
    }

    private ReadOnlySpan<byte> FramesOf(long number)
    {
        _frames.Clear();
        BinaryPrimitives.WriteInt64BigEndian(_body, number);
        string routingKey = kind switch
        {
            BacklogKind.Named => Queue,
            BacklogKind.Devices => $"order.device{_random.Next(100_000)}",
            BacklogKind.Ids or BacklogKind.DeadIds => $"order.{Guid.NewGuid()}",
            BacklogKind.Sessions => $"commands.{number % SessionCount}",
            _ => $"order.step{_random.Next(8)}",
        };
        Write(kind == BacklogKind.Named ? "" : Exchange, routingKey, _body);
        if (kind == BacklogKind.Slow)
        {
            Write("", "other", _otherBody);
        }

        return _frames.Written.Span;
    }

    private void Write(string exchange, string routingKey, byte[] body)
    {
        _frames.BeginMethod(AmqpConnection.Channel, AmqpMethod.BasicPublish);
        _frames.Short(0);
        _frames.ShortText(exchange);
        _frames.ShortText(routingKey);
        _frames.Octet(0);
        _frames.EndFrame();

        ReadOnlySpan<byte> properties =
            kind == BacklogKind.Priorities ? [0x18, 0, 2, (byte)_random.Next(MaxPriority + 1)] : Persistent;
        _frames.Content(AmqpConnection.Channel, properties, body, BrokerConnection.MaxFrameBytes);
    }
}
