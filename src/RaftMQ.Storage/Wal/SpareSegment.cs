namespace RaftMQ.Storage.Wal;

/// <summary>A file of the size of a segment whose blocks are all written. It contains zeros or old data.</summary>
/// <param name="Name">The name of the file until it becomes a segment.</param>
public readonly record struct SpareSegment(string Name, IFile File);
