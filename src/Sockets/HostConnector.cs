#pragma warning disable IDE0005 // Only one of the two projects that compile this file has these usings as global ones.
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Sockets;

/// <summary>
/// Opens TCP connections, also if the name service is slow or down, or if only some addresses of a name work. Thread-safe.
/// RaftMQ.Transport and RaftMQ.Client both compile this file, because neither may reference the other.
/// </summary>
/// <param name="lookUp">Returns the addresses of a name; null for the resolver of the system.</param>
internal sealed class HostConnector(Func<string, Task<IPAddress[]>>? lookUp = null)
{
    /// <summary>
    /// How long the connector waits for a lookup before it uses the remembered addresses, and for one address before it also
    /// tries the next (RFC 8305, section 5).
    /// </summary>
    private static readonly TimeSpan Stagger = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<string, Host> _hosts = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Lets a write complete only when its bytes have nearly left this machine (TCP_NOTSENT_LOWAT). Otherwise megabytes would
    /// disappear in the send buffer at once, and a slow transfer would look like a stall.
    /// </summary>
    public static void LimitUnsentBytes(Socket socket, int bytes = 16 * 1024)
    {
        const int LinuxOption = 25;
        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, LinuxOption, BitConverter.GetBytes(bytes));
            }
        }
        catch (SocketException)
        {
            // Some sandboxes lack the option. The connection works without it.
        }
    }

    /// <summary>Connects to an address, or to the first address of a name that accepts the connection.</summary>
    /// <param name="timeout">The timeout for each address. The lookup has none here, because the resolver has its own.</param>
    /// <exception cref="SocketException">The name is unknown, or no address works. Has the error of the first.</exception>
    public async Task<Socket> ConnectAsync(EndPoint target, TimeSpan timeout, CancellationToken cancellation)
    {
        if (target is not DnsEndPoint name)
        {
            return await OpenAsync((IPEndPoint)target, timeout, cancellation).ConfigureAwait(false);
        }

        if (IPAddress.TryParse(name.Host, out IPAddress? literal))
        {
            return await OpenAsync(new IPEndPoint(literal, name.Port), timeout, cancellation).ConfigureAwait(false);
        }

        Host host = HostOf(name.Host);
        IPAddress[] addresses = await host.GetAddressesAsync(cancellation).ConfigureAwait(false);
        (Socket socket, IPAddress working) = await RaceAsync(addresses, name.Port, timeout, cancellation).ConfigureAwait(false);
        host.Prefer(working);
        return socket;
    }

    /// <summary>For <see cref="SocketsHttpHandler.ConnectCallback"/>. The handler sets the timeout.</summary>
    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        Socket socket;
        try
        {
            socket = await ConnectAsync(context.DnsEndPoint, Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // The handler recognizes its timeout only by its own token, not by a linked one.
            throw new OperationCanceledException(cancellation);
        }

        var stream = new NetworkStream(socket, ownsSocket: true);
        socket.NoDelay = true;
        LimitUnsentBytes(socket);
        return stream;
    }

    /// <summary>Completes when addresses of a name are known. After that, no lookup delays a connection for long.</summary>
    /// <exception cref="SocketException">The name is unknown.</exception>
    public Task KnowAsync(string name, CancellationToken cancellation) =>
        HostOf(name) is { IsKnown: false } host ? host.GetAddressesAsync(cancellation) : Task.CompletedTask;

    /// <summary>Call this if the wrong program has accepted a connection. Another address is tried first next time.</summary>
    public void Reject(EndPoint target)
    {
        if (target is DnsEndPoint name)
        {
            _hosts.GetValueOrDefault(name.Host)?.Rotate();
        }
    }

    private Host HostOf(string name) => _hosts.GetOrAdd(name, _ => new Host(() => (lookUp ?? LookUpAsync)(name)));

    /// <summary>A lookup blocks its thread, so it gets its own. The thread pool of a small machine has only one or two.</summary>
    private static Task<IPAddress[]> LookUpAsync(string host) => Task.Factory.StartNew(
        () => Dns.GetHostAddresses(host), CancellationToken.None,
        TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);

    /// <summary>Begins one attempt after the other, until an attempt succeeds ("Happy Eyeballs", RFC 8305).</summary>
    private static async Task<(Socket Socket, IPAddress Address)> RaceAsync(
        IPAddress[] addresses, int port, TimeSpan timeout, CancellationToken cancellation)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var attempts = new List<Task<Socket>>();
        int winner;
        while ((winner = attempts.FindIndex(attempt => attempt.IsCompletedSuccessfully)) < 0)
        {
            List<Task> events = [.. attempts.Where(attempt => !attempt.IsCompleted || attempt.IsCompletedSuccessfully)];
            if (attempts.Count < addresses.Length)
            {
                attempts.Add(OpenAsync(new IPEndPoint(addresses[attempts.Count], port), timeout, race.Token));
                events.AddRange([attempts[^1], Task.Delay(Stagger, TimeProvider.System, race.Token)]);
            }
            else if (events.Count == 0)
            {
                break;
            }

            await Task.WhenAny(events).ConfigureAwait(false);
        }

        await race.CancelAsync().ConfigureAwait(false);
        await ((Task)Task.WhenAll(attempts)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (Task<Socket> late in attempts.Where((attempt, place) => place != winner && attempt.IsCompletedSuccessfully))
        {
            (await late.ConfigureAwait(false)).Dispose();
        }

        // Without a winner, this throws the error of the first address.
        int result = Math.Max(winner, 0);
        return (await attempts[result].ConfigureAwait(false), addresses[result]);
    }

    private static async Task<Socket> OpenAsync(IPEndPoint address, TimeSpan timeout, CancellationToken cancellation)
    {
        using var timer = new CancellationTokenSource(timeout, TimeProvider.System);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timer.Token);
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address, limit.Token).ConfigureAwait(false);
            return socket;
        }
        catch (Exception failure)
        {
            socket.Dispose();
            if (failure is OperationCanceledException && !cancellation.IsCancellationRequested)
            {
                throw new SocketException((int)SocketError.TimedOut);
            }

            throw;
        }
    }

    /// <summary>The addresses of one name. The address that has worked last is the first.</summary>
    private sealed class Host(Func<Task<IPAddress[]>> lookUp)
    {
        private readonly Lock _gate = new();
        private IPAddress[] _addresses = [];
        private Task _lookup = Task.CompletedTask;

        public bool IsKnown => Volatile.Read(ref _addresses).Length > 0;

        /// <summary>
        /// Looks the name up. If that is slow or fails, returns the remembered addresses. The lookup goes on when its caller
        /// gives up, so the next attempt finds its result.
        /// </summary>
        public async Task<IPAddress[]> GetAddressesAsync(CancellationToken cancellation)
        {
            Task lookup;
            lock (_gate)
            {
                lookup = _lookup = _lookup.IsCompleted ? RefreshAsync() : _lookup;
            }

            await (IsKnown ? Task.WhenAny(lookup, Task.Delay(Stagger, TimeProvider.System, cancellation)) : lookup)
                .WaitAsync(cancellation).ConfigureAwait(false);
            return Volatile.Read(ref _addresses);
        }

        public void Prefer(IPAddress working) => Change(known => known.OrderBy(address => !address.Equals(working)));

        public void Rotate() => Change(known => known.Skip(1).Concat(known.Take(1)));

        private async Task RefreshAsync()
        {
            IPAddress[] found = await lookUp().ConfigureAwait(false);
            if (found.Length == 0)
            {
                throw new SocketException((int)SocketError.NoData);
            }

            // Alternate between IPv6 and IPv4, because often all addresses of one family fail (RFC 8305, section 4).
            IEnumerable<IPAddress> alternating = found.GroupBy(address => address.AddressFamily)
                .SelectMany(family => family.Index()).OrderBy(each => each.Index).Select(each => each.Item);
            Change(known => known.Intersect(found).Union(alternating));
        }

        private void Change(Func<IPAddress[], IEnumerable<IPAddress>> change)
        {
            lock (_gate)
            {
                _addresses = [.. change(_addresses)];
            }
        }
    }
}
