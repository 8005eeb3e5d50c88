namespace RaftMQ.Queues;

/// <summary>A message in a queue, with its holder.</summary>
/// <param name="Position">The place in the queue; see <see cref="Queues.Position"/>.</param>
/// <param name="Holder">0 if the message is ready; otherwise see <see cref="Queues.Holder"/>.</param>
/// <param name="UntilMs">The log time at which the hold ends, in milliseconds; 0 if the message is ready,
/// <see cref="long.MaxValue"/> if the hold has no deadline.</param>
public readonly record struct StoredMessage(ulong Position, Message Message, ulong Holder, long UntilMs)
{
    /// <summary>The state that users see. Never <see cref="MessageState.Blocking"/>.</summary>
    public MessageState State => Holder switch
    {
        0 or Queues.Holder.Isolated => MessageState.Ready,
        Queues.Holder.Delayed or Queues.Holder.DeadLetter or Queues.Holder.Retried => MessageState.Delayed,
        Queues.Holder.Blocked => MessageState.Blocked,
        Queues.Holder.Parked => MessageState.Parked,
        _ => MessageState.Held,
    };
}
