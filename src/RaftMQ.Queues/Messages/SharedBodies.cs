namespace RaftMQ.Queues.Messages;

/// <summary>
/// The reference counts of the bodies that were routed to several queues (<see cref="Message.IsShared"/>). The counts are derived
/// from the messages.
/// </summary>
internal sealed class SharedBodies(PageStore<Pair, SharedBodies.Copies> store)
{
    private readonly SortedPages<Pair, Copies> _copies = new(store, seed: 0);

    /// <summary>Whether no other message in a queue has the body of this one.</summary>
    public bool IsLast(in Message message) =>
        _copies.TryGet(new Pair(message.Entry, message.Offset), out Copies copies) && copies.Count == 1;

    /// <summary>Counts a message that enters a queue (1) or leaves it (−1).</summary>
    /// <returns>Whether the message is the first with this body, or was the last.</returns>
    public bool Count(in Message message, int sign)
    {
        var body = new Pair(message.Entry, message.Offset);
        if (!_copies.TryGet(body, out Copies copies))
        {
            Invariant.Require(sign > 0, "a shared body is counted before it is released");
            _copies.Add(body, new Copies(1));
            return true;
        }

        if (copies.Count + sign == 0)
        {
            _copies.Remove(body);
            return true;
        }

        _copies.Replace(body, new Copies(copies.Count + sign));
        return false;
    }

    /// <summary>The number of messages with one body.</summary>
    internal readonly record struct Copies(long Count) : IPageValue
    {
        public uint Bytes => 0;
    }
}
