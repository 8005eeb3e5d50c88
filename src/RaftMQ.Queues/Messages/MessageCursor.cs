namespace RaftMQ.Queues.Messages;

/// <summary>
/// The place after one message in the list of a state. A list is sorted by section and position, and the cursor is such a sort
/// key, not a count. So the cursor stays right when messages come and go, also when its own message has left.
/// </summary>
/// <param name="Section">The holder of the message. In a delay queue, see <see cref="FirstDeadline"/>.</param>
public sealed record MessageCursor(MessageState State, ulong Section, MessageHandle Last)
{
    /// <summary>
    /// A delay queue lists its overdue messages by holder, and then the others by deadline. The section of those is their
    /// deadline plus this number.
    /// </summary>
    internal const ulong FirstDeadline = Holder.Retried + 1;

    public static MessageCursor After(QueueInfo queue, MessageState state, in StoredMessage last)
    {
        bool isByDeadline = queue.Name.IsOfExchange && last.Holder is not (Holder.Parked or Holder.DeadLetter);
        return new(state, isByDeadline ? FirstDeadline + (ulong)last.UntilMs : last.Holder, new(queue.Id, last.Position));
    }

    /// <summary>Reads the result of <see cref="ToString"/>; null for any other text.</summary>
    public static MessageCursor? Parse(string text) => text.Split('-') is [var first, var second, var third]
        && Enum.TryParse(first, ignoreCase: true, out MessageState state) && state != MessageState.Blocking
        && ulong.TryParse(second, CultureInfo.InvariantCulture, out ulong section)
        && MessageHandle.Parse(third) is { Position: < ulong.MaxValue } last
        && new MessageCursor(state, section, last) is var cursor && $"{cursor}" == text ? cursor : null;

    /// <summary>For example <c>ready-0-3.0.17</c>.</summary>
    public override string ToString() => $"{State.ToString().ToLowerInvariant()}-{Section}-{Last}";
}
