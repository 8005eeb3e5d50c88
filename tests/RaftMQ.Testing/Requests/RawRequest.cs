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

    /// <summary>Sends bytes and reads until the server closes.</summary>
    public static async Task<Reply> SendAsync(IPEndPoint address, ReadOnlyMemory<byte> request) =>
        Parse(await ExchangeAsync(address, request));

    /// <summary>Sends bytes and reads until the server closes.</summary>
    /// <param name="closesSending">Whether the client closes its sending side after the request.</param>
    /// <returns>Everything that the server has sent.</returns>
    public static async Task<string> ExchangeAsync(IPEndPoint address, ReadOnlyMemory<byte> request, bool closesSending = false)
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
            await stream.CopyToAsync(response, limit.Token);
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
}
