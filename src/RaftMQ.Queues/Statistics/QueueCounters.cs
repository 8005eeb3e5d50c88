namespace RaftMQ.Queues.Statistics;

/// <summary>Why a message has left its queue. The order is part of the snapshot format.</summary>
/// <remarks>A dead letter that is dropped counts under the cause of its death: expired, over the limit, or rejected.</remarks>
public enum Departure
{
    /// <summary>A consumer has acknowledged the message, or has received it without acknowledgements.</summary>
    Accepted,

    /// <summary>The message has reached the dead-letter target.</summary>
    DeadLettered,

    /// <summary>An operator or a shared subscription has moved the message, or a delayed exchange has routed it.</summary>
    Moved,

    Expired,

    /// <summary>The queue had too many waiting messages, or too many parked ones.</summary>
    OverLimit,

    Rejected,

    Purged,

    /// <summary>The message was deleted alone, or with its queue.</summary>
    Deleted,

    /// <summary>A stream has removed the message, because of its age or the size of the stream.</summary>
    Retention,

    /// <summary>
    /// The message had no route when it was due in a delayed exchange, or no subscription of an MQTT client wanted it any more.
    /// </summary>
    Unroutable,

    /// <summary>All queues knew the deduplication id of the message when it was due in a delayed exchange.</summary>
    Duplicate,
}

/// <summary>
/// The books of a queue: how many messages have entered it, and how many have left it for each reason. At any time,
/// <see cref="Published"/> = <see cref="Departed"/> + the messages that are in the queue.
/// </summary>
public record struct QueueCounters
{
    private Departures _departures;

    public long Published { get; internal set; }

    public readonly long Accepted => this[Departure.Accepted];

    /// <summary>The messages that a queue has dropped by itself: expired, over the limit, or rejected.</summary>
    public readonly long Dropped => this[Departure.Expired] + this[Departure.OverLimit] + this[Departure.Rejected];

    /// <summary>The sum over all reasons.</summary>
    public readonly long Departed
    {
        get
        {
            long sum = 0;
            foreach (long count in _departures)
            {
                sum += count;
            }

            return sum;
        }
    }

    public long this[Departure why]
    {
        readonly get => _departures[(int)why];
        internal set => _departures[(int)why] = value;
    }

    public override readonly string ToString() => $"{Published} published, {string.Join(" + ", _departures[..].ToArray())} left";

    internal readonly QueueCounters Plus(in QueueCounters other)
    {
        QueueCounters sum = this with { Published = Published + other.Published };
        for (int i = 0; i < Departures.Length; i++)
        {
            sum._departures[i] += other._departures[i];
        }

        return sum;
    }

    internal readonly void Write(PayloadWriter writer)
    {
        writer.Number(Published);
        foreach (long count in _departures)
        {
            writer.Number(count);
        }
    }

    internal static QueueCounters Read(ref PayloadReader reader)
    {
        var counters = new QueueCounters { Published = reader.Number(long.MaxValue) };
        for (int i = 0; i < Departures.Length; i++)
        {
            counters._departures[i] = reader.Number(long.MaxValue);
        }

        return counters;
    }

    [InlineArray(Length)]
    private struct Departures : IEquatable<Departures>
    {
        public const int Length = (int)Departure.Duplicate + 1;

        private long _first;

        public readonly bool Equals(Departures other) => this[..].SequenceEqual(other);

        public override readonly bool Equals(object? obj) => obj is Departures other && Equals(other);

        public override readonly int GetHashCode() => this[0].GetHashCode();
    }
}
