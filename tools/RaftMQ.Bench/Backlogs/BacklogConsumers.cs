using System.Buffers.Binary;
using RaftMQ.Amqp.Wire;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Backlogs;

/// <summary>The consumers of the queue that <see cref="BacklogPublisher"/> has filled.</summary>
internal static class BacklogConsumers
{
    private const int Prefetch = 2_000;
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Receives without a prefetch, until no message comes any more. Returns the number of deliveries.</summary>
    public static long Hoard(AmqpConnection[] consumers)
    {
        foreach (AmqpConnection consumer in consumers)
        {
            consumer.Consume(BacklogPublisher.Queue);
        }

        long deliveries = 0;
        DateTime lastDelivery = DateTime.UtcNow;
        while (DateTime.UtcNow - lastDelivery < Silence)
        {
            foreach (AmqpConnection consumer in consumers)
            {
                consumer.TryExchange(TimeSpan.FromMilliseconds(1));
                while (consumer.TryRead(out _, out AmqpMethod method))
                {
                    deliveries += method == AmqpMethod.BasicDeliver ? 1 : 0;
                    lastDelivery = DateTime.UtcNow;
                }
            }
        }

        return deliveries;
    }

    /// <summary>Receives and acknowledges the messages. Throws unless each has the next number.</summary>
    public static void Drain(AmqpConnection consumer, long messages)
    {
        consumer.SetPrefetch(Prefetch);
        consumer.Consume(BacklogPublisher.Queue);
        long received = 0;
        while (received < messages)
        {
            if (!consumer.TryRead(out Frame frame, out _))
            {
                if (!consumer.TryExchange(Patience))
                {
                    throw new BenchFailedException($"only {received:N0} of {messages:N0} messages were delivered");
                }
            }
            else if (frame.Type == FrameType.Body)
            {
                long number = BinaryPrimitives.ReadInt64BigEndian(frame.Payload.Span);
                if (number != received)
                {
                    throw new BenchFailedException($"message {number:N0} has arrived instead of message {received:N0}");
                }

                received++;
                if (received % (Prefetch / 4) == 0 || received == messages)
                {
                    consumer.Acknowledge(received, isMultiple: true);
                }
            }
        }

        consumer.Close();
    }
}
