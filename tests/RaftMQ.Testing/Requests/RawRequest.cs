using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftMQ.Testing.Requests;

/// <summary>Requests as raw bytes, for input that no HTTP library would send.</summary>
public static class RawRequest
{
    /// <summary>Builds a request with Content-Length and "Connection: close".</summary>
    public static byte[] Bytes(string firstLine, ReadOnlySpan<byte> body, params string[] headers)
    {
        string head = $"{firstLine} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n" +
            string.Concat(headers.Select(header => header + "\r\n")) + $"Content-Length: {body.Length}\r\n\r\n";
        return [.. Encoding.UTF8.GetBytes(head), .. body];
    }

    /// <summary>Sends bytes and reads one response. Without Content-Length, it reads until the server closes.</summary>
    public static async Task<Reply> SendAsync(IPEndPoint address, ReadOnlyMemory<byte> request) =>
        Parse(await ExchangeAsync(address, request, closesSending: false, isComplete: HasWholeResponse));

    /// <summary>Sends bytes and reads until the server closes.</summary>
    /// <param name="closesSending">Whether the client closes its sending side after the request.</param>
    /// <param name="isComplete">Gets what has arrived, and returns true to stop reading earlier.</param>
    public static async Task<string> ExchangeAsync(
        IPEndPoint address, ReadOnlyMemory<byte> request, bool closesSending = false, Func<string, bool>? isComplete = null)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        using var client = new TcpClient();
        await client.ConnectAsync(address, limit.Token);
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync(request, limit.Token);
        if (closesSending)
        {
            client.Client.Shutdown(SocketShutdown.Send);
        }

        using var response = new MemoryStream();
        try
        {
            byte[] buffer = new byte[64 * 1024];
            while (isComplete?.Invoke(Encoding.UTF8.GetString(response.ToArray())) != true
                && await stream.ReadAsync(buffer, limit.Token) is > 0 and int read)
            {
                response.Write(buffer, 0, read);
            }
        }
        catch (IOException) when (response.Length > 0 || closesSending)
        {
            // The server closed the connection before the end of the request. Its response has already arrived.
        }

        return Encoding.UTF8.GetString(response.ToArray());
    }

    /// <summary>Parses the first response in a text.</summary>
    public static Reply Parse(string response)
    {
        int end = response.IndexOf("\r\n\r\n", StringComparison.Ordinal);
        end.ShouldBePositive($"no answer, but: {response}");
        string[] lines = response[..end].Split("\r\n");
        Dictionary<string, string> headers = lines.Skip(1).Select(line => line.Split(": ", 2))
            .ToDictionary(parts => parts[0], parts => parts[1], StringComparer.OrdinalIgnoreCase);
        return new Reply(int.Parse(lines[0].Split(' ')[1], null), response[(end + 4)..], headers);
    }

    private static bool HasWholeResponse(string text) =>
        text.Contains("\r\n\r\n", StringComparison.Ordinal) && Parse(text) is var reply
        && reply.Headers.GetValueOrDefault("Content-Length") == $"{Encoding.UTF8.GetByteCount(reply.Body)}";
}
