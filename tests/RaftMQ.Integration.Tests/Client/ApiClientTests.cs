using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftMQ.Client;
using RaftMQ.Server.Remote;

namespace RaftMQ.Integration.Tests.Client;

/// <summary>The timeout of a request limits a stall, not the whole transfer. The network has no fake clock.</summary>
public sealed class ApiClientTests
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan BetweenPieces = TimeSpan.FromMilliseconds(100);

    [Theory, Slow]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_transfer_may_take_longer_than_the_timeout_while_bytes_move(bool isUpload)
    {
        const int Pieces = 40;
        const int PieceBytes = 32 * 1024;
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.ReceiveBufferSize = PieceBytes;
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        var node = new Uri($"http://{listener.LocalEndPoint}");
        using var client = new ApiClient([node], new(), _ => { }) { RequestTimeout = RequestTimeout };
        byte[] json = Encoding.ASCII.GetBytes("{}".PadRight(Pieces * PieceBytes));

        Task<ApiReply> reply = client.SendOnceAsync(
            node, new ApiRequest(HttpMethod.Post, "queues") { Body = isUpload ? json : "{}"u8.ToArray() }, default);

        await using var stream = new NetworkStream(await listener.AcceptAsync(), ownsSocket: true);
        using var timer = new PeriodicTimer(BetweenPieces);
        for (int i = 0; isUpload && i < Pieces && await timer.WaitForNextTickAsync(); i++)
        {
            await stream.ReadExactlyAsync(new byte[PieceBytes]);
        }

        json = isUpload ? json[..2] : json;
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {json.Length}\r\n\r\n"));
        foreach (byte[] piece in json.Chunk(PieceBytes))
        {
            await timer.WaitForNextTickAsync();
            await stream.WriteAsync(piece);
        }

        (await reply).Required();
    }
}
