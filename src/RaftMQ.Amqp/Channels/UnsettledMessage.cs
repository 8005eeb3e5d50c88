using RaftMQ.Queues.Operations;

namespace RaftMQ.Amqp.Channels;

/// <summary>A message that the client has, and has not settled.</summary>
/// <param name="Tag">Its delivery tag.</param>
/// <param name="Queue">The number of its queue.</param>
/// <param name="IsGet">Whether the client got it with <c>basic.get</c>.</param>
/// <param name="Receipt">Its receipt.</param>
/// <param name="SentMs">The <see cref="Environment.TickCount64"/> at which it was sent.</param>
internal readonly record struct UnsettledMessage(ulong Tag, uint Queue, bool IsGet, Receipt Receipt, long SentMs);
