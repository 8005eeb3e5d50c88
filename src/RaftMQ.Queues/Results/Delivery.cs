namespace RaftMQ.Queues.Results;

/// <summary>
/// A message that was handed out. Every node computes it; only the node of the holder sends it.
/// </summary>
/// <param name="Holder">The consumer or take that has the message; see
/// <see cref="Queues.Holder"/>.</param>
/// <param name="Queue">The number of its queue.</param>
/// <param name="Position">Its place in the queue.</param>
/// <param name="Message">The message after the delivery. <see cref="Message.DeliveryCount"/> is the
/// number of the receipt.</param>
public readonly record struct Delivery(ulong Holder, uint Queue, ulong Position, Message Message)
{
    /// <summary>How it came into the queue; null if it was published to the queue by its
    /// name.</summary>
    public Origin? Origin { get; init; }
}
