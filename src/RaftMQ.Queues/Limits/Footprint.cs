namespace RaftMQ.Queues.Limits;

/// <summary>
/// How many bytes each part of the state counts towards <see cref="EngineLimits.MaxMemoryBytes"/>
/// (src/RaftMQ.Queues/README.md#bounded-apply). The sum depends only on the contents of the state, not on its pages or on the
/// heap, so the sum is the same on every node. The values are measured and rounded up, and hold for pages that are only 80 %
/// full. They are part of the log format.
/// </summary>
internal static class Footprint
{
    /// <summary>
    /// The bytes for one message in one queue, unless it is packed. A ready message counts as much as a delivered message, so
    /// that its delivery does not increase the size of the state.
    /// </summary>
    public const int Message = 128;

    /// <summary>
    /// The extra bytes for each of the first <see cref="EarlyMessages"/> messages of a queue. These bytes account for the unused
    /// space in the pages of a short queue.
    /// </summary>
    public const int EarlyMessage = 256;

    /// <summary>The number of messages in each queue that get the extra bytes of <see cref="EarlyMessage"/>.</summary>
    public const int EarlyMessages = 32;

    /// <summary>The bytes for the table of a queue's ready blocks, and again for that of its parked blocks.</summary>
    public const int Blocks = 1_024;

    /// <summary>The bytes for a block of packed messages, not counting its encoding.</summary>
    public const int Block = 128;

    /// <summary>
    /// The bytes for each separate range of the log that a block needs. A node lists these ranges for each snapshot. Finished
    /// lists share their memory, so a range is in memory twice.
    /// </summary>
    public const int BodyPart = 16;

    /// <summary>
    /// What a queue with ready blocks pays in advance for each position of one block. In cluster version 4, so much must also be
    /// free to unpack a message.
    /// </summary>
    public const int Unpacked = 1_024;

    /// <summary>
    /// The bytes for the reference from a message to its <see cref="Origin"/>. The origin itself counts once for consecutive
    /// messages that share it.
    /// </summary>
    public const int OriginReference = 32;

    /// <summary>The extra bytes for a message in a <see cref="KeyIndex"/>.</summary>
    public const int MessageKey = 96;

    /// <summary>The extra bytes for the queue of an MQTT session, with the table of its subscriptions.</summary>
    public const int Claim = 512;

    /// <summary>The bytes for an open packet id of an MQTT session.</summary>
    public const int PacketId = 64;

    /// <summary>The bytes for an unfinished scan of retained messages, without its filter and its topic.</summary>
    public const int RetainedScan = 384;

    /// <summary>The extra bytes for a message that has a group, whether it is active or blocked.</summary>
    public const int GroupMember = 96;

    /// <summary>The extra bytes for the indexes of a queue in which any message has a group.</summary>
    public const int Groups = 2_048;

    /// <summary>The extra bytes for a message on the waiting list of a full queue.</summary>
    public const int Waiter = 80;

    /// <summary>The bytes for the stored offset of a named reader, not counting the name.</summary>
    public const int Offset = 128;

    /// <summary>The bytes for the reference count of a body that several messages share.</summary>
    public const int SharedBody = 48;

    /// <summary>The bytes for a queue, not counting its name and the names in its settings.</summary>
    public const int Queue = 3_072;

    /// <summary>
    /// The bytes for the settings that a queue derives from its arguments. In addition, the bytes of the arguments count
    /// twice.
    /// </summary>
    public const int QueueArguments = 640;

    /// <summary>The fixed cost of a queue that has overrides.</summary>
    public const int QueueSettings = 512;

    /// <summary>The bytes for each override.</summary>
    public const int QueueSetting = 64;

    public const int Consumer = 400;

    /// <summary>
    /// The extra bytes for the first consumer of a queue. They cover the indexes that a queue has only while it has consumers.
    /// </summary>
    public const int FirstConsumer = 700;

    /// <summary>The extra bytes for a consumer in a prefetch pool. They also cover the pool itself.</summary>
    public const int PoolMember = 400;

    /// <summary>The bytes for an idempotency key or a deduplication id.</summary>
    public const int Key = 64;

    /// <summary>
    /// The fixed bytes for a group of keys that are about equally old and are evicted together (a generation). These bytes count
    /// once for each virtual host that has keys in the group.
    /// </summary>
    public const int KeyGeneration = 768;

    public const int Exchange = 1_264;

    public const int Binding = 640;

    /// <summary>The bytes for each word in the routing key of a binding, and for each argument of the binding.</summary>
    public const int BindingPart = 130;

    /// <summary>The extra bytes that an exchange or a binding counts for each byte of its encoded form.</summary>
    public const int PerEncodedByte = 4;

    public const int Policy = 2_048;

    /// <summary>The extra bytes for the queue of an entry of the trash: who has removed it, and the indexes.</summary>
    public const int TrashEntry = 1_536;

    /// <summary>The bytes for the binding of a deleted queue in the trash, not counting its texts and arguments.</summary>
    public const int TrashedBinding = 256;

    /// <summary>One of the <see cref="TrashedDefinitions"/>, without its bytes: an array's header and a node of a tree.</summary>
    public const int TrashedDefinition = 96;

    /// <summary>The bytes for a virtual host with its predefined exchanges.</summary>
    public const int VirtualHost = 8_192;
}

/// <summary>
/// The purpose for which a request needs memory. The numeric value is the reserve that must stay free after the request, in units
/// of 1/64 of the virtual host's memory. Publishes must leave the largest reserve, so they are refused first. While publishes are
/// refused, dead letters can still move, and consumers can still declare their queues and subscribe.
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
