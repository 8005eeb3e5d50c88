namespace RaftMQ.Queues;

/// <summary>
/// How many bytes each part of the state counts towards <see cref="EngineLimits.MaxMemoryBytes"/> (docs/decisions/0030). The sum
/// depends only on the contents of the state, not on its pages or on the heap, so the sum is the same on every node. The values
/// are measured and rounded up. They are part of the log format.
/// </summary>
internal static class Footprint
{
    /// <summary>A message in one queue. It counts as if it were delivered, so that deliveries never grow the state.</summary>
    public const int Message = 128;

    /// <summary>The pages of a short queue are partly empty, so each of its first messages counts this much more.</summary>
    public const int EarlyMessage = 256;

    /// <summary>How many messages of a queue count as <see cref="EarlyMessage"/>.</summary>
    public const int EarlyMessages = 32;

    /// <summary>
    /// The reference from a message to its <see cref="Origin"/>. The origin itself counts once for consecutive messages that
    /// share it.
    /// </summary>
    public const int OriginReference = 32;

    /// <summary>The reference count of a body that several messages share.</summary>
    public const int SharedBody = 48;

    /// <summary>A queue without its names.</summary>
    public const int Queue = 2_732;

    /// <summary>
    /// The settings that an AMQP queue derives from its arguments. In addition, the bytes of the arguments count twice.
    /// </summary>
    public const int QueueArguments = 640;

    /// <summary>
    /// The fixed cost of a queue that has settings from <c>/v1</c>; each setting adds <see cref="QueueSetting"/>.
    /// </summary>
    public const int QueueSettings = 512;

    /// <summary>One setting from <c>/v1</c>.</summary>
    public const int QueueSetting = 64;

    public const int Consumer = 400;

    /// <summary>The indexes that a queue has while it has consumers.</summary>
    public const int FirstConsumer = 700;

    /// <summary>An idempotency key or a deduplication id.</summary>
    public const int Key = 64;

    /// <summary>A generation of keys. Counts once for each virtual host that has keys in the generation.</summary>
    public const int KeyGeneration = 768;

    public const int Exchange = 1_200;

    public const int Binding = 640;

    /// <summary>A word of the routing key of a binding, or one of its arguments.</summary>
    public const int BindingPart = 130;

    /// <summary>In addition to their fixed cost, exchanges and bindings count this much for each encoded byte.</summary>
    public const int PerEncodedByte = 4;

    public const int Policy = 2_048;

    /// <summary>A virtual host with its predefined exchanges.</summary>
    public const int VirtualHost = 8_192;
}

/// <summary>
/// What a request needs memory for. The value says how many 64ths of its memory the virtual host must have left afterwards. So
/// when publishes are refused, dead letters still move, and consumers can still declare their queues and subscribe.
/// </summary>
internal enum Growth
{
    /// <summary>A consumer, or the idempotency key of a request that publishes nothing.</summary>
    Consuming = 0,

    /// <summary>A queue, an exchange, a binding or a policy.</summary>
    Definition = 1,

    /// <summary>A dead letter, or a transaction that replaces messages by others.</summary>
    Move = 2,

    /// <summary>A published message with its idempotency key.</summary>
    Publish = 3,
}
