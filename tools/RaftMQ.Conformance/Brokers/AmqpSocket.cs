using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Brokers;

/// <summary>
/// An AMQP connection that sends and receives whole methods, including message headers and bodies. It reads from the socket only
/// when the caller waits for a method.
/// </summary>
internal sealed class AmqpSocket : IDisposable
{
    private const int MaxFrameBytes = 131_072;
    private const char Padding = '.';

    private static readonly Table Login = Table.Parse(
        "properties={capabilities={consumer_cancel_notify basic.nack publisher_confirms}} mechanism=PLAIN locale=en_US")
        .With("response", "\0guest\0guest");

    private readonly Stream _stream;
    private readonly BufferedStream _input;
    private readonly List<byte> _output = [];
    private readonly CancellationToken _cancellation;

    private AmqpSocket(Stream stream, CancellationToken cancellation)
    {
        _stream = stream;
        _input = new BufferedStream(_stream);
        _cancellation = cancellation;
    }

    /// <summary>The name that the broker gives itself.</summary>
    public string ServerProduct { get; private set; } = "";

    /// <summary>Connects to a broker, and logs in as guest.</summary>
    /// <param name="product">The name that the client gives itself, if any.</param>
    /// <exception cref="IOException">The broker refused the connection.</exception>
    public static async Task<AmqpSocket> OpenAsync(
        EndPoint address, string virtualHost, string? product, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(address, cancellation);
        Table login = product is null ? Login : Login.With("properties", Login.Nested("properties").With("product", product));
        return await OpenAsync(new NetworkStream(socket, ownsSocket: true), login, virtualHost, cancellation);
    }

    /// <param name="login">The fields of <c>connection.start-ok</c>.</param>
    /// <exception cref="IOException">The broker refused the connection.</exception>
    public static async Task<AmqpSocket> OpenAsync(Stream stream, Table login, string virtualHost, CancellationToken cancellation)
    {
        var connection = new AmqpSocket(stream, cancellation);
        connection._output.AddRange("AMQP\0\0\t\u0001"u8);
        connection.ServerProduct = (await connection.ExpectAsync("connection.start")).Fields.Nested("properties").Text("product");
        connection.Send(0, "connection.start-ok", login);
        await connection.ExpectAsync("connection.tune");
        connection.Send(0, "connection.tune-ok", new Table { ["channel-max"] = 2047L, ["frame-max"] = (long)MaxFrameBytes });
        connection.Send(0, "connection.open", new Table { ["virtual-host"] = virtualHost });
        await connection.ExpectAsync("connection.open-ok");
        return connection;
    }

    /// <summary>
    /// Adds a method to the send buffer. If a publish has the field <c>size</c>, its body is padded or truncated to that size.
    /// </summary>
    public void Send(int channel, string name, Table fields)
    {
        AddFrame(1, channel, WireFormat.EncodeMethod(name, fields));
        if (name == "basic.publish")
        {
            string text = fields.Text("body");
            int size = fields.ContainsKey("size") ? (int)fields.Integer("size") : text.Length;
            AddFrame(2, channel, WireFormat.EncodeHeader(fields, size));
            foreach (byte[] part in Encoding.Latin1.GetBytes(text.PadRight(size, Padding)[..size]).Chunk(MaxFrameBytes - 8))
            {
                AddFrame(3, channel, part);
            }
        }
    }

    public async Task FlushAsync()
    {
        if (_output.Count > 0)
        {
            byte[] bytes = [.. _output];
            _output.Clear();
            await _stream.WriteAsync(bytes, _cancellation);
        }
    }

    /// <summary>Flushes the send buffer and waits for the next method.</summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<Method> ReceiveAsync()
    {
        await FlushAsync();
        (int channel, byte[] payload) = await ReadFrameAsync(1);
        Method method = WireFormat.DecodeMethod(channel, payload);
        if (method.IsDelivery || method.Name == "basic.return")
        {
            int size = WireFormat.DecodeHeader((await ReadFrameAsync(2)).Payload, method.Fields);
            string body = "";
            while (body.Length < size)
            {
                body += Encoding.Latin1.GetString((await ReadFrameAsync(3)).Payload);
            }

            method.Fields.Insert(0, "body", body.TrimEnd(Padding));
            if (body.EndsWith(Padding))
            {
                method.Fields.Insert(1, "size", (long)size);
            }
        }

        return method;
    }

    /// <summary>Drops the connection as a killed process does, and waits until the broker has closed its side.</summary>
    public async Task KillAsync()
    {
        ((NetworkStream)_stream).Socket.Shutdown(SocketShutdown.Send);
        await _input.CopyToAsync(Stream.Null, _cancellation);
    }

    /// <exception cref="IOException">The broker has sent another method, or the connection has ended.</exception>
    public async Task<Method> ExpectAsync(string name)
    {
        Method reply = await ReceiveAsync();
        return reply.Name == name ? reply : throw new IOException($"the broker sent \"{reply}\" instead of {name}");
    }

    public void Dispose() => _stream.Dispose();

    private void AddFrame(byte type, int channel, IReadOnlyCollection<byte> payload)
    {
        _output.Add(type);
        WireFormat.WriteInteger(_output, channel, 2);
        WireFormat.WriteInteger(_output, payload.Count, 4);
        _output.AddRange(payload);
        _output.Add(0xCE);
    }

    private async Task<(int Channel, byte[] Payload)> ReadFrameAsync(byte type)
    {
        byte[] head = new byte[7];
        await _input.ReadExactlyAsync(head, _cancellation);
        int size = BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(3));
        if (head[0] != type || size is < 0 or > MaxFrameBytes)
        {
            throw new InvalidDataException($"a frame has type {head[0]} and {size} bytes, but type {type} was due");
        }

        byte[] payload = new byte[size + 1];
        await _input.ReadExactlyAsync(payload, _cancellation);
        return (BinaryPrimitives.ReadUInt16BigEndian(head.AsSpan(1)), payload[..^1]);
    }
}
