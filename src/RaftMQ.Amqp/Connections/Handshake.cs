namespace RaftMQ.Amqp.Connections;

/// <summary>Opens a connection: capabilities, login, limits and virtual host (AMQP 0-9-1, section 2.2.4).</summary>
internal sealed class Handshake(AmqpConnection connection, FrameReader frames, ConnectionContext socket)
{
    private const int LowestFrameBytes = 4_096;

    private static readonly byte[] ProtocolHeader = [.. "AMQP"u8, 0, 0, 9, 1];

    /// <summary>The header of AMQP 0-9. Perl's clients send it, but speak 0-9-1. RabbitMQ accepts that.</summary>
    private static readonly byte[] OlderProtocolHeader = [.. "AMQP"u8, 1, 1, 0, 9];

    /// <summary>The server's capabilities. Clients look for these names.</summary>
    private static readonly string[] Capabilities =
    [
        "publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify", "connection.blocked",
        "consumer_priorities", "authentication_failure_close", "per_consumer_qos", "direct_reply_to",
    ];

    private readonly Sasl _sasl = new(socket, offersAnonymous: connection.Handler.Broker.AllowsAnonymous);
    private readonly AmqpOptions _options = connection.Options;

    public string Mechanism { get; private set; } = "";

    /// <summary>The negotiated heartbeat interval; 0 for no heartbeats.</summary>
    public int HeartbeatSeconds { get; private set; }

    /// <summary>The properties that the client has sent in <c>connection.start-ok</c>.</summary>
    public FieldTable ClientProperties { get; private set; }

