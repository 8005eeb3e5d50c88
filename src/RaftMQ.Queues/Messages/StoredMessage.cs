namespace RaftMQ.Queues.Messages;

/// <summary>A message in a queue, with its holder.</summary>
/// <param name="Position">The place in the queue; see <see cref="Messages.Position"/>.</param>
/// <param name="Holder">0 if the message is ready; otherwise see <see cref="Messages.Holder"/>.</param>
/// <param name="UntilMs">The log time at which the hold ends, in milliseconds; 0 if the message is ready,
/// <see cref="long.MaxValue"/> if the hold has no deadline.</param>
public readonly record struct StoredMessage(ulong Position, Message Message, ulong Holder, long UntilMs)
{
    /// <summary>The state that users see. Never <see cref="MessageState.Blocking"/>.</summary>
    public MessageState State => Holder switch
    {
        0 or Messages.Holder.Isolated => MessageState.Ready,
        Messages.Holder.Delayed or Messages.Holder.DeadLetter or Messages.Holder.Retried => MessageState.Delayed,
        Messages.Holder.Blocked => MessageState.Blocked,
        Messages.Holder.Parked => MessageState.Parked,
        _ => MessageState.Held,
    };
}
