using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Bench.Clusters;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport;

namespace RaftMQ.Bench.Measures;

/// <summary>
/// Two <see cref="PeerNetwork"/> objects in this process, connected over loopback. The far network replies to every message from
/// the near network.
/// </summary>
internal sealed class LinkPair : IAsyncDisposable
{
    private static readonly TimeSpan LinkTimeout = TimeSpan.FromSeconds(10);

    private readonly PeerNetwork _near;
    private readonly PeerNetwork _far;

    private LinkPair(PeerNetwork near, PeerNetwork far)
    {
        _near = near;
        _far = far;
    }

    public static ServerId Near { get; } = new(new NodeId(1), 1);

    public static ServerId Far { get; } = new(new NodeId(2), 2);

    /// <param name="returned">Called with each reply, on the thread of the link.</param>
    public static async Task<LinkPair> ConnectAsync(Action<PeerMessage> returned)
    {
        int first = Cluster.FreePorts(2);
        PeerNetwork near = Network(first, Far.Node, first + 1);
        PeerNetwork far = Network(first + 1, Near.Node, first);
        var nearEvents = new Events(returned);
        var farEvents = new Events(_ => far.TrySend(new StatusReport(Far, Near, 0)));
        near.Start(new ServerIdentity(new ClusterId(1), Near), new SpokenVersions(ClusterVersions.OfThisProgram, 1), nearEvents);
        far.Start(new ServerIdentity(new ClusterId(1), Far), new SpokenVersions(ClusterVersions.OfThisProgram, 1), farEvents);
        await Task.WhenAll(nearEvents.Up.Task, farEvents.Up.Task).WaitAsync(LinkTimeout);
        return new LinkPair(near, far);
    }

    public bool TrySend(PeerMessage message) => _near.TrySend(message);

    public async ValueTask DisposeAsync()
    {
        await _near.DisposeAsync();
        await _far.DisposeAsync();
    }

    private static PeerNetwork Network(int port, NodeId peer, int peerPort) => new(
        new PeerNetworkOptions
        {
            Listen = new IPEndPoint(IPAddress.Loopback, port),
            Peers = new Dictionary<NodeId, string> { [peer] = $"127.0.0.1:{peerPort}" },
        },
        NullLogger.Instance);

    private sealed class Events(Action<PeerMessage> message) : IPeerEvents
    {
        public TaskCompletionSource Up { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnStranger(NodeId node, ClusterVersions understands)
        {
        }

        public void OnPeerMet(ServerIdentity peer, string? address)
        {
        }

        public void OnLinkUp(ServerId server, ClusterVersions understands) => Up.TrySetResult();

        public void OnLinkDown(ServerId server)
        {
        }

        public void OnProcessEnded(ServerId server)
        {
        }

        public void OnMessage(ClusterId cluster, PeerMessage received) => message(received);
    }
}
