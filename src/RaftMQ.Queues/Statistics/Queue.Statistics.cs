namespace RaftMQ.Queues.State;

// What a queue counts.
internal sealed partial class Queue
{
    /// <summary>Adds to the delivery counters of the queue and of its virtual host.</summary>
    public void Count(in DeliveryCounters more)
    {
        Deliveries = Deliveries.Plus(more);
        Host.Counters.Deliveries = Host.Counters.Deliveries.Plus(more);
    }

    /// <summary>Counts a message that leaves, in the books of the queue and in the counters of its virtual host.</summary>
    public void Count(Departure why)
    {
        _counters[why]++;
        Host.Counters.Accepted += why == Departure.Accepted ? 1 : 0;
        Host.Counters.Dropped += why is Departure.Expired or Departure.OverLimit or Departure.Rejected ? 1 : 0;
    }

    public QueueStatistics ToStatistics(ulong countedSince) => new(id, Host.Id, countedSince)
    {
        Messages = new(Backlog.Messages, Messages.Held, Messages.Parked)
        {
            Blocked = Messages.Blocked,
            InStreams = IsStream ? Messages.Ready : 0,
            Delayed = Messages.Delayed + Messages.DeadLetters + Messages.Retried,
            DeadLetters = Messages.DeadLetters + Messages.Retried,
        },
        BodyBytes = new(Backlog.BodyBytes, Messages.HeldBodyBytes, Messages.BodyBytesOf(Holder.Parked))
        {
            DeadLetters = Messages.BodyBytesOf(Holder.DeadLetter) + Messages.BodyBytesOf(Holder.Retried),
        },
        Enqueued = Counters.Published,
        Accepted = Counters.Accepted,
        Dropped = Counters.Dropped,
        Deliveries = Deliveries,
        MemoryBytes = QueueTable.MemoryBytesOf(name, Layers, Role) + Messages.MemoryBytes
            + (Consumers.Count * Footprint.Consumer),
        UsedAtMs = UsedAtMs,
        IsAtLimit = IsAtLimit,
        Refused = Refused,
        HasIgnoredOptions = HasIgnoredOptions,
        HasIgnoredGroups = HasIgnoredGroups,
        HasFreeConsumer = Consumers.Count > 0 && Consumers.Next(this, idle: false) != 0,
    };
}