    /// <summary>
    /// Reads the protocol header, and returns whether it is that of AMQP 0-9-1. If not, sends the correct header to the client,
    /// as the specification requires.
    /// </summary>
    public static async Task<bool> IsAmqpAsync(AmqpConnection connection)
    {
        PipeReader input = connection.Socket.Transport.Input;
        ReadResult read = await input.ReadAtLeastAsync(ProtocolHeader.Length);
        byte[] first = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, ProtocolHeader.Length)).ToArray();
        bool isAmqp = first.SequenceEqual(ProtocolHeader) || first.SequenceEqual(OlderProtocolHeader);
        input.AdvanceTo(isAmqp ? read.Buffer.GetPosition(ProtocolHeader.Length) : read.Buffer.End);
        if (!isAmqp)
        {
            connection.Outbox.Send(ProtocolHeader);
            RecordWrongHeader(connection.Errors, first);
        }

        return isAmqp;
    }

    /// <summary>Runs the handshake. When the task completes, the caller may send <c>connection.open-ok</c>.</summary>
    /// <exception cref="AmqpException">The client may not connect.</exception>
    public async Task RunAsync()
    {
        connection.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionStart, writer =>
        {
            writer.Octet(0);
            writer.Octet(9);
            writer.LongBytes(ServerProperties().Encoded.Span);
            writer.LongBytes(Encoding.ASCII.GetBytes(_sasl.Mechanisms));
            writer.LongBytes("en_US"u8);
        }));
        BrokerSession login = await LogInAsync(await ReadStartOkAsync());
        connection.Errors.User = login.Caller.Login.User;
        connection.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionTune, writer =>
        {
            writer.Short((ushort)_options.MaxChannels);
            writer.Long((uint)_options.MaxFrameBytes);
            writer.Short((ushort)_options.HeartbeatSeconds);
        }));
        int maxFrameBytes = Tune(await frames.ReadMethodAsync(AmqpMethod.ConnectionTuneOk));
        ConnectedSession session = await OpenAsync(login, await frames.ReadMethodAsync(AmqpMethod.ConnectionOpen));

        // The memory of large frames is counted for a virtual host, so large frames are allowed only after connection.open.
        if (!connection.TryOpen(session))
        {
            throw Refusals.Of(connection.Memory);
        }

        connection.MaxFrameBytes = maxFrameBytes;
    }

    private static void RecordWrongHeader(ConnectionErrors errors, ReadOnlySpan<byte> first)
    {
        if (WrongPort.Explain(first, "amqp") is { } advice)
        {
            errors.RecordAbort(advice);
        }
        else if (first.StartsWith("AMQP"u8))
        {
            errors.RecordAbort("the client speaks another version of AMQP; use a library for AMQP 0-9-1 or 1.0");
        }
        else if (!first.IsEmpty)
        {
            // Health checks and port scanners do this.
            errors.RecordAbort("the client does not speak AMQP; check its port", isRoutine: true);
        }
    }

    private FieldTable ServerProperties() => FieldTable.Of(
    [
        .. connection.ServerProperties(),
        new("capabilities", FieldTable.Of(Capabilities.Select(name => new KeyValuePair<string, object?>(name, true)))),
    ]);

    private async Task<ReadOnlyMemory<byte>> ReadStartOkAsync()
    {
        try
        {
            return await frames.ReadMethodAsync(AmqpMethod.ConnectionStartOk);
        }
        catch (Exception left) when (left is not AmqpException && _sasl.AdviceIfClientLeaves is { } advice)
        {
            connection.Errors.RecordAbort(advice);
            throw;
        }
    }

    private async Task<BrokerSession> LogInAsync(ReadOnlyMemory<byte> arguments)
    {
        (Credentials credentials, bool wantsReason) = ReadLogin(arguments);
        try
        {
            return await connection.WaitForNodeAsync(
                () => connection.Handler.Broker.LogInAsync(credentials, connection).AsTask());
        }
        catch (ProblemException refused) when (!refused.Problem.IsAccessDenied)
        {
            throw new AmqpException(ReplyCode.ConnectionForced, refused.Problem.Text);
        }
        catch (ProblemException refused)
        {
            // A client without the capability authentication_failure_close expects that the socket just closes.
            string reason = $"Login was refused using authentication mechanism {Mechanism}. "
                + $"For details see the broker logfile. The reason: {refused.Problem.What}";
            throw wantsReason ? new AmqpException(ReplyCode.AccessRefused, reason) { IsRecorded = true }
                : new ConnectionAbortedException(reason);
        }
    }

    private (Credentials Credentials, bool WantsReason) ReadLogin(ReadOnlyMemory<byte> arguments)
    {
        var reader = new ArgumentReader(arguments);
        FieldTable properties = reader.Table();
        ClientProperties = new FieldTable(properties.Encoded.ToArray());
        connection.Errors.ClientName = ValueOf(properties, "connection_name") as string;
        Mechanism = reader.ShortText();
        ReadOnlyMemory<byte> response = reader.LongBytes();
        connection.WantsCancels = HasCapability(properties, "consumer_cancel_notify");
        connection.WantsBlocked = HasCapability(properties, "connection.blocked");
        connection.WantsToImpersonate = ValueOf(properties, HeaderNames.Impersonate) is true;
        (Credentials credentials, string? refusal) = _sasl.Read(Mechanism, response);
        return refusal is null ? (credentials, HasCapability(properties, "authentication_failure_close"))
            : throw new AmqpException(ReplyCode.AccessRefused, refusal);
    }

    private static bool HasCapability(FieldTable properties, string name) =>
        ValueOf(properties, "capabilities") is FieldTable capabilities && ValueOf(capabilities, name) is true;

    private static object? ValueOf(FieldTable table, string name)
    {
        byte[] wanted = Encoding.ASCII.GetBytes(name);
        foreach (Field field in table)
        {
            if (field.Name.Span.SequenceEqual(wanted))
            {
                return field.ToObject();
            }
        }

        return null;
    }

    private int Tune(ReadOnlyMemory<byte> arguments)
    {
        var reader = new ArgumentReader(arguments);
        reader.Short();
        uint frameBytes = reader.Long();
        HeartbeatSeconds = reader.Short();
        return frameBytes == 0 ? _options.MaxFrameBytes
            : frameBytes >= LowestFrameBytes ? (int)Math.Min(frameBytes, (uint)_options.MaxFrameBytes)
            : throw new AmqpException(
                ReplyCode.NotAllowed,
                $"negotiated frame_max = {frameBytes} is lower than the minimum allowed value ({LowestFrameBytes})");
    }

    private async Task<ConnectedSession> OpenAsync(BrokerSession login, ReadOnlyMemory<byte> arguments)
    {
        var name = new Utf8Text(new ArgumentReader(arguments).ShortBytes().ToArray());
        try
        {
            return await connection.WaitForNodeAsync(() => login.OpenAsync(connection, name));
        }
        catch (ProblemException refused) when (
            refused.Problem.IsAccessDenied || refused.Problem.Reason == Reason.NoSuchVirtualHost)
        {
            string reason = refused.Problem.IsAccessDenied
                ? $"access to vhost '{name}' refused for user '{login.Caller.Login.User}'"
                : $"vhost {name} not found";
            throw new AmqpException(ReplyCode.NotAllowed, reason) { Method = AmqpMethod.ConnectionOpen, Cause = refused.Problem };
        }
        catch (ProblemException refused)
        {
            throw Refusals.Of(refused.Problem, $"vhost '{name}'");
        }
    }
}
