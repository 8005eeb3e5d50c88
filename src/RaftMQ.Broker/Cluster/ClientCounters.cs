namespace RaftMQ.Broker.Cluster;

public enum ClientEvent
{
    /// <summary>A message has arrived on a channel with confirms.</summary>
    PublishWithConfirm,

    /// <summary>A message got its ack or nack.</summary>
    Confirm,

    /// <summary>A <c>basic.get</c> has found no message.</summary>
    EmptyGet,

    /// <summary>A queue was declared, whether it was new or not.</summary>
    QueueDeclaration,
}

/// <summary>Counts what the AMQP clients of this node do, as far as the queues do not see it. Thread-safe.</summary>
public sealed class ClientCounters
{
    private static readonly long[] Bounds = [100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 50_000_000, 100_000_000];

    private readonly long[] _events = new long[Enum.GetValues<ClientEvent>().Length];
    private readonly long[] _messagesBySize = new long[Bounds.Length];
    private long _bodyBytes;

    /// <summary>The total size of the bodies of all published messages.</summary>
    internal long BodyBytes => Volatile.Read(ref _bodyBytes);

    internal long this[ClientEvent kind] => Volatile.Read(ref _events[(int)kind]);

    public void Add(ClientEvent kind, long count = 1) => Interlocked.Add(ref _events[(int)kind], count);

    public void OnPublished(long bodyBytes)
    {
        int bucket = 0;
        while (bucket < Bounds.Length - 1 && bodyBytes > Bounds[bucket])
        {
            bucket++;
        }

        Interlocked.Increment(ref _messagesBySize[bucket]);
        Interlocked.Add(ref _bodyBytes, bodyBytes);
    }

    /// <summary>For each of RabbitMQ's size classes, the published messages that were at most so large. None is larger.</summary>
    internal IEnumerable<(long MaxBytes, long Messages)> Sizes()
    {
        long messages = 0;
        for (int bucket = 0; bucket < Bounds.Length; bucket++)
        {
            messages += Volatile.Read(ref _messagesBySize[bucket]);
            yield return (Bounds[bucket], messages);
        }
    }
}
