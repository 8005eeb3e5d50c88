using System.Net.Sockets;
using RaftMQ.Integration.Tests.Rules;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>
/// One node as its clients see it. <see cref="User"/> is no administrator, and may do everything in the default virtual host. A
/// second virtual host has the queue of a bystander.
/// </summary>
internal abstract class Stage
{
    public const string User = "tenant";
    public const string Password = "correct horse";

    /// <summary>The queue and the stream that get the messages of all topics <c>t/#</c>.</summary>
    public const string Sink = "sink";
    public const string Stream = "log";

    public const int Many = 1_000;

    private readonly List<IDisposable> _clients = [];

    /// <summary>The size of a large message.</summary>
    public abstract int LargeBytes { get; }

    /// <summary>Far more than the budget for clients and the buffers of the operating system together.</summary>
    public abstract int FloodBytes { get; }

    public abstract Uri HttpPort { get; }

    public abstract Uri AmqpPort { get; }

    public abstract Uri MqttPort { get; }

    /// <summary>Closes all clients except those of the administrator, and waits until their sessions have ended.</summary>
    public abstract Task CloseClientsAsync();

    /// <summary>Waits until the node has stopped working on what clients have sent.</summary>
    public abstract Task WhenCalmAsync();

    public Task<Reply> PermitAsync(string pattern) =>
        AdminAsync(HttpMethod.Put, $"/api/permissions/%2F/{User}", new { configure = pattern, write = pattern, read = pattern });

    public Task<Reply> BindAsync(string queue) =>
        AdminAsync(HttpMethod.Post, "/v1/exchanges/amq.topic/bindings", new { queue, routingKey = "t.#" });

    /// <summary>Sends a request of the administrator that must succeed.</summary>
    public async Task<Reply> AdminAsync(HttpMethod method, string path, object? body = null, string? key = null)
    {
        Reply reply = await SendAsAdminAsync(method, path, body is null ? null : FreshHost.JsonOf(body), key);
        reply.Status.ShouldBeLessThan(300, $"{method} {path}: {reply.Body}");
        return reply;
    }

    /// <summary>Puts messages into <see cref="Sink"/>, at most <see cref="Many"/>.</summary>
    public Task<Reply> FillSinkAsync(int messages, int bytes = 1) => AdminAsync(
        HttpMethod.Post, $"/v1/queues/{Sink}/messages",
        new { messages = Enumerable.Repeat(new { body = new string('x', bytes) }, messages) });

    /// <summary>Lets the default virtual host store no further message.</summary>
    public async Task FillVirtualHostAsync()
    {
        await FillSinkAsync(1);
        await AdminAsync(HttpMethod.Patch, "/v1/vhosts/%2F/limits", new { maxMessages = 1 });
    }

    /// <summary>Puts about <see cref="FloodBytes"/> of large messages with the id "a" into a queue.</summary>
    public async Task FillWithLargeAsync(string queue = Sink)
    {
        object message = new { body = new string('x', LargeBytes), messageId = "a" };
        for (long bytes = LargeBytes; bytes <= FloodBytes; bytes += LargeBytes)
        {
            await AdminAsync(HttpMethod.Post, $"/v1/queues/{queue}/messages", message);
        }
    }

    /// <summary>Opens a socket that buffers little, so that the test notices when the node stops reading.</summary>
    public async Task<NetworkStream> OpenAsync(Uri port)
    {
        TcpClient socket = Keep(new TcpClient { NoDelay = true, SendBufferSize = 64 * 1024, ReceiveBufferSize = 16 * 1024 });
        await socket.ConnectAsync("127.0.0.1", port.Port);
        return socket.GetStream();
    }

    /// <summary>Opens a socket, sends bytes, and discards all that the node sends.</summary>
    public async Task<NetworkStream> SendAndDiscardAsync(Uri port, ReadOnlyMemory<byte> bytes)
    {
        NetworkStream stream = await OpenAsync(port);
        _ = stream.CopyToAsync(System.IO.Stream.Null, bufferSize: 256);
        await stream.WriteAsync(bytes);
        return stream;
    }

    /// <summary>Opens <see cref="Many"/> sockets in turn.</summary>
    public async Task SendOnManySocketsAsync(Uri port, Func<int, byte[]> bytesOfConnection)
    {
        for (int number = 0; number < Many; number++)
        {
            await (await OpenAsync(port)).WriteAsync(bytesOfConnection(number));
        }
    }

    /// <summary>Sends the start of a conversation, and then one piece again and again, up to <see cref="FloodBytes"/>.</summary>
    public async Task FloodAsync(Uri port, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> piece)
    {
        NetworkStream stream = await OpenAsync(port);
        await stream.WriteAsync(start);
        byte[] pieces = [.. Enumerable.Repeat(piece.ToArray(), 1 + (64 * 1024 / piece.Length)).SelectMany(each => each)];
        for (long sent = 0; sent < FloodBytes; sent += pieces.Length)
        {
            await stream.WriteAsync(pieces);
        }
    }

    /// <summary>Sends the same unfinished message on many connections, up to <see cref="FloodBytes"/>.</summary>
    public Task FloodUnfinishedAsync(Uri port, Func<int, byte[]> bytesOfConnection) => Task.WhenAll(
        Enumerable.Range(0, FloodBytes / bytesOfConnection(0).Length)
            .Select(async number => await (await OpenAsync(port)).WriteAsync(bytesOfConnection(number))));

    /// <summary>Closes the client at the end of the case.</summary>
    public T Keep<T>(T client)
        where T : IDisposable
    {
        lock (_clients)
        {
            _clients.Add(client);
            return client;
        }
    }

    public async Task<T?> KeepAsync<T>(Task<T?> connecting)
        where T : class, IDisposable => await connecting is { } client ? Keep(client) : null;

    public void DisposeClients()
    {
        lock (_clients)
        {
            _clients.ForEach(client => client.Dispose());
            _clients.Clear();
        }
    }

    protected abstract Task<Reply> SendAsAdminAsync(HttpMethod method, string path, string? json, string? key);

    protected async Task SetUpAsync()
    {
        await AdminAsync(HttpMethod.Put, $"/api/users/{User}", new { password = Password, tags = "policymaker" });
        await PermitAsync(".*");
        await AdminAsync(HttpMethod.Put, "/api/vhosts/other", new { });
        await AdminAsync(HttpMethod.Put, "/v1/queues/bystander?vhost=other");
        await AdminAsync(HttpMethod.Put, $"/v1/queues/{Sink}");
        await AdminAsync(HttpMethod.Put, $"/v1/queues/{Stream}", new { type = "stream" });
        await BindAsync(Sink);
    }
}
