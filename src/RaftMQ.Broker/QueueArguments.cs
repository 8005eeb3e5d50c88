using System.Text;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Broker;

/// <summary>The settings of a queue as the clients of RabbitMQ write them.</summary>
public static class QueueArguments
{
    /// <summary>How often a message may return.</summary>
    public const string DeliveryLimit = "x-delivery-limit";

    /// <summary>The kind of queue, which is only remembered.</summary>
    public const string QueueType = "x-queue-type";

    private const string TimeToLive = "x-message-ttl";
    private const string Expires = "x-expires";
    private const string MaxLength = "x-max-length";
    private const string MaxLengthBytes = "x-max-length-bytes";
    private const string MaxPriority = "x-max-priority";
    private const string SingleActiveConsumer = "x-single-active-consumer";
    private const string DeadLetterExchange = "x-dead-letter-exchange";
    private const string DeadLetterRoutingKey = "x-dead-letter-routing-key";
    private const string Overflow = "x-overflow";
    private const string RejectPublish = "reject-publish";

    /// <summary>Reads the arguments of a declaration, and refuses what RabbitMQ refuses.</summary>
    /// <exception cref="ProblemException">A value is not allowed.</exception>
    public static QueueSettings ReadDeclaration(FieldTable arguments)
    {
        QueueSettings settings = Read(arguments);
        foreach (Field argument in arguments)
        {
            string name = Encoding.UTF8.GetString(argument.Name.Span);
            object? value = argument.ToObject();
            string? advice = (name, value) switch
            {
                (QueueType, not ("classic" or "quorum")) => "use classic or quorum",
                (Overflow, not ("drop-head" or RejectPublish or "reject-publish-dlx")) => $"use drop-head or {RejectPublish}",
                (Expires, 0L) => "use at least 1",
                (DeadLetterExchange or DeadLetterRoutingKey, not string) => "use a text",
                (DeadLetterRoutingKey, _) when settings.DeadLetters is null => $"add {DeadLetterExchange}",
                _ => null,
            };
            settings = advice is not null ? throw Refused($"invalid arg '{name}': {value}", advice)
                : name == QueueType ? settings with { Quorum = value is "quorum" }
                : settings;
        }

        return settings;
    }

    /// <summary>Reads arguments. Those that we do not know are ignored, as in RabbitMQ.</summary>
    /// <exception cref="ProblemException">A value is not allowed.</exception>
    public static QueueSettings Read(FieldTable arguments)
    {
        var settings = new QueueSettings();
        (string? exchange, string? key, string? overflow) = (null, null, null);
        foreach (Field argument in arguments)
        {
            string name = Encoding.UTF8.GetString(argument.Name.Span);
            object? value = argument.ToObject();
            settings = name switch
            {
                TimeToLive => settings with { TimeToLiveMs = Time(name, value) },
                Expires => settings with { ExpiresUnusedMs = Time(name, value) },
                MaxLength => settings with { MaxMessages = Number(name, value, QueueSetting.MaxMessages) },
                MaxLengthBytes => settings with { MaxBytes = Number(name, value, QueueSetting.MaxBytes) },
                MaxPriority => settings with
                {
                    MaxPriority = (int)Math.Min(Number(name, value, new ValueRange(0, byte.MaxValue)), Position.MaxPriority),
                },
                DeliveryLimit => settings with
                {
                    MaxFailures = (int)Number(name, value, new ValueRange(-1, Message.MaxFailures - 1)) + 1,
                },
                QueueType when value is "stream" => throw Refused("streams are not supported", $"leave {QueueType} out"),
                SingleActiveConsumer => settings with { SingleActiveConsumer = value is true },
                _ => settings,
            };
            exchange = name == DeadLetterExchange ? Name(name, value) : exchange;
            key = name == DeadLetterRoutingKey ? Name(name, value) : key;
            overflow = name == Overflow ? value as string : overflow;
        }

        bool hasLimit = settings.MaxMessages is not null || settings.MaxBytes is not null;
        return settings with
        {
            DeadLetters = exchange is null ? null
                : new DeadLetterTarget(Utf8Text.Of(exchange), key is null ? null : Utf8Text.Of(key)),
            Overflow = !hasLimit || overflow is RejectPublish or "reject-publish-dlx" ? QueueOverflow.Reject
                : exchange is null ? QueueOverflow.DropOldest
                : QueueOverflow.DeadLetterOldest,
        };
    }

    /// <summary>The arguments for settings. Settings that RabbitMQ does not have are left
    /// out.</summary>
    public static IEnumerable<KeyValuePair<string, object?>> Write(QueueSettings settings)
    {
        bool hasLimit = settings.MaxMessages is not null || settings.MaxBytes is not null;
        (string Name, object? Value)[] arguments =
        [
            (TimeToLive, settings.TimeToLiveMs),
            (Expires, settings.ExpiresUnusedMs == 0 ? null : settings.ExpiresUnusedMs),
            (MaxLength, settings.MaxMessages),
            (MaxLengthBytes, settings.MaxBytes),
            (Overflow, hasLimit && settings.Overflow == QueueOverflow.Reject ? RejectPublish : null),
            (MaxPriority, settings.MaxPriority == 0 ? null : (long)settings.MaxPriority),
            (DeliveryLimit, settings.MaxFailures == QueueSettings.Default.MaxFailures ? null : DeliveryLimitOf(settings)),
            (SingleActiveConsumer, settings.SingleActiveConsumer ? true : null),
            (DeadLetterExchange, settings.DeadLetters?.Exchange.ToString()),
            (DeadLetterRoutingKey, settings.DeadLetters?.RoutingKey?.ToString()),
            (QueueType, settings.Quorum is null ? null : TypeOf(settings)),
        ];
        return arguments
            .Where(argument => argument.Value is not null)
            .Select(argument => KeyValuePair.Create(argument.Name, argument.Value));
    }

    /// <summary>The kind of queue that clients see.</summary>
    public static string TypeOf(QueueSettings settings) => settings.Quorum is false ? "classic" : "quorum";

    /// <summary>
    /// How often a message may return and still be delivered again; −1 for no limit. RabbitMQ
    /// counts the allowed returns. RaftMQ also counts the last failure, so its value is one higher.
    /// </summary>
    public static long DeliveryLimitOf(QueueSettings settings) => settings.MaxFailures - 1;

    /// <summary>
    /// A time in milliseconds. NServiceBus and Celery have queues for delays of many years, which
    /// count as the longest time that we know.
    /// </summary>
    private static long Time(string name, object? value) =>
        Math.Min(Number(name, value, new ValueRange(0, long.MaxValue)), EngineLimits.MaxDelayMs);

    /// <summary>The name of an exchange or a routing key; null if the value is no text.</summary>
    internal static string? Name(string name, object? value) =>
        value is string text && Encoding.UTF8.GetByteCount(text) > byte.MaxValue
            ? throw Refused($"invalid arg '{name}'", $"use at most {byte.MaxValue} bytes") : value as string;

    private static long Number(string name, object? value, QueueSetting setting) =>
        Number(name, value, QueueSettings.RangeOf(setting));

    private static long Number(string name, object? value, ValueRange range) =>
        value is long number && range.Contains(number) ? number
            : throw Refused($"invalid arg '{name}': {value}", $"use a whole number from {range.Min} to {range.Max}");

    private static ProblemException Refused(string what, string advice) => new(Problem.Of(Reason.BadValue, what, advice));
}
