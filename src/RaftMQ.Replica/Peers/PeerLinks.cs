namespace RaftMQ.Replica.Peers;

/// <summary>The links to other nodes. Tells the parts of the replica when a link changes.</summary>
/// <param name="peers">The records of the other nodes.</param>
/// <param name="addresses">Checks the addresses of the members.</param>
/// <param name="bootstrap">Waits for the links to all members of a new cluster.</param>
/// <param name="sender">Sends batches again over a new link.</param>
internal sealed class PeerLinks(
    ReplicaContext context, PeerDirectory peers, AddressCheck addresses, Bootstrap bootstrap, BatchSender sender)
{
    /// <summary>Decides with which nodes this node keeps a link.</summary>
    public LinkTargets Targets { get; } = new(context, peers);

    /// <summary>Detects followers that do not reply.</summary>
    public SilenceMonitor Silence { get; } = new(context, peers);

    /// <summary>The cluster versions that each node with a link supports.</summary>
    public IReadOnlyDictionary<NodeId, ClusterVersions> UnderstoodByLinked => peers.UnderstoodByLinked;

    public void OnTick()
    {
        peers.OnTick();
        Silence.OnTick();
        addresses.OnTick();
    }

    public void OnPeerMet(ServerIdentity peer, string? address)
    {
        peers.OnMet(peer, address);
        addresses.OnMet(peer, address);
        bootstrap.OnIntroduced(peer, isContact: address is not null);
    }

    public void OnLinkUp(LinkUpInput up)
    {
        ServerId server = up.Server;
        peers.OnLinkUp(server, up.Understands);
        addresses.OnLinkUp(server.Node);
        bootstrap.OnLinkChanged(server);
        if (context.Identity.Cluster.IsSet)
        {
            context.Core.OnLinkUp(server);
            sender.OnLinkUp(server);
        }
    }

    public void OnLinkDown(ServerId server)
    {
        bootstrap.OnLinkChanged(server);
        peers.OnLinkDown(server);
        context.Core.OnLinkDown(server);
    }

    public void OnProcessEnded(ServerId server) => peers.OnProcessEnded(server);
}
