namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// One subscription of an MQTT session (MQTT 5.0, section 3.8.3.1). The engine stores it as a binding from <c>amq.topic</c> to
/// the queue of the session. The engine obeys the QoS and No Local while it routes, and the node obeys all options.
/// </summary>
/// <param name="Text">The filter as the client has written it, for example <c>a/+/b</c> or <c>$share/workers/a/#</c>. It must be
/// valid, and has at most 255 bytes.</param>
/// <param name="Qos">The highest QoS with which the client gets the messages, 0 to 2.</param>
public readonly record struct SessionFilter(Utf8Text Text, int Qos)
{
    public const int MaxIdentifier = 268_435_455;

    /// <summary>The longest shared subscription whose queue has a valid name, in bytes.</summary>
    public const int MaxSharedBytes = QueueName.MaxBytes - 4;

    private const string FilterArgument = "x-mqtt-filter";
    private const string QosArgument = "x-mqtt-qos";
    private const string NoLocalArgument = "x-mqtt-no-local";
    private const string RetainArgument = "x-mqtt-retain-as-published";
    private const string IdentifierArgument = "x-mqtt-identifier";

    /// <summary>
    /// The routing key of the binding that makes a session a member of a shared subscription. No MQTT client can publish with it.
    /// </summary>
    private static readonly Utf8Text MemberKey = Utf8Text.Of("$share");

    /// <summary>Whether the client does not want its own messages.</summary>
    public bool NoLocal { get; init; }

    public bool RetainAsPublished { get; init; }

    /// <summary>The subscription identifier; 0 for none.</summary>
    public int Identifier { get; init; }

    public bool IsShared => Text.Bytes.Span.StartsWith(SharePrefix);

    /// <summary>The part of <see cref="Text"/> that matches topics: for a shared subscription, what follows its name.</summary>
    public Utf8Text TopicFilter => !IsShared ? Text
        : new(Text.Bytes[(SharePrefix.Length + Text.Bytes.Span[SharePrefix.Length..].IndexOf((byte)'/') + 1)..]);

    /// <summary>The routing key of the binding to the session's queue.</summary>
    internal Utf8Text RoutingKey => IsShared ? MemberKey : MqttTopics.PatternOf(Text);

    private static ReadOnlySpan<byte> SharePrefix => "$share/"u8;

    /// <summary>The queue of a shared subscription, for example <c>mqtt-share-workers/a/#</c>.</summary>
    public QueueName SharedQueue(uint virtualHost) =>
        new((byte[])[.. "mqtt-share-"u8, .. Text.Bytes.Span[SharePrefix.Length..]], virtualHost);

    /// <summary>Reads the arguments of a binding to the queue of a session.</summary>
    public static SessionFilter Of(FieldTable arguments)
    {
        var filter = default(SessionFilter);
        foreach (Field field in arguments)
        {
            filter = Encoding.UTF8.GetString(field.Name.Span) switch
            {
                FilterArgument => filter with { Text = new(field.Value) },
                QosArgument => filter with { Qos = (int)(long)field.ToObject()! },
                NoLocalArgument => filter with { NoLocal = true },
                RetainArgument => filter with { RetainAsPublished = true },
                IdentifierArgument => filter with { Identifier = (int)(long)field.ToObject()! },
                _ => filter,
            };
        }

        return filter;
    }

    /// <summary>Options with their default values are left out, because each argument costs memory.</summary>
    internal FieldTable ToArguments()
    {
        KeyValuePair<string, object?>[] all =
        [
            new(FilterArgument, $"{Text}"),
            new(QosArgument, (long)Qos),
            new(NoLocalArgument, NoLocal),
            new(RetainArgument, RetainAsPublished),
            new(IdentifierArgument, (long)Identifier),
        ];
        return FieldTable.Of(all.Where(argument => argument.Value is not (false or 0L)));
    }

    internal void Write(PayloadWriter writer)
    {
        writer.Text(Text);
        writer.Number(Qos);
        writer.Flags(NoLocal, RetainAsPublished);
        writer.Number(Identifier);
    }

    internal static SessionFilter Read(ref PayloadReader reader)
    {
        var filter = new SessionFilter(reader.Text(), (int)reader.Number(2));
        (bool noLocal, bool retainAsPublished) = reader.Flags();
        reader.Require(new QueueName(filter.Text.Bytes).IsValid);
        return filter with
        {
            NoLocal = noLocal,
            RetainAsPublished = retainAsPublished,
            Identifier = (int)reader.Number(MaxIdentifier),
        };
    }
}

/// <summary>When a subscription gets the retained messages. The numbers are those of MQTT 5.0, section 3.8.3.1.</summary>
public enum RetainHandling
{
    Always,
    IfNew,
    Never,
}
