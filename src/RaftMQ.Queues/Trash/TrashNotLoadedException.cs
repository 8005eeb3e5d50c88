namespace RaftMQ.Queues.Trash;

/// <summary>A log entry needs messages of the trash that did not fit into the memory of this process.</summary>
public sealed class TrashNotLoadedException(uint entry) : Exception($"the messages of entry {entry} of the trash are not loaded");
