using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace RaftMQ.Server.Ports;

/// <summary>
/// Looks up the addresses of a name, as <see cref="Dns.GetHostAddressesAsync(string, CancellationToken)"/> does.
/// </summary>
internal delegate Task<IPAddress[]> NameLookup(string name, CancellationToken cancellation);

/// <summary>Resolves and checks listen addresses, and explains why an address cannot be used.</summary>
internal static class ListenAddress
{
    /// <summary>The advice in the error message when <c>raftmq serve</c> refuses to listen in clear text.</summary>
    public const string ServeAdvice =
        "create certificates with `raftmq secure init` and set tls.folder, "
        + "or allow clear text with `raftmq serve --allow-insecure`";

    /// <summary>The wildcard address, which stands for all IPv4 and IPv6 addresses of this machine.</summary>
    private static IPAddress Every => Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;

    /// <summary>
    /// Resolves a listen address. If the port may be public and the name has only loopback addresses, the result is the wildcard
    /// address. The reason is that Debian resolves a machine's own name to 127.0.1.1, which other machines cannot reach.
    /// </summary>
    /// <param name="address">The address in the configuration.</param>
    /// <param name="place">The key of the address in the configuration.</param>
    /// <param name="mayBePublic">Whether other machines may reach the address.</param>
    /// <param name="lookup">Replaces the system's name service in tests.</param>
    /// <param name="advice">
    /// The advice in the error if the address is public but must not be. By default, the advice is to allow clear text.
    /// </param>
    /// <param name="key">The setting that chooses the address; null if there is none.</param>
    /// <exception cref="CommandFailedException">
    /// The name is unknown, or the address is public although that is not allowed.
    /// </exception>
    public static async Task<IPEndPoint> ResolveAsync(
        HostPort address, string place, bool mayBePublic, NameLookup? lookup = null, string? advice = null, string? key = null)
    {
        IPAddress[] found = await FindAsync(address.Host, lookup);
        if (found.Length == 0)
        {
            throw StartRetry.Unavailable($"{place}: the name {address.Host} is not known on this machine", key);
        }

        IPAddress ip = mayBePublic && IsName(address.Host) && Array.TrueForAll(found, IPAddress.IsLoopback)
            ? Every
            : found.OrderBy(each => IPAddress.IsLoopback(each) == mayBePublic).ThenBy(each => each.AddressFamily).First();
        return mayBePublic || IPAddress.IsLoopback(ip)
            ? new IPEndPoint(ip, address.Port)
            : throw new CommandFailedException(
                ExitCode.Configuration,
                $"{place}: other machines can reach {address}, and it is not encrypted; "
                + (advice ?? "listen on 127.0.0.1, or allow clear text with --allow-insecure"));
    }

    public static bool IsName(string host) =>
        !IPAddress.TryParse(host, out _) && !host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Whether a host is a loopback address. An unknown name counts as another machine, because local names always resolve.
    /// </summary>
    public static async Task<bool> IsLoopbackAsync(string host, NameLookup? lookup)
    {
        IPAddress[] found = await FindAsync(host, lookup);
        return found.Length > 0 && Array.TrueForAll(found, IPAddress.IsLoopback);
    }

    /// <summary>
    /// Returns the same port at ::1 for an end point at 127.0.0.1, because some clients resolve "localhost" only to ::1. Returns
    /// null for any other end point, or if the port is not available.
    /// </summary>
    public static IPEndPoint? OtherLoopback(IPEndPoint endPoint)
    {
        if (!endPoint.Address.Equals(IPAddress.Loopback) || endPoint.Port == 0 || !Socket.OSSupportsIPv6)
        {
            return null;
        }

        var other = new IPEndPoint(IPAddress.IPv6Loopback, endPoint.Port);
        return CanBind(other) ? other : null;
    }

    /// <summary>Listens on an address, and on its <see cref="OtherLoopback"/>.</summary>
    public static void Listen(KestrelServerOptions kestrel, IPEndPoint endPoint, Action<ListenOptions> configure)
    {
        kestrel.Listen(endPoint, configure);
        if (OtherLoopback(endPoint) is { } other)
        {
            kestrel.Listen(other, configure);
        }
    }

    /// <summary>The error when Kestrel cannot listen on one of several addresses.</summary>
    public static CommandFailedException CannotListen(Listener[] listeners, Exception failure)
    {
        // Kestrel's error names the address only if the port is in use.
        Listener failed = Array.Find(listeners, each => failure.Message.Contains($"{each.Address}:", StringComparison.Ordinal))
            ?? Array.Find(listeners, each => !CanBind(new IPEndPoint(each.Address.Address, 0))) ?? listeners[0];
        return CannotListen(failed.Address, failed.Kind.Key, failure);
    }

    /// <summary>The error when the node cannot listen on an address.</summary>
    /// <param name="key">The setting that chooses the address.</param>
    public static CommandFailedException CannotListen(IPEndPoint endPoint, string key, Exception failure)
    {
        SocketError? error = (failure as SocketException ?? failure.InnerException as SocketException)?.SocketErrorCode;
        bool taken = failure.InnerException is AddressInUseException || error == SocketError.AddressAlreadyInUse;
        if (taken)
        {
            return StartRetry.Unavailable(
                $"port {endPoint.Port} of {endPoint.Address} is in use by another process; stop that process", key);
        }

        if (error == SocketError.AddressNotAvailable)
        {
            return StartRetry.Unavailable($"no network interface of this machine has {endPoint.Address}", key);
        }

        string why = error == SocketError.AccessDenied
            ? "ports below 1024 need root permissions; choose another"
            : (failure.InnerException ?? failure).Message;
        return new CommandFailedException(ExitCode.Configuration, $"{endPoint} cannot be listened on: {why}");
    }

    private static bool CanBind(IPEndPoint endPoint)
    {
        try
        {
            using var trial = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            trial.Bind(endPoint);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <returns>The addresses of a host; empty if the name is unknown.</returns>
    private static async Task<IPAddress[]> FindAsync(string host, NameLookup? lookup)
    {
        if (!IsName(host))
        {
            // localhost is not looked up: some resolvers return ::1 first, and peers would dial 127.0.0.1.
            IPAddress ip = IPAddress.TryParse(host, out IPAddress? literal) ? literal : IPAddress.Loopback;
            return [ip.Equals(IPAddress.IPv6Any) ? Every : ip];
        }

        try
        {
            return await (lookup ?? Dns.GetHostAddressesAsync)(host, CancellationToken.None);
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException or InvalidOperationException)
        {
            return [];
        }
    }
}
