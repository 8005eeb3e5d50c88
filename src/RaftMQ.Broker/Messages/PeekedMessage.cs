namespace RaftMQ.Broker.Messages;

/// <param name="Next">Where the next page begins; null on the last page.</param>
/// <param name="Memory">Pays for the messages. Dispose the page when no part of them is needed any more.</param>
/// <param name="Searched">How many messages a search has examined.</param>
/// <param name="Hidden">How many messages were skipped because of a topic permission.</param>
public sealed record PeekedPage(
    IReadOnlyList<PeekedMessage> Messages, MessageCursor? Next, Reservation? Memory, int? Searched = null, int Hidden = 0)
    : IDisposable
{
    public void Dispose() => Memory?.Dispose();
}

/// <param name="Member">The place of the message in its group; null if the queue keeps no group for the message.</param>
/// <param name="Why">Why the message is parked; for <see cref="MessageState.Blocking"/>, why it blocks its group. In an
/// exchange: why the message waits although it is due.</param>
/// <param name="IsInExchange">Whether the message waits in a delayed exchange.</param>
public readonly record struct PeekedMessage(
    ReceivedMessage Message, StoredMessage Stored, GroupMember? Member, string? Why, bool IsInExchange)
{
    /// <summary>The size of the body before <see cref="Cut"/>; null if the body is whole.</summary>
    public int? WholeBodyBytes { get; private init; }

    /// <summary>The name of the message's group; null without a <see cref="Member"/>.</summary>
    public Utf8Text? Group => Member is null ? null : MessageGroup.NameOf(Message.Content);

    public MessageProperties Properties => IsInExchange
        ? DeliveredProperties.Decode(DeliveredProperties.OutsideQueue(Message.Unwrapped.Content.Properties))
        : Message.Unwrapped.Properties;

    /// <summary>Names the message in a request that changes it.</summary>
    public MessageHandle Handle => new(Message.Delivery.Queue, Stored.Position);

    /// <summary>The routing key as an MQTT topic.</summary>
    public Utf8Text Topic => MqttTopics.SwapSeparators(RoutingKey);

    internal MessageId Id => new(Stored.Message.Entry, Stored.Message.Offset);

    internal Utf8Text RoutingKey => Message.Route.RoutingKey;

    /// <summary>
    /// Whether a text is in the body, the message id, the correlation id, or a header that is written as <c>name=value</c>. The
    /// whole id that the broker gave to the message matches, too.
    /// </summary>
    public bool Has(string text)
    {
        MessageProperties properties = Properties;
        List<Field> headers = properties.Headers is { } table ? [.. table] : [];
        return Message.Content.Body.Span.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0 || text == $"{Id}"
            || headers.Select(LineOf).Append(properties.MessageId).Append(properties.CorrelationId)
                .Any(line => line?.Contains(text, StringComparison.Ordinal) == true);

        static string? LineOf(Field header) => $"{new Utf8Text(header.Name)}=" + (header.Type switch
        {
            'A' or 'F' => "",
            'S' or 'x' => $"{new Utf8Text(header.Value)}",
            _ => Convert.ToString(header.ToObject(), CultureInfo.InvariantCulture)?.ToLowerInvariant(),
        });
    }

    /// <summary>A slice would keep the whole body in memory, so the result is a copy.</summary>
    /// <param name="maxBodyBytes">How much of the body is needed. One more byte is kept, to tell where a character ends.</param>
    internal PeekedMessage Cut(int maxBodyBytes)
    {
        MessageContent plain = Message.Unwrapped.Content;
        if (plain.Body.Length <= maxBodyBytes)
        {
            return this;
        }

        MessageContent start = plain with { Body = plain.Body[..(maxBodyBytes + 1)] };
        return this with { Message = Message with { Content = start.Copy() }, WholeBodyBytes = plain.Body.Length };
    }

    internal PeekedMessage Copy() => this with { Message = Message with { Content = Message.Content.Copy() } };
}
