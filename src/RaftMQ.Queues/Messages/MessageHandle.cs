namespace RaftMQ.Queues.Messages;

/// <summary>
/// Names one message in one queue. Queue ids and positions are never reused, also after a restore. So an old handle never names
/// another message.
/// </summary>
/// <param name="Position">See <see cref="Messages.Position"/>.</param>
public readonly record struct MessageHandle(uint QueueId, ulong Position)
{
    /// <summary>Reads the result of <see cref="ToString"/>; null for any other text.</summary>
    public static MessageHandle? Parse(string text) => text.Split('.') is [var first, var second, var third]
        && uint.TryParse(first, CultureInfo.InvariantCulture, out uint queue)
        && byte.TryParse(second, CultureInfo.InvariantCulture, out byte priority)
        && ulong.TryParse(third, CultureInfo.InvariantCulture, out ulong sequence)
        && new MessageHandle(queue, Messages.Position.Of(priority, sequence)) is var handle && $"{handle}" == text
            ? handle : null;

    /// <summary>The id of the queue, the priority and the sequence number, for example <c>3.0.17</c>.</summary>
    public override string ToString() =>
        $"{QueueId}.{Messages.Position.PriorityOf(Position)}.{Messages.Position.SequenceOf(Position)}";
}

/// <summary>What <see cref="ChangeMessage"/> does. The numbers are part of the log format.</summary>
public enum MessageAction : byte
{
    /// <summary>Removes the message, as a purge does.</summary>
    Delete,

    /// <summary>Makes a parked message ready again, as <see cref="RedriveQueue"/> does, or ends the delay of a retry.</summary>
    Redrive,

    /// <summary>Moves the message to the end of <see cref="ChangeMessage.Target"/>, without its failures and deaths.</summary>
    Move,
}
