namespace RaftMQ.Transport.Codec;

/// <summary>
/// A peer sent data that violates the protocol. The exception's message completes the sentence "the peer sent …".
/// </summary>
internal sealed class PeerProtocolException(string message) : Exception(message);
