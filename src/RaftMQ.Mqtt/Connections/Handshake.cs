using RaftMQ.Node;

namespace RaftMQ.Mqtt.Connections;

/// <summary>Executes a CONNECT (§3.1.4): it checks the packet, logs the client in, and claims its session.</summary>
internal sealed class Handshake(MqttConnection connection, ConnectPacket connect)
{
    private readonly long _expiryMs = connect.Version == MqttVersion.V5 ? connection.ExpiryMsOf(connect.SessionExpirySeconds)
        : connect.CleanStart ? 0 : connection.Options.Mqtt3SessionExpiryMs;

    public string ClientId { get; } =
        connect.ClientId.Length > 0 ? connect.ClientId : $"raftmq-{Convert.ToHexStringLower(RandomId.DrawBytes(12))}";

    /// <summary>Refuses a client whose first packet is not CONNECT [MQTT-3.1.0-1].</summary>
    /// <exception cref="MqttException">The text says what the client seems to speak.</exception>
    public static void RequireConnect(ReadOnlySpan<byte> first)
    {
        if (WrongPort.Explain(first, "mqtt") is { } advice)
        {
            throw MqttException.ProtocolError(advice);
        }

        if (first.IsEmpty || (PacketType)(first[0] >> 4) == PacketType.Connect)
        {
            return;
        }

        // Health checks and port scanners send other bytes.
        throw first.StartsWith("GET "u8)
            ? MqttException.ProtocolError("the client speaks HTTP; MQTT over WebSocket has its own port (webMqttListen)")
            : new MqttException(ReasonCode.ProtocolError, "the first packet is not CONNECT; check the port") { IsRoutine = true };
    }

    /// <summary>Checks the packet, logs the client in, and opens its virtual host.</summary>
    /// <exception cref="MqttException">The client may not connect.</exception>
    public async Task<ConnectedSession> OpenAsync()
    {
        if (connect.AuthenticationMethod is not null)
        {
            throw new MqttException(
                ReasonCode.BadAuthenticationMethod, "AUTH is not supported; send a password or a token, or use a certificate");
        }

        if (Encoding.UTF8.GetByteCount(ClientId) > MqttQueues.MaxClientIdBytes)
        {
            throw new MqttException(
                ReasonCode.ClientIdentifierNotValid, $"the client id has more than {MqttQueues.MaxClientIdBytes} bytes");
        }

        connection.Errors.ClientName = ClientId;

        // As in RabbitMQ, the last colon separates the virtual host from the user.
        string name = connect.UserName ?? "";
        int colon = name.LastIndexOf(':');
        BrokerSession login = await LogInAsync(name[(colon + 1)..]);
        connection.Errors.User = login.Caller.Login.User;
        return await OpenAsync(login, colon < 0 ? connection.Options.VirtualHost : name[..colon]);
    }

    /// <exception cref="MqttException">The will is not valid.</exception>
    /// <exception cref="ProblemException">The will is not permitted.</exception>
    public async Task<ClaimOptions> ToClaimAsync()
    {
        long willDelayMs = Math.Min((connect.Will?.DelaySeconds ?? 0) * 1_000L, EngineLimits.MaxDelayMs);
        long maxMessages = connection.Options.MaxQueuedMessages is > 0 and var limit ? limit : MqttQueues.NoLimit;
        return new(connect.CleanStart, _expiryMs, maxMessages, await WillAsync(), willDelayMs);
    }

    /// <summary>Claims the session. From then on the former connection is closed, and the will is in force.</summary>
    /// <returns>Null if the session has a newer connection.</returns>
    /// <exception cref="MqttException">The client may not have the session.</exception>
    public async Task<Claimed?> ClaimAsync(ClaimOptions options, long arrivedAt)
    {
        try
        {
            return await connection.MqttSession.ClaimAsync(
                connection.Deliveries.Subscription, Deliveries.Prefetch, options, arrivedAt);
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.QueueLocked)
        {
            throw new MqttException(
                ReasonCode.NotAuthorized,
                "another user has a session with this client id, or a queue has the session's name; choose another client id");
        }
    }

    public ConnAckPacket Accept(bool isResumed) => new()
    {
        SessionPresent = isResumed,
        SessionExpirySeconds = _expiryMs / 1_000 == connect.SessionExpirySeconds ? null : (uint)(_expiryMs / 1_000),
        AssignedClientId = connect.ClientId.Length == 0 ? ClientId : null,
        ReceiveMaximum = Publishes.MaxUnfinished,
        MaximumPacketSize = (uint)connection.MaxPacketBytes,
        TopicAliasMaximum = Publishes.MaxAliases,
    };

