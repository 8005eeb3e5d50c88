using System.Text;

namespace RaftMQ.Replica.Requests;

/// <summary>
/// An encoded request to the queues, and its sender. The four kinds differ in what they may wait for, and in their results:
/// <see cref="PublishListRequest"/>, <see cref="SettleRequest"/>, <see cref="ReceiveRequest"/> and <see cref="ChangeRequest"/>.
/// </summary>
public closed record QueueRequest
{
    private protected QueueRequest(ReadOnlyMemory<byte> encoded, OperationKind kind, ReadOnlyMemory<byte> key)
    {
        Encoded = encoded;
        Kind = kind;
        Key = key;
    }

    /// <summary>The request as it goes into a batch.</summary>
    public ReadOnlyMemory<byte> Encoded { get; private init; }

    public OperationKind Kind { get; }

    /// <summary>The request key; empty for none.</summary>
    public ReadOnlyMemory<byte> Key { get; }

    /// <inheritdoc cref="IOperation.Stores"/>
    public SpaceDemand Stores { get; init; }

    /// <summary>The client that sends the request. The default is the operation's virtual host, without a connection.</summary>
    public RequestClient Client { get; init; }

    /// <summary>The user who sends the request, for reports about its log entry; null for the node itself.</summary>
    /// <exception cref="ArgumentException">The name has more than 255 bytes.</exception>
    public string? User
    {
        get;
        init
        {
            if (value is not null && Encoding.UTF8.GetByteCount(value) > BatchWriter.MaxUserBytes)
            {
                throw new ArgumentException($"the name of a user has at most {BatchWriter.MaxUserBytes} bytes", nameof(value));
            }

            field = value;
        }
    }

    /// <summary>Whether <see cref="User"/> is an administrator, who must always be able to clean up.</summary>
    public bool IsOfAdmin { get; init; }

    /// <summary>Names the client in the events of the request; null to leave it unnamed.</summary>
    public ClientLabel? Label { get; init; }

    /// <summary>The maximum number of messages that the request publishes, delivers or settles; otherwise 1.</summary>
    internal int Messages { get; private protected init; }

    /// <summary>Creates one request from a list of publishes, which are sent and completed together. Empties the list.</summary>
    /// <param name="publishes">Only <see cref="Publish"/>, at least one.</param>
    /// <param name="key">The request key, if the list has only one publish, which was added with this key.</param>
    public static PublishListRequest Of(RequestList publishes, ReadOnlyMemory<byte> key = default)
    {
        int count = publishes.Count;
        ArgumentOutOfRangeException.ThrowIfZero(count);
        return new PublishListRequest(publishes.Complete(), key) { Messages = count, Stores = SpaceDemand.Messages };
    }

    /// <inheritdoc cref="Of{T}"/>
    public static SettleRequest Of(in Settle settle, ReadOnlyMemory<byte> key = default) => OfSettle(settle, key, behind: null);

    /// <summary>Encodes a settlement that follows publishes in flight. If one of them is invalid, it is refused.</summary>
    public static SettleRequest Of(in Settle settle, PublishFence behind) => OfSettle(settle, key: default, behind);

    /// <inheritdoc cref="Of{T}"/>
    public static ReceiveRequest Of(in Receive receive, ReadOnlyMemory<byte> key = default) =>
        new(Request.Encode(receive, key.Span), key)
        {
            ReceivesFrom = key.IsEmpty ? receive.Queue : null,
            Messages = receive.MaxMessages,
            Client = ClientOf(receive),
            Stores = DemandOf(receive, key),
        };

    /// <summary>Encodes a request.</summary>
    /// <param name="key">The request key, at most 255 bytes; empty for none.</param>
    /// <exception cref="ArgumentException">A field is outside its limits, or the operation takes no key.</exception>
    public static QueueRequest Of<T>(in T operation, ReadOnlyMemory<byte> key = default)
        where T : IOperation => operation switch
        {
            Settle settle => Of(settle, key),
            Receive receive => Of(receive, key),
            _ => new ChangeRequest(Request.Encode(operation, key.Span), operation.Kind, key)
            {
                Messages = MessagesOfChange(operation),
                Client = ClientOf(operation),
                Stores = DemandOf(operation, key),
            },
        };

    /// <inheritdoc cref="Request.AsPartOfRestore"/>
    public QueueRequest AsPartOfRestore() => this with { Encoded = Request.AsPartOfRestore(Encoded.Span) };

    private static SettleRequest OfSettle(in Settle settle, ReadOnlyMemory<byte> key, PublishFence? behind) =>
        new(Request.Encode(settle, key.Span, behind?.Epoch, behind?.Id ?? 0), key, settle.Queue, behind)
        {
            Messages = settle.Receipts.Count,
            Client = ClientOf(settle),
            Stores = DemandOf(settle, key),
        };

    private static RequestClient ClientOf<T>(in T operation)
        where T : IOperation => new(operation.ChargedVirtualHost, null);

    private static SpaceDemand DemandOf<T>(in T operation, ReadOnlyMemory<byte> key)
        where T : IOperation => key.IsEmpty ? operation.Stores : operation.Stores.WithKey();

    private static int MessagesOfChange<T>(in T operation)
        where T : IOperation => operation switch
        {
            CopyRetained or ScanRetained => ScanRetained.MaxCopies,
            ImportMessages { Messages.Count: var messages } => messages,
            RemoveExported { Handles.Count: var messages } => messages,
            LeaseMessages { Handles.Count: var messages } => messages,
            RemoveSession { Handles.Count: var messages } => messages,
            _ => 1,
        };
}

