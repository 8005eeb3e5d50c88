namespace RaftMQ.Client;

/// <summary>One delivery of a message. No other consumer gets the message until it is settled or its lease ends.</summary>
public sealed class ReceivedMessage
{
    /// <summary>Wraps a message of the HTTP API. A unit test can create the argument of a handler in this way.</summary>
    public ReceivedMessage(string queue, ReceivedMessageResponse properties)
    {
        ArgumentNullException.ThrowIfNull(properties);
        Queue = queue;
        Properties = properties;
        Body = properties.Body is { } text ? Encoding.UTF8.GetBytes(text) : Convert.FromBase64String(properties.BodyBase64 ?? "");
    }

    /// <summary>The queue that has delivered the message.</summary>
    public string Queue { get; }

    /// <summary>The body as it was published.</summary>
    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>The body, decoded as UTF-8.</summary>
    public string Text => Properties.Body ?? Encoding.UTF8.GetString(Body.Span);

    /// <summary>The id, the headers, the number of failures and all other properties.</summary>
    public ReceivedMessageResponse Properties { get; }
}
