namespace RaftMQ.Server.Ports;

/// <summary>The listen addresses of a node of <c>raftmq serve</c>.</summary>
/// <param name="Listeners">The ports for clients; <see cref="ListenerKind.Client"/> is first.</param>
/// <param name="Warning">A warning about these addresses, or null.</param>
internal sealed record ServeAddresses(IReadOnlyList<Listener> Listeners, IPEndPoint Peers, string? Warning)
{
    /// <summary>Finds the addresses that a configuration names.</summary>
    /// <param name="lookup">Replaces the system's name service in tests.</param>
    /// <exception cref="CommandFailedException">
    /// An address is not available, or no other member could reach the peer address.
    /// </exception>
    public static async Task<ServeAddresses> FindAsync(ServeConfiguration configuration, NameLookup? lookup = null)
    {
        HostPort clientListen = configuration.ClientListen;
        HostPort peerListen = configuration.PeerListen ?? configuration.Self.Peer;
        bool hasTls = configuration.TlsFolder is not null;
        IPEndPoint clients = await ResolveAsync(clientListen, "the client address", ListenerKind.Client.Key);
        IPEndPoint peers = await ResolveAsync(peerListen, "the peer address", Settings.PeerListen);
        List<Listener> listeners = [new(ListenerKind.Client, clients, hasTls)];
        foreach (ListenerKind kind in ListenerKind.Optional.Where(configuration.Listeners.ContainsKey))
        {
            // No password and no message crosses the metrics port, so its clear text needs no permission.
            (HostPort named, bool isMetrics) = (configuration.Listeners[kind], kind == ListenerKind.Metrics);
            IPEndPoint address = await (isMetrics
                ? ListenAddress.ResolveAsync(named, kind.Key, mayBePublic: true, lookup, advice: null, kind.Key)
                : ResolveAsync(named, kind.Key, kind.Key, kind.IsPlain));
            listeners.Add(new Listener(kind, address, hasTls && !kind.IsPlain && !isMetrics));
        }

        var found = new ServeAddresses(listeners, peers, null);
        HostPort? widened = IsWidened(peerListen, peers) ? peerListen : IsWidened(clientListen, clients) ? clientListen : null;
        if (widened is not null)
        {
            return found with
            {
                Warning = $"{widened.Host} is a loopback address on this machine, which others cannot reach: "
                    + "listening at all addresses instead; to listen at only one address, "
                    + "set \"clientListen\" and \"peerListen\"",
            };
        }

        bool isUnreachable = IPAddress.IsLoopback(peers.Address) && await HasMembersElsewhereAsync(configuration, lookup);
        if (isUnreachable && ListenAddress.IsName(peerListen.Host))
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"members on other machines have to reach {peerListen}, and it is not encrypted; {ListenAddress.ServeAdvice}");
        }

        string? warning = isUnreachable
            ? $"members on other machines cannot reach {peers}, where this node listens for them, "
                + "unless a proxy forwards their connections; set \"peerListen\" to listen at another address"
            : null;
        return found with { Warning = warning };

        Task<IPEndPoint> ResolveAsync(HostPort address, string place, string key, bool isPlain = false) =>
            ListenAddress.ResolveAsync(
                address, place, mayBePublic: configuration.AllowInsecure == true || (hasTls && !isPlain), lookup,
                advice: isPlain ? null : ListenAddress.ServeAdvice, key);
    }

    /// <summary>The warning of a container whose ports other machines can reach in clear text; null if there is none.</summary>
    public string? ClearTextWarning(ServeConfiguration configuration)
    {
        bool hasOpenPeers = !IPAddress.IsLoopback(Peers.Address);
        bool isOpen = hasOpenPeers
            || Listeners.Any(each => each.Kind != ListenerKind.Metrics && !IPAddress.IsLoopback(each.Address.Address));
        return !configuration.IsContainer || configuration.TlsFolder is not null || !isOpen ? null
            : "passwords and messages cross the network in clear text"
                + (hasOpenPeers ? $", and port {Peers.Port} accepts other nodes without a login" : "")
                + "; to secure this node, create certificates with `raftmq secure init`, mount them, and set RAFTMQ_TLS_FOLDER "
                + "(docs/operations/secure-a-cluster.md)";
    }

    private static bool IsWidened(HostPort configured, IPEndPoint listen) =>
        ListenAddress.IsName(configured.Host)
        && (listen.Address.Equals(IPAddress.IPv6Any) || listen.Address.Equals(IPAddress.Any));

    private static async Task<bool> HasMembersElsewhereAsync(ServeConfiguration configuration, NameLookup? lookup)
    {
        var hosts = configuration.Members.Where(member => member != configuration.Self).Select(member => member.Peer.Host)
            .ToList();
        if (configuration.Join is { } cluster)
        {
            hosts.Add(cluster.IdnHost);
        }

        bool[] areHere = await Task.WhenAll(hosts.Select(host => ListenAddress.IsLoopbackAsync(host, lookup)));
        return areHere.Contains(false);
    }
}