/// <summary>Publishes of one client. A long list may take several log entries, and has its result after the last one.</summary>
public sealed record PublishListRequest : QueueRequest
{
    internal PublishListRequest(ReadOnlyMemory<byte> encoded, ReadOnlyMemory<byte> key)
        : base(encoded, OperationKind.Publish, key)
    {
    }

    public int Count => Messages;

    /// <summary>The earlier publishes that the list must not overtake; null for none.</summary>
    public PublishFence? Fence { get; init; }

    /// <summary>The space that the node has reserved for the list in advance, if any. The replica does not use it.</summary>
    public IDisposable? Reservation { get; init; }

    /// <summary>Whether the result has the result of each publish, even if none was refused.</summary>
    public bool WantsEachResult { get; init; }

    /// <summary>
    /// Whether the list promises nothing, because it has only plain publishes with MQTT's QoS 0. It then costs no sync of its own
    /// (src/RaftMQ.Mqtt/README.md#qos-0), and its result may come before its commit.
    /// </summary>
    public bool IsBestEffort { get; init; }
}

/// <summary>Settles delivered messages of one queue.</summary>
public sealed record SettleRequest : QueueRequest
{
    internal SettleRequest(ReadOnlyMemory<byte> encoded, ReadOnlyMemory<byte> key, uint queue, PublishFence? behind)
        : base(encoded, OperationKind.Settle, key)
    {
        Queue = queue;
        Behind = behind;
    }

    /// <summary>
    /// Whether nobody waits for the request, so that it may wait for the next request of this node. It waits at most
    /// <see cref="ReplicaOptions.LingerMilliseconds"/>, and keeps its place among the requests of its client.
    /// </summary>
    public bool MayLinger { get; init; }

    /// <summary>Whether the request only records deliveries of a <see cref="PublishListRequest.IsBestEffort"/> list.</summary>
    public bool IsBestEffort { get; init; }

    internal uint Queue { get; }

    /// <summary>The publishes that must take effect first; null for none.</summary>
    internal PublishFence? Behind { get; }
}

/// <summary>Receives messages of one queue. The request may wait for a message, and then for payloads from the disk.</summary>
public sealed record ReceiveRequest : QueueRequest
{
    internal ReceiveRequest(ReadOnlyMemory<byte> encoded, ReadOnlyMemory<byte> key)
        : base(encoded, OperationKind.Receive, key)
    {
    }

    /// <summary>
    /// If this queue has no message, the request needs no log entry. Null if it needs an entry in any case, for example to store
    /// its request key.
    /// </summary>
    public QueueName? ReceivesFrom { get; init; }

    /// <summary>How long the request waits for a message if there is none, in milliseconds. 0 means no waiting.</summary>
    public int WaitMs { get; init; }

    /// <summary>Pays for the messages before they are read; null if nobody pays.</summary>
    public IBodyReservation? BodyReservation { get; init; }

    /// <summary>Whether the messages come without contents, because the caller loads them when it sends.</summary>
    public bool SkipsContents { get; init; }

    /// <summary>
    /// For a request of one message: the session that accepts the message early, as with <see cref="EarlyDeliveries.All"/>.
    /// 0 for none.
    /// </summary>
    public uint EarlySession { get; init; }

    /// <summary>The session that holds the messages. It is told if it loses them.</summary>
    public IHoldingSession? HoldingSession { get; init; }
}

/// <summary>Any other operation, such as a declaration, a subscription or a transaction.</summary>
public sealed record ChangeRequest : QueueRequest
{
    internal ChangeRequest(ReadOnlyMemory<byte> encoded, OperationKind kind, ReadOnlyMemory<byte> key)
        : base(encoded, kind, key)
    {
    }

    /// <summary>For a transaction of paused publishes: the fence that breaks if it is refused. Otherwise null.</summary>
    public PublishFence? Fence { get; init; }

    /// <summary>The session that owns the declared queue. It is told if it loses the queue.</summary>
    public IHoldingSession? HoldingSession { get; init; }

    /// <summary>Whether the request needs no log entry if its object exists as declared. A request key must be stored.</summary>
    public bool IsDeclaration =>
        Kind is OperationKind.DeclareQueue or OperationKind.DeclareExchange or OperationKind.Bind && Key.IsEmpty;
}