    /// <summary>What the list of connections shows. It has neither the password nor the payload of the will.</summary>
    public FieldTable ToProperties()
    {
        KeyValuePair<string, object?>[] all =
        [
            new("connection_name", ClientId),
            new("client_id", ClientId),
            new("mqtt_version", connect.Version switch { MqttVersion.V31 => "3.1", MqttVersion.V311 => "3.1.1", _ => "5.0" }),
            new("bridge", connect.IsBridge ? true : null),
            new("clean_start", connect.CleanStart),
            new("session_expiry_ms", _expiryMs),
            new("will_topic", connect.Will?.Topic),
            new("will_qos", (long?)connect.Will?.Qos),
            new("will_retain", connect.Will?.Retain),
            new("will_delay_seconds", (long?)connect.Will?.DelaySeconds),
        ];
        return FieldTable.Of(all.Where(property => property.Value is not null));
    }

    private async Task<BrokerSession> LogInAsync(string user)
    {
        WebSocketOrigin? origin = connection.Socket.Features.Get<WebSocketOrigin>();
        CertificateLogin? certificate = connection.Socket.Features.Get<CertificateLogin>();
        string? secret = connect.Password is { Length: > 0 } password ? Encoding.UTF8.GetString(password) : null;
        var credentials = new Credentials((connection.Socket.RemoteEndPoint as IPEndPoint)?.Address)
        {
            User = user.Length > 0 ? user : null,

            // A name without a password must not pass as the guest.
            Secret = secret ?? (user.Length > 0 && certificate is null ? "" : null),
            Certificate = certificate,
            MayBeRemote = origin?.MayBeRemote ?? false,
        };

        // Any web page knows the guest's password, and a browser sends its client certificate for any page. So neither counts if
        // the page is from another site.
        if (origin is { IsOtherSite: true } && (secret is null || user == Login.Guest.User))
        {
            throw new MqttException(
                ReasonCode.NotAuthorized,
                "a web page from another site must send the password or the token of a user other than guest");
        }

        if (credentials.IsEmpty && connection.Handler.Broker.Options.Policy.AnonymousDevice is { } anonymous)
        {
            credentials = credentials with { User = anonymous.UserName, Secret = anonymous.Password };
        }

        try
        {
            return await connection.Handler.Broker.LogInAsync(credentials, connection);
        }
        catch (ProblemException refused) when (refused.Problem.IsAccessDenied)
        {
            throw RefusalOfLogin(credentials, refused.Problem);
        }
    }

    /// <summary>The broker has recorded the refusal already.</summary>
    public static MqttException RefusalOfLogin(in Credentials shown, Problem problem) => new(
        shown.Secret is null || problem.Reason == Reason.TooManyFailedLogins
            ? ReasonCode.NotAuthorized : ReasonCode.BadUserNameOrPassword,
        problem.What ?? problem.Text)
    {
        IsRecorded = true,
    };

    private async Task<ConnectedSession> OpenAsync(BrokerSession login, string virtualHost)
    {
        if (Encoding.UTF8.GetByteCount(virtualHost) > byte.MaxValue)
        {
            throw new MqttException(ReasonCode.NotAuthorized, $"the name of the vhost has more than {byte.MaxValue} bytes");
        }

        try
        {
            return await login.OpenAsync(connection, Utf8Text.Of(virtualHost), ClientId);
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.NoSuchVirtualHost)
        {
            throw new MqttException(ReasonCode.NotAuthorized, refused.Problem.Text);
        }
    }

    private async Task<NewMessage?> WillAsync()
    {
        if (connect.Will is not { } will)
        {
            return null;
        }

        byte[] topic = Encoding.UTF8.GetBytes(will.Topic);
        MessageMapping.RequirePublishable(topic);
        var content = new MessageContent(MqttTopics.Exchange.Bytes, MqttTopics.SwapSeparators(new(topic)).Bytes, will.Payload)
        {
            Properties = MessageMapping.Encode(ClientId, will.Qos, will.Retain, will.Properties),
        };
        NewMessage message = NewMessage.From(connection.Session.VirtualHost.Id, content, connection.Session.Caller);
        if (!message.Key.IsEmpty)
        {
            throw new MqttException(ReasonCode.ImplementationSpecificError, "a will cannot replace or cancel messages by a key");
        }

        if (message.HasDeliveryTime)
        {
            throw new MqttException(
                ReasonCode.ImplementationSpecificError, "a will cannot have a delivery time; use the Will Delay Interval");
        }

        try
        {
            await connection.Session.CheckPublishAsync(message);
            return message with { Retains = will.Retain };
        }
        catch (ProblemException refused)
            when (refused.Problem.Reason == Reason.NotPermitted && MessageMapping.IsStateOfBridge(topic))
        {
            connection.Record(Refusals.OfBridgeState(refused.Problem));
            return null;
        }
    }
}
