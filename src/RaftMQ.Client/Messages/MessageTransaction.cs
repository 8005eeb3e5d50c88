using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Client;

/// <summary>
/// Collects settlements and publishes, which <see cref="CommitAsync"/> executes atomically. Nothing is sent before the commit, so
/// a transaction needs no rollback. A transaction is not thread-safe.
/// </summary>
public sealed class MessageTransaction
{
    private readonly IRaftMQClient _client;
    private readonly List<MessageSettlement> _settlements = [];
    private readonly List<OutboundMessage> _messages = [];
    private bool _isCommitted;

    internal MessageTransaction(IRaftMQClient client) => _client = client;

    /// <summary>Acknowledges a received message.</summary>
    public MessageTransaction Accept(ReceivedMessage message) =>
        Settle(new(message ?? throw new ArgumentNullException(nameof(message)), SettlementKind.Accept));

    /// <summary>Settles a received message with any outcome.</summary>
    public MessageTransaction Settle(MessageSettlement settlement) => Add(_settlements, settlement);

    /// <summary>Publishes any message.</summary>
    public MessageTransaction Publish(OutboundMessage message) => Add(_messages, message);

    /// <summary>Publishes a text in UTF-8 to a queue or a stream.</summary>
    public MessageTransaction Publish(string queue, string body, PublishOptions? options = null) =>
        Publish(OutboundMessage.ToQueue(queue, body, options));

    /// <summary>Publishes an object as JSON to a queue or a stream.</summary>
    [RequiresUnreferencedCode(JsonBodies.NeedsReflection), RequiresDynamicCode(JsonBodies.NeedsReflection)]
    public MessageTransaction PublishJson<T>(string queue, T value, PublishOptions? options = null) =>
        Publish(OutboundMessage.ToQueue(queue, _client.Serialize(value), options.ForJson()));

    /// <summary>Publishes an object as JSON to an exchange.</summary>
    [RequiresUnreferencedCode(JsonBodies.NeedsReflection), RequiresDynamicCode(JsonBodies.NeedsReflection)]
    public MessageTransaction PublishJsonToExchange<T>(
        string exchange, string routingKey, T value, PublishOptions? options = null) =>
        Publish(OutboundMessage.ToExchange(exchange, routingKey, _client.Serialize(value), options.ForJson()));

    /// <summary>Executes all of the transaction, or nothing. See <see cref="IRaftMQClient.CommitAsync"/>.</summary>
    /// <exception cref="InvalidOperationException">The transaction was committed before.</exception>
    public Task<IReadOnlyList<PublishedMessage>> CommitAsync(CancellationToken cancellationToken = default)
    {
        RequireOpen();
        _isCommitted = true;
        return _client.CommitAsync(_settlements, _messages, cancellationToken);
    }

    private MessageTransaction Add<T>(List<T> list, T item, [CallerArgumentExpression(nameof(item))] string? parameter = null)
    {
        ArgumentNullException.ThrowIfNull(item, parameter);
        RequireOpen();
        list.Add(item);
        return this;
    }

    // A second commit would have a new idempotency key, and so could store the messages twice.
    private void RequireOpen()
    {
        if (_isCommitted)
        {
            throw new InvalidOperationException("CommitAsync was already called. Create a new transaction.");
        }
    }
}
