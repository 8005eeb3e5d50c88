namespace RaftMQ.Queues.Messages;

/// <summary>The state of a message, as users see it.</summary>
public enum MessageState
{
    /// <summary>The message waits for the next consumer.</summary>
    Ready,

    /// <summary>The message is delivered, but not yet settled.</summary>
    Held,

    /// <summary>The message waits for the end of its delay.</summary>
    Delayed,

    /// <summary>The message waits for a redrive.</summary>
    Parked,

    /// <summary>The message waits for other messages of its group.</summary>
    Blocked,

    /// <summary>
    /// A filter for browsing, never the state of a message. It selects the messages that blocked messages wait for.
    /// </summary>
    Blocking,
}
