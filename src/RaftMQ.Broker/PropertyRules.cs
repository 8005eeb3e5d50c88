using System.Globalization;
using System.Security.Cryptography;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Broker;

/// <summary>Reads the properties of an AMQP message that affect routing and queueing.</summary>
public static class PropertyRules
{
    /// <summary>The header with the deduplication id of a message, as RabbitMQ's plugin for deduplication names it.</summary>
    public static ReadOnlySpan<byte> DeduplicationHeader => "x-deduplication-header"u8;

    /// <summary>
    /// Applies AMQP properties to a message: priority, time to live, delay, deduplication id, and routing by CC and BCC.
    /// </summary>
    /// <exception cref="ProblemException">The expiration is invalid, or CC or BCC is not a list.</exception>
    public static NewMessage Apply(NewMessage publish, MessageProperties properties)
    {
        publish = publish with { Priority = properties.Priority, TimeToLiveMs = TimeToLiveOf(properties.Expiration) };
        foreach (Field header in properties.Headers ?? default)
        {
            ReadOnlySpan<byte> name = header.Name.Span;
            if (name.SequenceEqual(RoutingHeaders.Cc) || name.SequenceEqual(RoutingHeaders.Bcc))
            {
                publish = header.Type == 'A' ? publish with { HasMoreKeys = true }
                    : throw Refused($"invalid message: the header {new Utf8Text(header.Name)} is no list", "use a list of texts");
            }
            else if (DelayMsOf(header) is long delayMs)
            {
                publish = publish with { DelayMs = delayMs, IsDelayByExchange = true };
            }
            else if (name.SequenceEqual(DeduplicationHeader))
            {
                publish =
                    publish with { Id = header.Value.Length > byte.MaxValue ? SHA256.HashData(header.Value.Span) : header.Value };
            }
        }

        return publish;
    }

    /// <summary>
    /// The delay that a header <c>x-delay</c> asks for; null for any other header. As in RabbitMQ's plugin, the value may be
    /// an integer, a fraction or digits in a string, and a value outside the range means no delay.
    /// </summary>
    internal static long? DelayMsOf(Field header)
    {
        long delayMs = !header.Name.Span.SequenceEqual("x-delay"u8) ? 0 : header.ToObject() switch
        {
            long whole => whole,
            double fraction => (long)fraction,
            string text when long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long whole) =>
                whole,
            _ => 0,
        };
        return delayMs is > 0 and <= EngineLimits.MaxDelayMs ? delayMs : null;
    }

    private static long? TimeToLiveOf(string? expiration) => expiration is null ? null
        : long.TryParse(expiration, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long milliseconds)
            && milliseconds is >= 0 and <= EngineLimits.MaxDelayMs ? milliseconds
        : throw Refused($"invalid expiration '{expiration}'", $"use whole milliseconds from 0 to {EngineLimits.MaxDelayMs}");

    private static ProblemException Refused(string what, string advice) => new(Problem.Of(Reason.BadValue, what, advice));
}
