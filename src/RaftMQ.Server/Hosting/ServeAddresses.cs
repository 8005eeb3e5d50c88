using System.Net;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Server.Hosting;

/// <summary>The listen addresses of a node.</summary>
/// <param name="Clients">For clients.</param>
/// <param name="Peers">For the other nodes.</param>
/// <param name="Warning">A warning about them, or null.</param>
internal sealed record ServeAddresses(IPEndPoint Clients, IPEndPoint Peers, string? Warning)
{
    /// <summary>For AMQP clients; null for none.</summary>
    public IPEndPoint? Amqp { get; private init; }

    /// <summary>The second address for HTTP clients; null for none.</summary>
    public IPEndPoint? Management { get; private init; }

    /// <summary>For HTTP without TLS, beside those with it; null for none.</summary>
    public IPEndPoint? PlainClients { get; private init; }

    /// <summary>For AMQP without TLS, beside the one with it; null for none.</summary>
    public IPEndPoint? PlainAmqp { get; private init; }

    /// <summary>Finds the addresses that a configuration names.</summary>
    /// <param name="configuration">The configuration of this node.</param>
    /// <param name="lookup">Looks up names; the system's name service unless a test says
    /// otherwise.</param>
    /// <exception cref="CommandFailedException">One cannot be listened on, or no other member could
    /// reach it.</exception>
    public static async Task<ServeAddresses> FindAsync(ServeConfiguration configuration, NameLookup? lookup = null)
    {
        HostPort clientListen = configuration.ClientListen ?? configuration.Self.Client;
        HostPort peerListen = configuration.PeerListen ?? configuration.Self.Peer;
        IPEndPoint clients = (await ResolveAsync(clientListen, "the client address"))!;
        IPEndPoint peers = (await ResolveAsync(peerListen, "the peer address"))!;
        var found = new ServeAddresses(clients, peers, null)
        {
            Amqp = await ResolveAsync(configuration.AmqpListen, "amqpListen"),
            Management = await ResolveAsync(configuration.ManagementListen, "managementListen"),
            PlainClients = await ResolveAsync(configuration.PlainClientListen, "plainClientListen", isPlain: true),
            PlainAmqp = await ResolveAsync(configuration.PlainAmqpListen, "plainAmqpListen", isPlain: true),
        };
        HostPort? widened = IsWidened(peerListen, peers) ? peerListen : IsWidened(clientListen, clients) ? clientListen : null;
        if (widened is not null)
        {
            return found with
            {
                Warning = $"{widened.Host} is a loopback address on this machine, which others cannot reach: "
                    + "listening at all addresses instead; \"clientListen\" and \"peerListen\" choose one",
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
            ? $"members on other machines cannot reach {peers}, where this node listens for them, unless a proxy passes them on; "
                + "\"peerListen\" chooses another address"
            : null;
        return found with { Warning = warning };

        async Task<IPEndPoint?> ResolveAsync(HostPort? address, string place, bool isPlain = false)
        {
            bool mayBePublic = configuration.AllowInsecure || (configuration.TlsFolder is not null && !isPlain);
            string? advice = isPlain ? null : ListenAddress.ServeAdvice;
            return address is null ? null : await ListenAddress.ResolveAsync(address, place, mayBePublic, lookup, advice);
        }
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
