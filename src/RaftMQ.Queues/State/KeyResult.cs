using RaftMQ.Queues.Results;

namespace RaftMQ.Queues.State;

/// <summary>
/// The result of a request in 12 bytes. The id of a message has 48 bits for the entry: a million
/// entries a second fill them in nine years.
/// </summary>
internal readonly record struct KeyResult(ulong Value, uint SmallValue)
{
    private const int EntryBits = 48;
    private const int NumberBits = 32;

    public static KeyResult OfPublish(in RequestResult result) =>
        new(result.Message.Entry | ((ulong)Math.Min(result.Count, ushort.MaxValue) << EntryBits), result.Message.Offset);

    /// <summary>
    /// A purge or redrive that must be continued keeps its bound instead of its count, because both
    /// do not fit. So a repetition can finish it without touching newer messages.
    /// </summary>
    public static KeyResult OfOther(in RequestResult result) => result.ContinueBelow != 0
        ? new(result.ContinueBelow, result.Number)
        : new(((ulong)result.Number << NumberBits) | (uint)result.Count, 0);

    public RequestResult ToPublish() => new()
    {
        Message = new MessageId(Value & ((1UL << EntryBits) - 1), SmallValue),
        Count = (int)(Value >> EntryBits),
    };

    public RequestResult ToOther() => SmallValue != 0
        ? new() { Number = SmallValue, ContinueBelow = Value }
        : new() { Number = (uint)(Value >> NumberBits), Count = (int)(uint)Value };
}
