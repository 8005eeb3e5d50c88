namespace RaftMQ.Amqp10.Wire;

/// <summary>An error that the client is told (AMQP 1.0, section 2.8.14).</summary>
/// <param name="condition">One of the <see cref="Conditions"/>.</param>
/// <param name="message">What is wrong, and what is allowed.</param>
internal sealed class Amqp10Exception(string condition, string message) : Exception(message)
{
    /// <summary>A frame with an error must fit into the smallest frame size, 512 bytes.</summary>
    private const int MaxDescriptionBytes = 400;

    /// <summary>The room that the description leaves for a <see cref="DeliveryTag"/> and its map.</summary>
    private const int TagBytes = 64;

    private const int MaxQuotedBytes = 100;

    public string Condition => condition;

    /// <summary>
    /// What the error ends at least: the link, the session or the connection. An error with the scope of a link ends the session
    /// if the frame belongs to no link.
    /// </summary>
    public ErrorScope Scope { get; init; }

    /// <summary>The refusal of the broker that this error translates, if any.</summary>
    public Problem? Problem { get; init; }

    /// <summary>Whether the error needs nobody's attention, for example because an operator has acted.</summary>
    public bool IsRoutine { get; init; }

    /// <summary>Whether the client gets only the condition. The message is then only for the list of client errors.</summary>
    public bool OmitsDescription { get; init; }

    /// <summary>Names the message that could not be routed, in a detach (the standard's anonymous terminus, 2.2.2).</summary>
    public byte[]? DeliveryTag { get; set; }

    /// <summary>The bytes are no legal encoding, or a field has the wrong type.</summary>
    public static Amqp10Exception Decode(string message) => new(Conditions.DecodeError, message);

    /// <summary>Shortens a text of the client for an error, so that the advice behind that text is not cut off.</summary>
    public static string Quote(ReadOnlySpan<byte> text) => text.Length <= MaxQuotedBytes ? Encoding.UTF8.GetString(text)
        : $"{Encoding.UTF8.GetString(text[..MaxQuotedBytes]).TrimEnd('\uFFFD')}...";

    /// <inheritdoc cref="Quote(ReadOnlySpan{byte})"/>
    public static string Quote(string text) => Quote(Encoding.UTF8.GetBytes(text));

    public void WriteTo(ValueWriter writer)
    {
        writer.BeginFields(Descriptor.Error);
        writer.Symbol(condition);
        if (OmitsDescription)
        {
            writer.End();
            return;
        }

        Span<byte> description = stackalloc byte[MaxDescriptionBytes - (DeliveryTag is null ? 0 : TagBytes)];
        bool isWhole = System.Text.Unicode.Utf8.FromUtf16(Message, description[..^3], out _, out int bytes)
            == OperationStatus.Done;
        "..."u8.CopyTo(description[bytes..]);
        writer.String(description[..(isWhole ? bytes : bytes + 3)]);
        if (DeliveryTag is not null)
        {
            writer.BeginMap();
            writer.Symbol("delivery-tag");
            writer.Binary(DeliveryTag);
            writer.End();
        }
        else if (Problem is { Queue: { } queue } && Problem.Reason == Reason.QueueFull)
        {
            // RabbitMQ 4.3 names the full queue in this way.
            writer.BeginMap();
            writer.Symbol("queue");
            writer.String(queue);
            writer.Symbol("reason");
            writer.Symbol("maxlen");
            writer.End();
        }

        writer.End();
    }
}

internal enum ErrorScope
{
    Link,
    Session,
    Connection,
}

/// <summary>The error conditions of the standard (sections 2.8.15 to 2.8.18, and 4.5.8).</summary>
internal static class Conditions
{
    public const string InternalError = "amqp:internal-error";
    public const string NotFound = "amqp:not-found";
    public const string UnauthorizedAccess = "amqp:unauthorized-access";
    public const string DecodeError = "amqp:decode-error";
    public const string ResourceLimitExceeded = "amqp:resource-limit-exceeded";
    public const string NotAllowed = "amqp:not-allowed";
    public const string InvalidField = "amqp:invalid-field";
    public const string NotImplemented = "amqp:not-implemented";
    public const string ResourceLocked = "amqp:resource-locked";
    public const string PreconditionFailed = "amqp:precondition-failed";
    public const string ResourceDeleted = "amqp:resource-deleted";
    public const string IllegalState = "amqp:illegal-state";
    public const string FrameSizeTooSmall = "amqp:frame-size-too-small";
    public const string ConnectionForced = "amqp:connection:forced";
    public const string FramingError = "amqp:connection:framing-error";
    public const string HandleInUse = "amqp:session:handle-in-use";
    public const string UnattachedHandle = "amqp:session:unattached-handle";
    public const string DetachForced = "amqp:link:detach-forced";
    public const string TransferLimitExceeded = "amqp:link:transfer-limit-exceeded";
    public const string MessageSizeExceeded = "amqp:link:message-size-exceeded";
    public const string UnknownTransaction = "amqp:transaction:unknown-id";
    public const string TransactionRollback = "amqp:transaction:rollback";
}
