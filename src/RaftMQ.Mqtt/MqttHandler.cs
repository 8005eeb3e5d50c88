namespace RaftMQ.Mqtt;

/// <summary>Serves MQTT 3.1, 3.1.1 and 5 on the connections of a listener.</summary>
public sealed class MqttHandler(MessageBroker broker, MqttOptions options, ILogger logger)
    : ProtocolHandler("mqtt", broker, options, logger)
{
    internal new MqttOptions Options => (MqttOptions)base.Options;

    /// <summary>When the node has started, as a timestamp of its clock.</summary>
    internal long StartTimestamp { get; } = broker.Clock.GetTimestamp();

    /// <summary>The last connection on this node that has claimed each session, until it has ended the session.</summary>
    internal SessionOwners<SessionOwner> Owners { get; } = new();

    /// <inheritdoc/>
    protected override Task ServeAsync(ConnectionContext socket, CancellationToken stopping) =>
        RunAsync(new MqttConnection(socket, this), stopping);
}

public sealed record MqttOptions : ConnectionOptions
{
    public MqttOptions()
    {
        // Devices are many, and their messages are small.
        ConnectionBytes = 16 * 1024;

        // A whole fleet reconnects at once after a fail-over. So only the free connections limit the number of handshakes.
        MaxHandshakes = int.MaxValue;
    }

    /// <summary>How long a session stays without a connection at most. Null lets each client of MQTT 5 decide.</summary>
    public long? MaxSessionExpiryMs { get; init; }

    /// <summary>How long a persistent session of MQTT 3 stays. Its client cannot ask for an expiry.</summary>
    public long Mqtt3SessionExpiryMs => MaxSessionExpiryMs ?? MqttQueues.OpenEndedMs;

    /// <summary>
    /// The number of waiting messages at which a session drops its oldest, whatever their QoS. With 0, only
    /// <see cref="MqttQueues.MaxQos0Messages"/> applies.
    /// </summary>
    public long MaxQueuedMessages { get; init; }

    /// <summary>The virtual host of a client whose user name has no prefix <c>vhost:</c>.</summary>
    public string VirtualHost { get; init; } = "/";

    /// <summary>The version of the program, for <c>$SYS/broker/version</c>.</summary>
    public string Version { get; init; } = "";
}

/// <summary>A feature of a connection that is a WebSocket. A browser opens it for any page that asks.</summary>
/// <param name="IsOtherSite">Whether the page belongs to another site than this node.</param>
/// <param name="MayBeRemote">See <see cref="Credentials.MayBeRemote"/>.</param>
public sealed record WebSocketOrigin(bool IsOtherSite, bool MayBeRemote);
