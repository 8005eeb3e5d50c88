namespace RaftMQ.Queues.Exchanges;

/// <summary>How an exchange matches bindings. The numbers are part of the log format.</summary>
public enum ExchangeType : byte
{
    /// <summary>A binding matches if its routing key equals the routing key of the message.</summary>
    Direct = 1,

    /// <summary>All bindings match.</summary>
    Fanout = 2,

    /// <summary>
    /// The routing key of a binding is a pattern for the routing key of the message. Both are words separated by dots; * matches
    /// one word, # any number of words.
    /// </summary>
    Topic = 3,

    /// <summary>A binding matches if its arguments match the headers of the message.</summary>
    Headers = 4,

    /// <summary>
    /// The hash of a key chooses one target. The routing key of a binding is its weight. A new binding takes keys only for its
    /// own target.
    /// </summary>
    ConsistentHash = 5,

    /// <summary>The hash of the routing key, modulo the number of bindings, chooses one binding.</summary>
    ModulusHash = 6,
}
