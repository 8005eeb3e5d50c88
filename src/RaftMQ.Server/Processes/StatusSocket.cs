using System.Text.Json.Serialization;

namespace RaftMQ.Server.Processes;

/// <summary>
/// A Unix socket on which the node sends its <see cref="LocalStatus"/> to each caller, and reads nothing. The health commands of
/// the image use it, so they need no login, no certificate and no knowledge of the node's ports
/// (src/RaftMQ.Cli/README.md#container-image).
/// </summary>
internal sealed partial class StatusSocket : IDisposable
{
    /// <summary>The pause after a failed accept, for example while the process has no file handle left.</summary>
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    private readonly Socket _socket = NewSocket();

    private StatusSocket()
    {
    }

    /// <summary>Opens the socket. A failure is only a warning, because the node serves its clients without it.</summary>
    /// <param name="isPrivate">Whether only the node's user and root may connect.</param>
    /// <returns>Null if the socket cannot be opened.</returns>
    public static StatusSocket? Open(string path, Func<Task<LocalStatus>> status, ILogger logger, bool isPrivate = false)
    {
        var opened = new StatusSocket();
        try
        {
            RemoveIfStale(path);
            opened._socket.Bind(new UnixDomainSocketEndPoint(path));
            opened._socket.Listen();
            if (!OperatingSystem.IsWindows())
            {
                // A health check may run as another user than the node. To connect, a user needs the permission to write.
                UnixFileMode others = isPrivate ? UnixFileMode.None : UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
                File.SetUnixFileMode(path, UnixFileMode.UserWrite | others);
            }
        }
        catch (Exception failure) when (
            failure is SocketException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            opened.Dispose();
            LogNotOpened(logger, path, failure.Message);
            return null;
        }

        _ = opened.RespondToAllAsync(status);
        return opened;
    }

    /// <summary>
    /// The path of a second socket, where <see cref="LocalStatus.MayStop"/> is a permit that only one node gets at a time. That
    /// socket is private, because its caller makes other nodes wait.
    /// </summary>
    public static string PathForStop(string path) => path + ".stop";

    /// <summary>Asks the node that listens on a socket.</summary>
    /// <returns>Null if no node responds.</returns>
    public static async Task<LocalStatus?> AskAsync(string path, CancellationToken cancellation)
    {
        try
        {
            using Socket socket = NewSocket();
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellation);
            await using var stream = new NetworkStream(socket);
            return await JsonSerializer.DeserializeAsync(stream, LocalStatusJson.Default.LocalStatus, cancellation);
        }
        catch (Exception failure) when (failure is SocketException or IOException or JsonException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Closes the socket, which also deletes its file.</summary>
    public void Dispose() => _socket.Dispose();

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    /// <summary>Deletes the socket of a killed node. A socket of a running node stays, and so does a file with content.</summary>
    private static void RemoveIfStale(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: 0 })
        {
            return;
        }

        using Socket probe = NewSocket();
        try
        {
            probe.Connect(new UnixDomainSocketEndPoint(path));
        }
        catch (SocketException)
        {
            File.Delete(path);
        }
    }

    private async Task RespondToAllAsync(Func<Task<LocalStatus>> status)
    {
        while (!_socket.SafeHandle.IsClosed)
        {
            try
            {
                // The response is smaller than the buffer of a socket, so a caller that does not read blocks nobody.
                using Socket caller = await _socket.AcceptAsync();
                LocalStatus now = await status();
                await caller.SendAsync(JsonSerializer.SerializeToUtf8Bytes(now, LocalStatusJson.Default.LocalStatus));
            }
            catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
            {
                await Task.Delay(AcceptPause, TimeProvider.System);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "NoStatusSocket",
        Message = "the status socket {Path} cannot be opened ({Why}), so the health commands do not find this node; set "
            + "RAFTMQ_STATUS_SOCKET to an unused path in a writable folder")]
    private static partial void LogNotOpened(ILogger logger, string path, string why);
}

/// <summary>What a node tells every user of its machine. The status contains no name of a user, virtual host or queue.</summary>
/// <param name="WhyNotReady">Null if <c>/healthz/ready</c> succeeds.</param>
/// <param name="IsFull">Whether this node has no space for publishes.</param>
/// <param name="IsClusterFull">Whether the leader refuses publishes for lack of space.</param>
internal sealed record LocalStatus(
    string Version, string? WhyNotReady, bool IsFull, bool IsClusterFull, LocalListener[] Listeners, ClusterReport Cluster)
{
    /// <summary>Whether the cluster can do without this node now.</summary>
    public bool MayStop { get; init; }

    public static LocalStatus Of(NodeMonitor monitor, IEnumerable<Listener> listeners, bool mayStop) => new(
        ProgramVersion.Number,
        monitor.WhyNotReady() is { } problem ? problem.What ?? problem.Reason.Title : null,
        monitor.Space.IsFull,
        monitor.Space.IsClusterFull,
        [.. listeners.Select(each => new LocalListener(each.Scheme, $"{each.Address.Address}", each.Address.Port))],
        monitor.Cluster)
    {
        MayStop = mayStop,
    };
}

/// <summary>A port for clients.</summary>
/// <param name="Scheme">http, https, amqp, amqps, mqtt, mqtts, ws, wss or metrics.</param>
/// <param name="Address">The IP address that the node listens on.</param>
internal sealed record LocalListener(string Scheme, string Address, int Port);

[JsonSerializable(typeof(LocalStatus))]
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
internal sealed partial class LocalStatusJson : JsonSerializerContext;
