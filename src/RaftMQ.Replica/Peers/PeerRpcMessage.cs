namespace RaftMQ.Replica.Peers;

/// <summary>A question to another node, or the reply. The replica never sees these messages.</summary>
/// <param name="Number">The id of the question. The reply repeats the id.</param>
public sealed record PeerRpcMessage(ServerId From, ServerId To, ulong Number, bool IsResponse, ReadOnlyMemory<byte> Body)
    : PeerMessage(From, To);
