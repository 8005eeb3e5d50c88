namespace RaftMQ.Replica.Batches;

/// <summary>A batch that this node has sent and not applied yet.</summary>
/// <param name="Number">The batch's sequence number in the run.</param>
/// <param name="Payload">The log entry.</param>
/// <param name="Parts">The batch's requests in order.</param>
/// <param name="SentMs">When the batch was sent first, in monotonic milliseconds.</param>
internal sealed record SentBatch<TRequest>(
    ulong Number, ReadOnlyMemory<byte> Payload, List<BatchPart<TRequest>> Parts, long SentMs);

/// <summary>A request in a batch. The requests of a list may be spread over several batches.</summary>
/// <param name="Count">How many requests of the list are in this batch; 1 for a single request.</param>
internal readonly record struct BatchPart<TRequest>(TRequest Request, int Count)
{
    /// <summary>The expected work of this part, in steps, beyond the work of ordinary requests.</summary>
    public long ExpectedWork { get; init; }

    /// <summary>The measured work of this part, in steps, beyond the work of ordinary requests.</summary>
    public long ExtraWork { get; init; }
}
