namespace RaftMQ.Replica.Events;

/// <summary>
/// Something that happened to a replica and that an operator may want to know. The server turns it into a log line. The name of
/// the type is the name of the event in JSON logs.
/// </summary>
public closed record ReplicaEvent;

/// <summary>Reading the state for a request threw an exception. Only that request has failed.</summary>
public sealed record ReadFailed(Exception Error) : ReplicaEvent;

/// <summary>
/// Clients of this node have settled messages, and the engine had no room for all notes (src/RaftMQ.Queues/README.md#notes).
/// </summary>
public sealed record NotesDropped(int Messages) : ReplicaEvent;
