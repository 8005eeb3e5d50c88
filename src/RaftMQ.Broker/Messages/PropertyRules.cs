namespace RaftMQ.Broker.Messages;

/// <summary>Reads the properties of an AMQP message that affect routing and queueing.</summary>
public static class PropertyRules
{
    /// <summary>The header with the deduplication id of a message, as RabbitMQ's plugin for deduplication names it.</summary>
    public static ReadOnlySpan<byte> DeduplicationHeader => "x-deduplication-header"u8;

    /// <summary>
    /// Applies AMQP properties to a message: priority, time to live, deduplication id, and routing by CC and BCC.
    /// </summary>
    /// <param name="asksToImpersonate">See <see cref="Caller.MayPublishAs"/>.</param>
    /// <exception cref="ProblemException">The user id or the expiration is invalid, or CC or BCC is not a list.</exception>
    public static NewMessage Apply(
        NewMessage publish, MessageProperties properties, Caller caller, bool asksToImpersonate = false)
    {
        if (properties.UserId is { } named && !caller.MayPublishAs(named, asksToImpersonate))
        {
            throw Refused($"user_id property set to '{named}' but authenticated user was '{caller.Login.User}'", null);
        }

        publish = publish with { Priority = properties.Priority, TimeToLiveMs = TimeToLiveOf(properties.Expiration) };
        foreach (Field header in properties.Headers ?? default)
        {
            ReadOnlySpan<byte> name = header.Name.Span;
            if (name.SequenceEqual(RoutingHeaders.Cc) || name.SequenceEqual(RoutingHeaders.Bcc))
            {
                publish = header.Type == 'A' ? publish with { HasMoreKeys = true }
                    : throw Refused(
                        $"invalid message: the header {new Utf8Text(header.Name)} is not a list", "use a list of texts");
            }
            else if (name.SequenceEqual(DeduplicationHeader))
            {
                publish =
                    publish with { Id = header.Value.Length > byte.MaxValue ? SHA256.HashData(header.Value.Span) : header.Value };
            }
        }

        return publish;
    }

    private static long? TimeToLiveOf(string? expiration) => expiration is null ? null
        : long.TryParse(expiration, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long milliseconds)
            && milliseconds is >= 0 and <= EngineLimits.MaxDelayMs ? milliseconds
        : throw Refused($"invalid expiration '{expiration}'", $"use whole milliseconds from 0 to {EngineLimits.MaxDelayMs}");

    private static ProblemException Refused(string what, string? advice) => new(Problem.Of(Reason.BadValue, what, advice));
}
