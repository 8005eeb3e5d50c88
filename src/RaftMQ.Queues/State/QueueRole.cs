namespace RaftMQ.Queues.State;

/// <summary>
/// What a queue is for. The numbers are part of the snapshot format. <see cref="QueueTraits"/> says how each role behaves.
/// </summary>
/// <remarks>
/// The engine creates the queues of MQTT itself (src/RaftMQ.Mqtt/README.md#sessions). Other clients cannot consume from them,
/// bind them or publish to them by name, because that would bypass the topic permissions.
/// </remarks>
public enum QueueRole : byte
{
    /// <summary>A client has declared the queue, or it is a delay queue.</summary>
    Ordinary,

    /// <summary>The queue is the session of an MQTT client; see <see cref="ClaimQueue"/>.</summary>
    Session,

    /// <summary>The queue has the messages of a shared subscription. It ends when no session is a member.</summary>
    SharedSubscription,

    /// <summary>The queue has the retained messages of its virtual host, one for each topic.</summary>
    Retained,

    /// <summary>The queue has the messages of an entry of the trash. It has no name that a client could use.</summary>
    Trash,
}

/// <summary>The names of the queues of MQTT.</summary>
public static class MqttQueues
{
    public const string Retained = "mqtt-retained";

    /// <summary>The longest client id whose session has a valid name, in bytes.</summary>
    public const int MaxClientIdBytes = QueueName.MaxBytes - 22;

    /// <summary>
    /// The <see cref="QueueInfo.OwningUser"/> of a shared subscription. Its members come and go, so only administrators may look
    /// at its messages or remove them.
    /// </summary>
    public const ulong NoUser = ulong.MaxValue;

    /// <summary>
    /// The length at which a queue without a length limit drops messages that it would deliver with QoS 0. So one slow dashboard
    /// cannot fill the broker.
    /// </summary>
    public const int MaxQos0Messages = 100_000;

    /// <summary>The <see cref="ClaimQueue.MaxMessages"/> of a session without a length limit.</summary>
    public const long NoLimit = EngineLimits.Highest;

    /// <summary>
    /// The <see cref="ClaimQueue.ExpiryMs"/> of an <em>open-ended</em> session, for which nobody has chosen an expiry. A client
    /// of MQTT 5 names whole seconds, so it cannot ask for this value. An older cluster takes it for ten years.
    /// </summary>
    public const long OpenEndedMs = EngineLimits.MaxDelayMs - 1;

    /// <summary>
    /// RabbitMQ's expiry for MQTT 3, and ours until cluster version 4. An open-ended session that is offline for this long is
    /// <em>dormant</em>: it may be evicted when other clients need its room.
    /// </summary>
    public const long DormantAfterMs = 24 * 60 * 60 * 1_000;

    internal const string SharedPrefix = "mqtt-share-";

    // RabbitMQ's name, so that permissions and policies for its sessions go on working.
    internal const string SessionPrefix = "mqtt-subscription-";
    private const string SessionSuffix = "qos1";

    private static readonly Utf8Text RetainedInUtf8 = Utf8Text.Of(Retained);

    public static QueueName RetainedOf(uint virtualHost) => new(RetainedInUtf8.Bytes, virtualHost);

    /// <summary>Whether a name stands for the wills of a virtual host, which wait in the exchange of MQTT.</summary>
    public static bool HasWills(QueueName name) => name.IsOfExchange && new Utf8Text(name.Utf8) == MqttTopics.Exchange;

    public static QueueName SessionOf(string clientId, uint virtualHost) =>
        QueueName.Of($"{SessionPrefix}{clientId}{SessionSuffix}", virtualHost);

    /// <summary>Whether <see cref="SessionOf"/> gives this name to some client id.</summary>
    public static bool IsNameOfSession(string name) => name.Length > SessionPrefix.Length + SessionSuffix.Length
        && RoleByName(name) == QueueRole.Session && name.EndsWith(SessionSuffix, StringComparison.Ordinal);

    /// <summary>The role that a name suggests. An ordinary queue may have such a name, too.</summary>
    public static QueueRole RoleByName(string name) => name switch
    {
        Retained => QueueRole.Retained,
        _ when name.StartsWith(SessionPrefix, StringComparison.Ordinal) => QueueRole.Session,
        _ when name.StartsWith(SharedPrefix, StringComparison.Ordinal) => QueueRole.SharedSubscription,
        _ => QueueRole.Ordinary,
    };

    /// <param name="session">The name of a queue with the role <see cref="QueueRole.Session"/>.</param>
    public static string ClientIdOf(QueueName session) => Encoding.UTF8.GetString(Utf8ClientIdOf(session));

    /// <summary>The declaration of a session. Its limit is an argument and no override, so that a policy can lower it.</summary>
    internal static QueueDeclaration DeclarationOf(long maxMessages, ClusterFeatures features)
    {
        bool hasLimit = maxMessages != NoLimit || !features.KeepsSessionMessages;
        FieldTable arguments = hasLimit ? FieldTable.Of([new("x-max-length", maxMessages)]) : default;
        return new QueueDeclaration(QueueType.Classic, arguments, durable: true, autoDelete: false);
    }

    /// <summary>
    /// The declaration of a session that an earlier version may have made. That version stored its default limit like a chosen
    /// one. If somebody has chosen the same number, the limit returns with the client's next connection.
    /// </summary>
    internal static QueueDeclaration DeclarationOfStored(long maxMessages, ClusterFeatures features) =>
        DeclarationOf(maxMessages == MaxQos0Messages && features.KeepsSessionMessages ? NoLimit : maxMessages, features);

    /// <summary>Empty if the name is too short for a session. Only a test makes such a claim.</summary>
    internal static ReadOnlySpan<byte> Utf8ClientIdOf(QueueName session) =>
        session.Utf8.Length > SessionPrefix.Length + SessionSuffix.Length
            ? session.Utf8.Span[SessionPrefix.Length..^SessionSuffix.Length]
            : default;

    /// <summary>The topic filter in the name of the queue of a shared subscription.</summary>
    internal static ReadOnlySpan<byte> FilterOf(QueueName shared) =>
        shared.Utf8.Span[(shared.Utf8.Span.IndexOf((byte)'/') + 1)..];
}
