namespace RaftMQ.Connections.Channels;

/// <summary>
/// Measures how long each consumer of a connection has worked on its oldest unsettled message. A message that waits in the
/// client's buffer is not worked on, so its clock starts when it becomes the oldest one. A steady consumer therefore never times
/// out because of its prefetch, but a hung consumer and a forgotten message do.
/// </summary>
public sealed class ConsumerClocks
{
    /// <summary>For a younger message, the timeout of its queue is not read.</summary>
    private const int MinAgeMs = 1_000;

    /// <summary>The oldest message of each consumer at the last call, and when its clock has started.</summary>
    private Dictionary<(ushort Channel, uint Consumer, uint Queue), (ulong Tag, long SinceMs)> _started = [];

    /// <summary>Returns the oldest message of each consumer, unless it is young. Call this periodically.</summary>
    /// <param name="messages">The messages without a consumer count as those of one consumer for each channel and queue.</param>
    /// <param name="settledMs">
    /// The time of the connection's latest settlement. A message that has become the oldest since the last call did so at that
    /// time or earlier, so a timeout is late by at most one period, and never early.
    /// </param>
    public List<OldestMessage> Read(IEnumerable<(ushort Channel, UnsettledMessage Message)> messages, long settledMs, long nowMs)
    {
        Dictionary<(ushort Channel, uint Consumer, uint Queue), (ulong Tag, long SinceMs)> before = _started;
        _started = [];
        List<OldestMessage> found = [];
        foreach (((ushort, uint, uint) key, (ushort channel, UnsettledMessage oldest)) in messages.AggregateBy(
            KeyOf,
            seed: (Channel: (ushort)0, Message: new UnsettledMessage(ulong.MaxValue, default, 0)),
            (older, each) => each.Message.Tag < older.Message.Tag ? each : older))
        {
            // A channel that was opened again repeats its tags, so the same tag may be another message.
            bool isKnown = before.TryGetValue(key, out (ulong Tag, long SinceMs) known) && known.Tag == oldest.Tag;
            long sinceMs = Math.Max(oldest.SentMs, isKnown ? known.SinceMs : settledMs);
            _started.Add(key, (oldest.Tag, sinceMs));
            if (nowMs - sinceMs >= MinAgeMs)
            {
                found.Add(new OldestMessage(channel, oldest, nowMs - sinceMs));
            }
        }

        return found;
    }

    /// <summary>A consumer's id is unique in its connection, and a transaction of another channel may have its message.</summary>
    private static (ushort Channel, uint Consumer, uint Queue) KeyOf((ushort Channel, UnsettledMessage Message) each) =>
        (each.Message.Consumer == 0 ? each.Channel : (ushort)0, each.Message.Consumer, each.Message.Queue);
}

/// <param name="AgeMs">For how long the message has been the oldest one of its consumer.</param>
public readonly record struct OldestMessage(ushort Channel, UnsettledMessage Message, long AgeMs);
