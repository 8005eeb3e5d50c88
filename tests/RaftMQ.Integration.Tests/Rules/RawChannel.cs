using System.Buffers.Binary;
using System.Text;
using RaftMQ.Amqp.Wire;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// An AMQP connection with one channel. Unlike a client library, it sends many methods in one write, and shows the methods of
/// the server in their exact order. So a rule needs no timeout to see that something has not come.
/// </summary>
internal sealed class RawChannel(TestCluster cluster) : IDisposable
{
    /// <summary>The first argument of most methods. AMQP 0-9-1 does not use it.</summary>
    public const ushort Ticket = 0;

    private const int MaxFrameBytes = 131_072;

    private readonly RawConnection _connection = new(cluster);
    private readonly FrameWriter _unsent = new();

    /// <summary>The confirms, returns and deliveries that have arrived.</summary>
    public Queue<ServerMethod> Pushed { get; } = new();

    public static async Task<RawChannel> OpenAsync(TestCluster cluster, string virtualHost, string user, string password)
    {
        var channel = new RawChannel(cluster);
        await channel._connection.SendAsync(RawClient.WithChannel(0, user, password, virtualHost).Written);
        await channel._connection.ReadAsync(AmqpMethod.ChannelOpenOk);
        return channel;
    }

    /// <summary>Packs flags into one octet, the first flag into the lowest bit.</summary>
    public static byte Bits(params bool[] flags) => (byte)flags.Select((flag, place) => flag ? 1 << place : 0).Sum();

    /// <summary>Adds a method that has no reply to the next write.</summary>
    public void Add(AmqpMethod method, params object[] arguments) => _unsent.Add(1, method, arguments);

    /// <summary>Adds a message to the next write.</summary>
    public void Publish(
        string exchange, string routingKey, string body, bool mandatory = false, Dictionary<string, object?>? headers = null,
        bool isPersistent = false)
    {
        Add(AmqpMethod.BasicPublish, Ticket, exchange, routingKey, Bits(mandatory));
        var properties = new MessageProperties
        {
            Headers = headers is null ? null : FieldTable.Of(headers),
            DeliveryMode = isPersistent ? (byte)2 : null,
        };
        _unsent.Content(1, properties.Encode(), Encoding.UTF8.GetBytes(body), MaxFrameBytes);
    }

    /// <summary>Sends a method, and returns its reply. If the server closes the channel, a new channel is opened.</summary>
    public async Task<ServerMethod> TryAsync(AmqpMethod method, params object[] arguments)
    {
        Add(method, arguments);
        Task sent = FlushAsync();
        ServerMethod reply = await ReadAsync();
        while (reply.Method is AmqpMethod.BasicAck or AmqpMethod.BasicNack or AmqpMethod.BasicReturn or AmqpMethod.BasicDeliver)
        {
            Pushed.Enqueue(reply);
            reply = await ReadAsync();
        }

        await sent;
        if (reply.Method == AmqpMethod.ChannelClose)
        {
            Add(AmqpMethod.ChannelCloseOk);
            await CallAsync(AmqpMethod.ChannelOpen, "");
        }

        return reply;
    }

    /// <summary>Sends a method that must succeed, and returns its reply.</summary>
    public async Task<ServerMethod> CallAsync(AmqpMethod method, params object[] arguments)
    {
        ServerMethod reply = await TryAsync(method, arguments);
        Assert.True(reply.CloseCode == 0, $"{method}: {reply.CloseCode} {reply.CloseText}");
        return reply;
    }

    /// <summary>Waits until the server has executed all earlier methods, or has closed the channel.</summary>
    public Task<ServerMethod> SyncAsync() => TryAsync(AmqpMethod.BasicQos, 0u, (ushort)0, Bits(false));

    /// <summary>Closes the channel, and opens a new channel.</summary>
    public async Task ReopenAsync()
    {
        await CallAsync(AmqpMethod.ChannelClose, (ushort)200, "", (ushort)0, (ushort)0);
        await CallAsync(AmqpMethod.ChannelOpen, "");
    }

    /// <summary>Waits for the next delivery of a consumer.</summary>
    public async Task<ServerMethod> NextDeliveryAsync()
    {
        await FlushAsync();
        ServerMethod next = Pushed.Count > 0 ? Pushed.Dequeue() : await ReadAsync();
        next.Method.ShouldBe(AmqpMethod.BasicDeliver, next.CloseText);
        return next;
    }

    public void Dispose() => _connection.Dispose();

    private static ServerMethod Parse(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        var method = new ServerMethod((AmqpMethod)reader.Long());
        return method.Method switch
        {
            AmqpMethod.ChannelClose or AmqpMethod.ConnectionClose =>
                method with { CloseCode = reader.Short(), CloseText = reader.ShortText() },
            AmqpMethod.BasicAck or AmqpMethod.BasicNack =>
                method with { Tag = reader.LongLong(), IsMultiple = (reader.Octet() & 1) != 0 },
            AmqpMethod.BasicDeliver =>
                method with { Name = reader.ShortText(), Tag = reader.LongLong(), IsRedelivered = reader.Octet() != 0 },
            AmqpMethod.BasicGetOk => method with { Tag = reader.LongLong(), IsRedelivered = reader.Octet() != 0 },
            AmqpMethod.QueueDeclareOk => method with { Name = reader.ShortText(), Messages = reader.Long() },
            AmqpMethod.QueuePurgeOk => method with { Messages = reader.Long() },
            _ => method,
        };
    }

    private async Task FlushAsync()
    {
        await _connection.SendAsync(_unsent.Written);
        _unsent.Clear();
    }

    private async Task<ServerMethod> ReadAsync()
    {
        ServerMethod method = Parse(await ReadPayloadAsync());
        if (method.Method is not (AmqpMethod.BasicDeliver or AmqpMethod.BasicGetOk or AmqpMethod.BasicReturn))
        {
            return method;
        }

        // The content header has a class, a weight, and then the size of the body.
        long size = BinaryPrimitives.ReadInt64BigEndian((await ReadPayloadAsync()).Span[4..]);
        using var body = new MemoryStream();
        while (body.Length < size)
        {
            await body.WriteAsync(await ReadPayloadAsync());
        }

        return method with { Body = Encoding.UTF8.GetString(body.ToArray()) };
    }

    private async Task<ReadOnlyMemory<byte>> ReadPayloadAsync() =>
        (await _connection.ReadFrameAsync()).AsMemory(Frame.HeaderBytes..^1);
}

/// <summary>A method of the server. Each method sets only the properties for which it has an argument.</summary>
internal sealed record ServerMethod(AmqpMethod Method)
{
    public int CloseCode { get; init; }

    public string CloseText { get; init; } = "";

    /// <summary>The consumer tag, or the name of the queue.</summary>
    public string Name { get; init; } = "";

    public ulong Tag { get; init; }

    public bool IsMultiple { get; init; }

    public bool IsRedelivered { get; init; }

    public uint Messages { get; init; }

    public string Body { get; init; } = "";
}
