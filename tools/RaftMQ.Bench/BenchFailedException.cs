namespace RaftMQ.Bench;

/// <summary>Thrown when a measurement cannot be made. The message is one line: what happened, why, and what to do.</summary>
internal sealed class BenchFailedException(string message) : Exception(message);
