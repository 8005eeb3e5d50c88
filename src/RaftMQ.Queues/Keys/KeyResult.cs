namespace RaftMQ.Queues.Keys;

/// <summary>
/// The result of a request in 12 bytes. A message id has 48 bits for the log index: enough for nine years at a million entries a
/// second.
/// </summary>
internal readonly record struct KeyResult(ulong Value, uint SmallValue)
{
    private const int EntryBits = 48;
    private const int NumberBits = 32;

    /// <summary>One of the two counts is 0, so they share their bits.</summary>
    public static KeyResult Of(in Published published)
    {
        int count = Math.Min(published.QueueCount + published.Cancelled, ushort.MaxValue);
        return new(published.Id.Entry | ((ulong)count << EntryBits), published.Id.Offset);
    }

    /// <summary>
    /// Packs the result of a request other than a publish, receive request or transaction. For an incomplete purge or redrive,
    /// there is no space for both the message count and <see cref="Purged.ContinueBelow"/>, so only <c>ContinueBelow</c> is
    /// stored. A retry needs that value to finish the work without touching newer messages.
    /// </summary>
    public static KeyResult OfOther(in RequestResult result) => result is { Kind: ResultKind.Purged, Purged.IsComplete: false }
        ? new(result.Purged.ContinueBelow, result.Purged.QueueId)
        : new(((ulong)result.IdAndCount.Id << NumberBits) | (uint)result.IdAndCount.Count, 0);

    public Published ToPublished() => new(new MessageId(Value & ((1UL << EntryBits) - 1), SmallValue), (int)(Value >> EntryBits));

    /// <summary>The result of a publish with <see cref="Publish.Cancels"/>.</summary>
    public Published ToCancellation() => ToPublished() with { QueueCount = 0, Cancelled = (int)(Value >> EntryBits) };

    public RequestResult ToOther(ResultKind kind) => SmallValue != 0
        ? new() { Purged = new(SmallValue, Messages: 0, ContinueBelow: Value) }
        : new(kind, (uint)(Value >> NumberBits), (int)(uint)Value);
}
