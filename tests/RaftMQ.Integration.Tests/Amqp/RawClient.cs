using System.Net.Sockets;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>A client that sends bytes without waiting for replies.</summary>
internal static class RawClient
{
    private const int LongestResponse = 64 * 1024;

    /// <summary>The frames of a client that logs in and opens channel 1.</summary>
    public static FrameWriter WithChannel(
        ushort heartbeatSeconds = 0, string user = "guest", string password = "guest", string virtualHost = "/",
        string? name = null)
    {
        var frames = new FrameWriter();
        frames.Bytes("AMQP"u8);
        frames.Bytes([0, 0, 9, 1]);
        FieldTable properties = FieldTable.Of([name is null ? new("product", "test") : new("connection_name", name)]);
        byte[] login = System.Text.Encoding.UTF8.GetBytes($"\0{user}\0{password}");
        frames.Add(0, AmqpMethod.ConnectionStartOk, properties, "PLAIN", login, "en_US");
        frames.Add(0, AmqpMethod.ConnectionTuneOk, (ushort)0, 131_072u, heartbeatSeconds);
        frames.Add(0, AmqpMethod.ConnectionOpen, virtualHost, "", (byte)0);
        frames.Add(1, AmqpMethod.ChannelOpen, "");
        return frames;
    }

    /// <summary>Adds a method.</summary>
    public static void Add(this FrameWriter frames, ushort channel, AmqpMethod method, params object[] arguments)
    {
        frames.BeginMethod(channel, method);
        foreach (object argument in arguments)
        {
            Write(frames, argument);
        }

        frames.EndFrame();
    }

    /// <summary>Sends bytes, and returns the last method of the server. A close method is followed by its reason.</summary>
    public static async Task<string> SendAsync(TestCluster cluster, byte[] bytes)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", cluster.PortOf(1));
        NetworkStream stream = client.GetStream();
        byte[] response = new byte[LongestResponse];
        int received = 0;
        try
        {
            await stream.WriteAsync(bytes);
            client.Client.Shutdown(SocketShutdown.Send);
            int read;
            while ((read = await stream.ReadAsync(response.AsMemory(received))) > 0)
            {
                received += read;
            }
        }
        catch (IOException)
        {
            // The server has closed the connection during the send.
        }

        if (response.AsSpan().StartsWith("AMQP"u8))
        {
            return "the header of the protocol";
        }

        string last = "";
        var rest = new System.Buffers.ReadOnlySequence<byte>(response, 0, received);
        while (Frame.TryRead(ref rest, LongestResponse, out Frame frame))
        {
            if (frame.Type == FrameType.Method)
            {
                var reader = new ArgumentReader(frame.Payload);
                var method = (AmqpMethod)reader.Long();
                bool closes = method is AmqpMethod.ConnectionClose or AmqpMethod.ChannelClose;
                last = closes ? $"{method} {reader.Short()} {reader.ShortText()}" : $"{method}";
            }
        }

        return last;
    }

    private static void Write(FrameWriter frames, object argument)
    {
        switch (argument)
        {
            case byte value:
                frames.Octet(value);
                break;
            case ushort value:
                frames.Short(value);
                break;
            case uint value:
                frames.Long(value);
                break;
            case ulong value:
                frames.LongLong(value);
                break;
            case string value:
                frames.ShortText(value);
                break;
            case byte[] value:
                frames.LongBytes(value);
                break;
            case FieldTable value:
                frames.LongBytes(value.Encoded.Span);
                break;
        }
    }
}
