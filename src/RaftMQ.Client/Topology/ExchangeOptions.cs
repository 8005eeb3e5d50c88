namespace RaftMQ.Client;

/// <summary>The optional settings of an exchange.</summary>
public sealed record ExchangeOptions
{
    /// <summary>The exchange that gets the messages that match no binding.</summary>
    public string? AlternateExchange { get; init; }

    /// <summary>The exchange is deleted with its last binding.</summary>
    public bool AutoDelete { get; init; }

    /// <summary>Only other exchanges can send messages to the exchange.</summary>
    public bool Internal { get; init; }

    /// <summary>The exchange holds a message with a delay, and routes the message when it is due.</summary>
    public bool Delayed { get; init; }

    /// <summary>For a consistent hash: the header that is hashed instead of the routing key.</summary>
    public string? HashHeader { get; init; }

    /// <summary>For a consistent hash: the property that is hashed instead of the routing key.</summary>
    public HashedProperty? HashProperty { get; init; }

    internal JsonObject ToJson(ExchangeKind kind) => WireValues.ObjectOf(
        ("type", kind.ToWord()), ("alternateExchange", AlternateExchange), ("autoDelete", AutoDelete), ("internal", Internal),
        ("delayed", Delayed), ("hashHeader", HashHeader), ("hashProperty", HashProperty?.ToWord().Replace('-', '_')));
}

/// <summary>An exchange with its settings.</summary>
public sealed record ExchangeStatus
{
    /// <summary>The name of the exchange.</summary>
    public string Exchange { get; init; } = "";

    /// <summary>The type; null if the cluster is newer than this client, and has a new type.</summary>
    public ExchangeKind? Kind { get; init; }

    /// <summary>How many delayed messages wait in the exchange.</summary>
    public long Messages { get; init; }

    /// <summary>The other settings.</summary>
    public ExchangeOptions Settings { get; init; } = new();

    internal static ExchangeStatus Of(ExchangeResponse exchange) => new()
    {
        Exchange = exchange.Exchange,
        Kind = WireValues.EnumOf<ExchangeKind>(exchange.Type),
        Messages = exchange.Messages,
        Settings = new()
        {
            AlternateExchange = exchange.AlternateExchange,
            AutoDelete = exchange.AutoDelete,
            Internal = exchange.Internal,
            Delayed = exchange.Delayed,
            HashHeader = exchange.HashHeader,
            HashProperty = WireValues.EnumOf<HashedProperty>(exchange.HashProperty),
        },
    };
}

/// <summary>How an exchange matches messages with bindings.</summary>
public enum ExchangeKind
{
    /// <summary>A message goes to the bindings with its routing key.</summary>
    Direct,

    /// <summary>A message goes to all bindings.</summary>
    Fanout,

    /// <summary>The key of a binding is a pattern, such as <c>order.*</c>.</summary>
    Topic,

    /// <summary>A binding names the headers that a message must have.</summary>
    Headers,

    /// <summary>A hash chooses one binding. The key of a binding is its weight.</summary>
    ConsistentHash,

    /// <summary>The hash of the routing key, modulo the number of bindings, chooses one binding.</summary>
    ModulusHash,
}

/// <summary>The property of a message that a consistent hash uses.</summary>
public enum HashedProperty
{
    /// <summary><see cref="PublishOptions.MessageId"/>.</summary>
    MessageId,

    /// <summary><see cref="PublishOptions.CorrelationId"/>.</summary>
    CorrelationId,

    /// <summary><see cref="PublishOptions.Timestamp"/>.</summary>
    Timestamp,
}
