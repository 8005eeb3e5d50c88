using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Node;

/// <summary>A question to another node, or the answer. The replica never sees it.</summary>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Number">The number of the question. The answer repeats it.</param>
/// <param name="IsAnswer">Whether it is the answer.</param>
/// <param name="Body">The question or the answer.</param>
public sealed record Inquiry(ServerId From, ServerId To, ulong Number, bool IsAnswer, ReadOnlyMemory<byte> Body)
    : PeerMessage(From, To);
