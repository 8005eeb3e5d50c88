using System.Text;

namespace RaftMQ.Replica.Requests;

/// <summary>An encoded request to the queues, with the properties that a replica needs to handle it.</summary>
public readonly record struct QueueRequest
{
    /// <summary>The request as it goes into a batch.</summary>
    public ReadOnlyMemory<byte> Encoded { get; private init; }

    public OperationKind Kind { get; private init; }

    /// <summary>The user who sends the request, for reports about its log entry; null for the node itself.</summary>
    /// <exception cref="ArgumentException">The name has more than 255 bytes.</exception>
    public string? User
    {
        get;
        init => field = value is null || Encoding.UTF8.GetByteCount(value) <= BatchWriter.MaxUserBytes ? value
            : throw new ArgumentException($"the name of a user has at most {BatchWriter.MaxUserBytes} bytes", nameof(value));
    }

    /// <summary>Names the client in the events of the request; null to leave it unnamed.</summary>
    public ClientLabel? Label { get; init; }

    /// <summary>The client that sends the request. The default is the operation's virtual host, without a connection.</summary>
    public RequestClient Client { get; init; }

    /// <summary>The earlier publishes that the request must not overtake; null for none.</summary>
    public PublishFence? Fence { get; init; }

    /// <summary>For a settlement: the publishes that must take effect before it; null for none.</summary>
    internal PublishFence? Behind { get; private init; }

    /// <summary>The space that the node has reserved for the request in advance, if any. The replica does not use it.</summary>
    public IDisposable? Reservation { get; init; }

    /// <summary>Pays for the messages that a receive request gets, before they are read; null if nobody pays.</summary>
    public IBodyReservation? BodyReservation { get; init; }

    /// <summary>The number of publishes in a list; 0 for a single request.</summary>
    public int ListCount { get; private init; }

    /// <summary>Whether the result of a list has the result of each publish, even if none was refused.</summary>
    public bool WantsEachResult { get; init; }

    /// <summary>The session that holds a queue or a message if the request succeeds. It is told if it loses them.</summary>
    public IHoldingSession? HoldingSession { get; init; }

    /// <summary>The maximum number of messages that the request delivers or settles; 1 for other requests.</summary>
    internal int Messages { get; private init; }

    /// <summary>The request key; empty for none.</summary>
    public ReadOnlyMemory<byte> Key { get; private init; }

    /// <summary>
    /// The queue of a receive request that has no request key; otherwise null. If this queue has no message, the request needs no
    /// log entry.
    /// </summary>
    public QueueName? ReceivesFrom { get; init; }

    /// <summary>Whether the request needs no log entry if its object exists as declared. A request key must be stored.</summary>
    public bool IsDeclaration =>
        Kind is OperationKind.DeclareQueue or OperationKind.DeclareExchange or OperationKind.Bind && Key.IsEmpty;

    /// <summary>Whether a receive returns its messages without contents, because the caller loads them when it sends.</summary>
    public bool SkipsContents { get; init; }

    /// <summary>
    /// For a receive request of one message: the session that accepts the message early, as with
    /// <see cref="EarlyDeliveries.All"/>. 0 for none.
    /// </summary>
    public uint EarlySession { get; init; }

    /// <summary>The id of the queue of a settle request; otherwise 0.</summary>
    internal uint SettledQueue { get; private init; }

    /// <summary>How long a receive request waits for a message if there is none, in milliseconds. 0 means no waiting.</summary>
    public int WaitMs { get; init; }

    /// <inheritdoc cref="IOperation.Stores"/>
    public SpaceDemand Stores { get; init; }

    /// <summary>Whether <see cref="User"/> is an administrator, who must always be able to clean up.</summary>
    public bool IsOfAdmin { get; init; }

    /// <summary>
    /// Whether nobody waits for the request, so that it may wait for the next request of this node. It waits at most
    /// <see cref="ReplicaOptions.LingerMilliseconds"/>, and keeps its place among the requests of its client.
    /// </summary>
    public bool MayLinger { get; init; }

    /// <summary>
    /// Whether the request promises nothing: it has only plain publishes with MQTT's QoS 0, or it records their delivery. It
    /// then costs no sync of its own (src/RaftMQ.Mqtt/README.md#qos-0), and its result may come before its commit.
    /// </summary>
    public bool IsBestEffort { get; init; }

    /// <summary>Creates one request from a list of publishes, which are sent and completed together. Empties the list.</summary>
    /// <param name="publishes">Only <see cref="Publish"/>, at least one.</param>
    /// <param name="key">The request key, if the list has only one publish, which was added with this key.</param>
    public static QueueRequest Of(RequestList publishes, ReadOnlyMemory<byte> key = default)
    {
        ArgumentOutOfRangeException.ThrowIfZero(publishes.Count);
        return new QueueRequest
        {
            ListCount = publishes.Count,
            Messages = publishes.Count,
            Encoded = publishes.Complete(),
            Kind = OperationKind.Publish,
            Key = key,
            Stores = SpaceDemand.Messages,
        };
    }

    /// <summary>Encodes a request.</summary>
    /// <param name="key">The request key, at most 255 bytes; empty for none.</param>
    /// <param name="behind">For a settlement: the publishes in flight. If one of them is invalid, the request is refused.</param>
    /// <exception cref="ArgumentException">A field is outside its limits, or the operation takes no key.</exception>
    public static QueueRequest Of<T>(in T operation, ReadOnlyMemory<byte> key = default, PublishFence? behind = null)
        where T : IOperation => new()
        {
            Encoded = Request.Encode(operation, key.Span, behind?.Epoch, behind?.Id ?? 0),
            Kind = operation.Kind,
            Behind = behind,
            Client = new RequestClient(operation.ChargedVirtualHost, null),
            Messages = operation switch
            {
                Receive { MaxMessages: var messages } => messages,
                Settle { Receipts.Count: var messages } => messages,
                CopyRetained or ScanRetained => ScanRetained.MaxCopies,
                ImportMessages { Messages.Count: var messages } => messages,
                RemoveExported { Handles.Count: var messages } => messages,
                LeaseMessages { Handles.Count: var messages } => messages,
                RemoveSession { Handles.Count: var messages } => messages,
                _ => 1,
            },
            Key = key,
            ReceivesFrom = operation is Receive receive && key.IsEmpty ? receive.Queue : null,
            SettledQueue = operation is Settle settle ? settle.Queue : 0,
            Stores = key.IsEmpty ? operation.Stores : operation.Stores.WithKey(),
        };

    /// <inheritdoc cref="Request.AsPartOfRestore"/>
    public QueueRequest AsPartOfRestore() => this with { Encoded = Request.AsPartOfRestore(Encoded.Span) };
}
