using System.Net;
using System.Text;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Opens a connection: capabilities, login, limits and virtual host (AMQP 0-9-1, section 2.2.4).
/// </summary>
internal sealed class Handshake(ClientSession session, AmqpOptions options, FrameReader frames, IPAddress? client)
{
    /// <summary>The only user.</summary>
    public const string User = "guest";

    private const int LowestFrameBytes = 4_096;

    /// <summary>What we are able to do. Clients look for these names.</summary>
    private static readonly string[] Capabilities =
    [
        "publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify", "connection.blocked",
        "consumer_priorities", "authentication_failure_close", "per_consumer_qos", "direct_reply_to",
    ];

    /// <summary>How often both sides say that they are alive, in seconds; 0 for never.</summary>
    public int HeartbeatSeconds { get; private set; }

    /// <summary>What the client says about itself.</summary>
    public FieldTable ClientProperties { get; private set; }

    /// <summary>Ends when the connection is open.</summary>
    /// <exception cref="AmqpException">The client may not connect.</exception>
    public async Task RunAsync()
    {
        session.MaxFrameBytes = LowestFrameBytes;
        session.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionStart, writer =>
        {
            writer.Octet(0);
            writer.Octet(9);
            writer.LongBytes(ServerProperties().Encoded.Span);
            writer.LongBytes("PLAIN AMQPLAIN"u8);
            writer.LongBytes("en_US"u8);
        }));
        LogIn(await frames.ReadMethodAsync(AmqpMethod.ConnectionStartOk));
        session.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionTune, writer =>
        {
            writer.Short((ushort)options.MaxChannels);
            writer.Long((uint)options.MaxFrameBytes);
            writer.Short((ushort)options.HeartbeatSeconds);
        }));
        Tune(await frames.ReadMethodAsync(AmqpMethod.ConnectionTuneOk));
        await OpenAsync(await frames.ReadMethodAsync(AmqpMethod.ConnectionOpen));
        session.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionOpenOk, writer => writer.Octet(0)));
    }

    private FieldTable ServerProperties() => FieldTable.Of(
    [
        new("product", "RaftMQ"),
        new("version", options.Version),
        new("platform", ".NET"),
        new("node", options.Node.ToString()),
        new("capabilities", FieldTable.Of(Capabilities.Select(name => new KeyValuePair<string, object?>(name, true)))),
    ]);

    private void LogIn(ReadOnlyMemory<byte> arguments)
    {
        var reader = new ArgumentReader(arguments);
        FieldTable properties = reader.Table();
        ClientProperties = new FieldTable(properties.Encoded.ToArray());
        string mechanism = reader.ShortText();
        ReadOnlyMemory<byte> response = reader.LongBytes();
        session.WantsCancels = HasCapability(properties, "consumer_cancel_notify");
        session.Blocked.IsWanted = HasCapability(properties, "connection.blocked");
        (string user, string password) = mechanism switch
        {
            "PLAIN" => ReadPlain(response),
            "AMQPLAIN" => ReadAmqPlain(response),
            _ => throw new AmqpException(
                ReplyCode.AccessRefused, $"the mechanism {mechanism} is not known; use PLAIN or AMQPLAIN"),
        };

        bool isLocal = client is null || IPAddress.IsLoopback(client);
        if (user != User || password != "guest" || !isLocal)
        {
            throw new LoginRefusedException(
                $"Login was refused using authentication mechanism {mechanism}. The user guest can log in from this machine only",
                HasCapability(properties, "authentication_failure_close"));
        }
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

    /// <summary>An identity that is not used, the user and the password (RFC 4616).</summary>
    private static (string User, string Password) ReadPlain(ReadOnlyMemory<byte> response) =>
        Encoding.UTF8.GetString(response.Span).Split('\0') is [_, var user, var password] ? (user, password) : ("", "");

    private static (string User, string Password) ReadAmqPlain(ReadOnlyMemory<byte> response)
    {
        (string user, string password) = ("", "");
        foreach (Field field in new FieldTable(response))
        {
            string value = field.ToObject() as string ?? "";
            user = field.Name.Span.SequenceEqual("LOGIN"u8) ? value : user;
            password = field.Name.Span.SequenceEqual("PASSWORD"u8) ? value : password;
        }

        return (user, password);
    }

    private void Tune(ReadOnlyMemory<byte> arguments)
    {
        var reader = new ArgumentReader(arguments);
        reader.Short();
        uint frameBytes = reader.Long();
        HeartbeatSeconds = reader.Short();
        session.MaxFrameBytes = frameBytes == 0 ? options.MaxFrameBytes
            : frameBytes >= LowestFrameBytes ? (int)Math.Min(frameBytes, (uint)options.MaxFrameBytes)
            : throw new AmqpException(ReplyCode.NotAllowed, $"frames must have at least {LowestFrameBytes} bytes");
    }

    private async Task OpenAsync(ReadOnlyMemory<byte> arguments)
    {
        var name = new Utf8Text(new ArgumentReader(arguments).ShortBytes().ToArray());
        session.VirtualHost = await session.ReadAsync(state => state.FindVirtualHost(name))
            ?? throw new AmqpException(ReplyCode.NotAllowed, $"vhost {name} not found") { Method = AmqpMethod.ConnectionOpen };
    }
}
