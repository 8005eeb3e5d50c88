namespace RaftMQ.Queues.Limits;

/// <summary>
/// The cost of applying entries, in steps (src/RaftMQ.Queues/README.md#bounded-apply). A step takes about 50 ns when the data is
/// not in the processor's cache. Every node counts the same steps for the same entry, so rules may depend on the count. The
/// values are part of the log format.
/// </summary>
public static class Work
{
    /// <summary>Reading a request and recording its result.</summary>
    public const int Request = 8;

    /// <summary>Delivering, settling, returning or removing a message.</summary>
    public const int Message = 8;

    /// <summary>Moving a message into a block, or out of it.</summary>
    public const int Packing = 8;

    /// <summary>Adding a message to one queue.</summary>
    public const int Copy = 16;

    /// <summary>Checking a queue that then does not get the message, and recording why.</summary>
    public const int Refusal = 24;

    /// <summary>Blocking a message of a group, activating it, or ending its activity.</summary>
    public const int Group = 16;

    /// <summary>Serving a queue that has changed, and updating the indexes that list the queue.</summary>
    public const int Queue = 32;

    /// <summary>Ending or removing a consumer.</summary>
    public const int Consumer = 16;

    /// <summary>Adding or removing a queue, an exchange or a binding, or computing the settings of a queue.</summary>
    public const int Definition = 40;

    /// <summary>
    /// Finding a message in its block, the next retained topic that may match a filter, or a key in the index of a headers
    /// exchange.
    /// </summary>
    public const int Seek = 24;

    /// <summary>Visiting an exchange, or a word of a topic pattern.</summary>
    public const int Visit = 4;

    /// <summary>Comparing a header, following a binding, or removing a word of a topic pattern.</summary>
    public const int Comparison = 2;

    /// <summary>
    /// The number of bytes that cost one more step, for example in the name and value of a header that is compared.
    /// </summary>
    public const int BytesPerStep = 128;

    /// <summary>The bytes of properties that one step searches for a header. A header has at least 2 bytes.</summary>
    public const int HeaderBytesPerStep = 8;
}
