namespace RaftMQ.Queues.Messages;

/// <summary>
/// The place of a message in its queue: (255 − priority) in the upper 8 bits, the sequence number in the other bits. Lower
/// positions are delivered first. A position never changes.
/// </summary>
public static class Position
{
    public const int MaxPriority = byte.MaxValue;

    private const int SequenceBits = 56;

    /// <summary>The position of a message.</summary>
    /// <param name="priority">0 to 255.</param>
    /// <param name="sequence">The sequence number in the queue, from 1.</param>
    public static ulong Of(int priority, ulong sequence) => ((ulong)(MaxPriority - priority) << SequenceBits) | sequence;

    public static ulong SequenceOf(ulong position) => position & ((1UL << SequenceBits) - 1);

    public static int PriorityOf(ulong position) => MaxPriority - (int)(position >> SequenceBits);
}
