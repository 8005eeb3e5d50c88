using RaftMQ.Storage.Files;

namespace RaftMQ.Storage.Wal;

/// <summary>A file of the size of a segment, filled with zeros and durable.</summary>
/// <param name="Name">The name of the file until it becomes a segment.</param>
public readonly record struct SpareSegment(string Name, IFile File);
