using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using RaftMQ.Connections;
using RaftMQ.Connections.Listening;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Connections.Listening;

public sealed class TcpKeepAliveTests
{
    [Theory]
    [InlineData(0, true, 30)]
    [InlineData(3_600, true, 3_600)]
    [InlineData(90_000, false, 32_767)]
    public void The_probes_begin_after_the_silence_that_the_protocol_allows(int silenceSeconds, bool isOn, int idleSeconds)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));

        TcpKeepAlive.Enable(socket, TimeSpan.FromSeconds(silenceSeconds));

        (socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive) is not 0).ShouldBe(isOn);
        socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime).ShouldBe(idleSeconds);
        TcpKeepAlive.HasVanished(TcpInfo.Of(socket).GetValueOrDefault()).ShouldBeFalse();
    }

    [Fact]
    public async Task The_end_of_a_connection_by_the_probes_is_no_internal_error()
    {
        var timedOut = new SocketException((int)SocketError.TimedOut);
        var socket = new Pipe();
        await socket.Writer.CompleteAsync(timedOut);
        var http = new DelayedEndReader(socket.Reader, new ProbingWriter(new Pipe().Writer));

        ClientConnection.IsDisconnect(timedOut).ShouldBeTrue();
        await Should.ThrowAsync<ConnectionResetException>(http.ReadAsync(TestContext.Current.CancellationToken).AsTask());
    }

    [Theory]
    [InlineData(8, 90_000, true)]
    [InlineData(8, 89_000, false)]
    [InlineData(3, 90_000, true)]
    [InlineData(1, 120_000, false)]
    public void A_machine_has_vanished_after_several_lost_packets_and_a_long_silence(int tries, int silentMs, bool expected)
    {
        var info = new TcpInfo(IsEstablished: true, tries, SinceLastData: default, TimeSpan.FromMilliseconds(silentMs));

        TcpKeepAlive.HasVanished(info).ShouldBe(expected);
    }
}
