using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Sockets;
using RaftMQ.Amqp.Wire;
using RaftMQ.Integration.Tests.Amqp;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>A publisher in the second virtual host. It blocks, because the floods keep the test's thread pool busy.</summary>
internal sealed class Neighbour : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly TcpClient _socket;
    private readonly FrameWriter _message = new();

    public Neighbour(Uri port)
    {
        _socket = new(port.Host, port.Port) { NoDelay = true, ReceiveTimeout = (int)Eventually.Patience.TotalMilliseconds };
        FrameWriter opening = RawClient.WithChannel(virtualHost: "other");
        opening.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        Call(opening, AmqpMethod.ConfirmSelectOk);
        _message.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "bystander", (byte)0);
        _message.Content(1, [0, 0], new byte[100], maxFrameBytes: 4_096);
    }

    /// <returns>The time until each confirm, in ascending order.</returns>
    /// <exception cref="IOException">The node has closed the connection, or a confirm is missing.</exception>
    public TimeSpan[] Confirm(int messages)
    {
        List<TimeSpan> waits = [];
        for (int i = 0; i < messages; i++)
        {
            _socket.Client.Poll(Pause, SelectMode.SelectRead);
            long began = Stopwatch.GetTimestamp();
            Call(_message, AmqpMethod.BasicAck);
            waits.Add(Stopwatch.GetElapsedTime(began));
        }

        return [.. waits.Order()];
    }

    public void Dispose() => _socket.Dispose();

    private void Call(FrameWriter frames, AmqpMethod reply)
    {
        NetworkStream stream = _socket.GetStream();
        stream.Write(frames.Written.Span);
        byte[] head = new byte[7];
        byte[] rest;
        do
        {
            stream.ReadExactly(head);
            rest = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(3)) + 1];
            stream.ReadExactly(rest);
        }
        while (rest.Length < sizeof(uint) || (AmqpMethod)BinaryPrimitives.ReadUInt32BigEndian(rest) != reply);
    }
}
