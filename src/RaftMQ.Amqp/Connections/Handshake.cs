using System.Text;
using Microsoft.AspNetCore.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Opens a connection: capabilities, login, limits and virtual host (AMQP 0-9-1, section 2.2.4).
/// </summary>
internal sealed class Handshake(
    ClientSession session, AmqpOptions options, MessageBroker access, FrameReader frames, ConnectionContext client)
{
    private const int LowestFrameBytes = 4_096;

    /// <summary>The largest frame before the connection is open, as in RabbitMQ. A login with a JWT needs that much.</summary>
    private const int FirstFrameBytes = 8_192;

    /// <summary>What we are able to do. Clients look for these names.</summary>
    private static readonly string[] Capabilities =
    [
        "publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify", "connection.blocked",
        "consumer_priorities", "authentication_failure_close", "per_consumer_qos", "direct_reply_to",
    ];

    private readonly Sasl _sasl = new(client);

    /// <summary>How the client has logged in.</summary>
    public string Mechanism { get; private set; } = "";

    /// <summary>How often both sides say that they are alive, in seconds; 0 for never.</summary>
    public int HeartbeatSeconds { get; private set; }

    /// <summary>What the client says about itself.</summary>
    public FieldTable ClientProperties { get; private set; }

    /// <summary>Ends when the client may have its connection.open-ok.</summary>
    /// <exception cref="AmqpException">The client may not connect.</exception>
    public async Task RunAsync()
    {
        session.MaxFrameBytes = FirstFrameBytes;
        session.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionStart, writer =>
        {
            writer.Octet(0);
            writer.Octet(9);
            writer.LongBytes(ServerProperties().Encoded.Span);
            writer.LongBytes(Encoding.ASCII.GetBytes(_sasl.Mechanisms));
            writer.LongBytes("en_US"u8);
        }));
        await LogInAsync(await frames.ReadMethodAsync(AmqpMethod.ConnectionStartOk));
        session.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionTune, writer =>
        {
            writer.Short((ushort)options.MaxChannels);
            writer.Long((uint)options.MaxFrameBytes);
            writer.Short((ushort)options.HeartbeatSeconds);
        }));
        int maxFrameBytes = Tune(await frames.ReadMethodAsync(AmqpMethod.ConnectionTuneOk));
        await OpenAsync(await frames.ReadMethodAsync(AmqpMethod.ConnectionOpen));

        // Large frames count for a virtual host. So they come after connection.open.
        session.Memory.Open(session.VirtualHost.Number);
        session.Pause.Epoch = session.VirtualHost.Epoch;
        session.MaxFrameBytes = maxFrameBytes;
    }

    private FieldTable ServerProperties() => FieldTable.Of(
    [
        new("product", "RaftMQ"),
        new("version", options.Version),
        new("platform", ".NET"),
        new("node", options.Node.ToString()),
        new("capabilities", FieldTable.Of(Capabilities.Select(name => new KeyValuePair<string, object?>(name, true)))),
    ]);

    private async Task LogInAsync(ReadOnlyMemory<byte> arguments)
    {
        (Credentials shown, bool wantsReason) = ReadLogin(arguments);
        try
        {
            session.Caller = (await access.LogInAsync(shown, CancellationToken.None)).ForConnection();
        }
        catch (ProblemException refused)
        {
            throw !refused.Problem.IsAccessDenied ? Refusals.Of(refused.Problem) : new LoginRefusedException(
                $"Login was refused using authentication mechanism {Mechanism}: {refused.Problem.What}", wantsReason);
        }
    }

    private (Credentials Shown, bool WantsReason) ReadLogin(ReadOnlyMemory<byte> arguments)
    {
        var reader = new ArgumentReader(arguments);
        FieldTable properties = reader.Table();
        ClientProperties = new FieldTable(properties.Encoded.ToArray());
        Mechanism = reader.ShortText();
        ReadOnlyMemory<byte> response = reader.LongBytes();
        session.WantsCancels = HasCapability(properties, "consumer_cancel_notify");
        session.Pause.WantsNotices = HasCapability(properties, "connection.blocked");
        return (_sasl.Read(Mechanism, response), HasCapability(properties, "authentication_failure_close"));
    }

    private static bool HasCapability(FieldTable properties, string name)
    {
        foreach (Field property in properties)
        {
            if (property.Name.Span.SequenceEqual("capabilities"u8) && property.ToObject() is FieldTable capabilities)
            {
                foreach (Field capability in capabilities)
                {
                    if (capability.Name.Span.SequenceEqual(Encoding.ASCII.GetBytes(name)))
                    {
                        return capability.ToObject() is true;
                    }
                }
            }
        }

        return false;
    }

    /// <returns>The largest frame in bytes.</returns>
    private int Tune(ReadOnlyMemory<byte> arguments)
    {
        var reader = new ArgumentReader(arguments);
        reader.Short();
        uint frameBytes = reader.Long();
        HeartbeatSeconds = reader.Short();
        return frameBytes == 0 ? options.MaxFrameBytes
            : frameBytes >= LowestFrameBytes ? (int)Math.Min(frameBytes, (uint)options.MaxFrameBytes)
            : throw new AmqpException(ReplyCode.NotAllowed, $"frames must have at least {LowestFrameBytes} bytes");
    }

    private async Task OpenAsync(ReadOnlyMemory<byte> arguments)
    {
        var name = new Utf8Text(new ArgumentReader(arguments).ShortBytes().ToArray());
        session.VirtualHost = await session.ReadAsync(state => state.FindVirtualHost(name) is { IsDeleted: false } host
                ? host : (VirtualHostInfo?)null)
            ?? throw new AmqpException(ReplyCode.NotAllowed, $"vhost {name} not found") { Method = AmqpMethod.ConnectionOpen };
        try
        {
            await session.Caller.RequireVirtualHostAsync(session.VirtualHost.Number, CancellationToken.None);
        }
        catch (ProblemException refused)
        {
            throw !refused.Problem.IsAccessDenied ? Refusals.Of(refused.Problem) : new AmqpException(
                ReplyCode.NotAllowed, $"access to vhost '{name}' refused for user '{session.Caller.Login.User}'")
            {
                Method = AmqpMethod.ConnectionOpen,
            };
        }
    }
}
