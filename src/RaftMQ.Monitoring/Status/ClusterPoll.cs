using System.Text.Json.Serialization;

namespace RaftMQ.Monitoring.Status;

/// <summary>Asks all members how they are. Concurrent callers share one round, so clients cannot flood the other nodes.</summary>
internal sealed class ClusterPoll
{
    /// <summary>The oldest round by which a node answers whether it may stop.</summary>
    public static readonly TimeSpan MaxAgeForStop = TimeSpan.FromSeconds(1);

    /// <summary>How long a round waits for a member that hangs or is cut off.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(800);

    /// <summary>How long a round waits for a member before it also asks through the leader.</summary>
    private static readonly TimeSpan UntilRelay = TimeSpan.FromMilliseconds(300);

    private readonly NodeMonitor _monitor;
    private readonly PeerRpc _peers;
    private readonly TimeProvider _clock;
    private readonly PeerRpc.Method<FactsRequest, NodeFacts> _facts;
    private readonly FairSemaphore _turns = new(permits: 1, permitsOfUser: 1);
    private long _latestBegan;

    public ClusterPoll(NodeMonitor monitor, PeerRpc peers, TimeProvider clock)
    {
        (_monitor, _peers, _clock) = (monitor, peers, clock);
        _facts = peers.Define<FactsRequest, NodeFacts>("facts", MonitoringJson.Default, RespondAsync);
    }

    /// <summary>The result of the last round; null before the first one. Never waits.</summary>
    public ClusterSurvey? Latest { get; private set; }

    /// <summary>Returns the result of a round that began at most <paramref name="maxAge"/> before this call.</summary>
    public async Task<ClusterSurvey> GetAsync(TimeSpan maxAge, CancellationToken cancellation)
    {
        long called = _clock.GetTimestamp();
        using IDisposable turn = await _turns.TakeAsync(nameof(ClusterPoll), cancellation);
        if (Latest is null || _clock.GetElapsedTime(_latestBegan, called) >= maxAge)
        {
            long began = _clock.GetTimestamp();
            uint[] nodes = [.. _peers.Nodes];
            NodeFacts?[] replies = await Task.WhenAll(nodes.Select(AskAsync));
            var facts = nodes.Zip(replies).Where(reply => reply.Second is not null)
                .ToDictionary(reply => reply.First, reply => reply.Second!);
            (_latestBegan, Latest) = (began, new ClusterSurvey(_monitor.Node, facts));
        }

        return Latest;
    }

    /// <summary>Returns the result of a round that begins after this call, however coarse the clock is.</summary>
    public Task<ClusterSurvey> GetNewAsync() => GetAsync(TimeSpan.MinValue, CancellationToken.None);

    /// <summary>Also asks through the leader if the direct link fails, so that all nodes come to the same answer.</summary>
    private async Task<NodeFacts?> AskAsync(uint node)
    {
        Task<PeerReply<NodeFacts>> direct = _facts.CallAsync(node, new(), Timeout);
        if (_monitor.Status.Leader?.Value is not { } leader || leader == node || leader == _monitor.Node)
        {
            return (await direct).Value;
        }

        await ((Task)direct).WaitAsync(UntilRelay, _clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (direct.IsCompleted && (await direct).Value is { } facts)
        {
            return facts;
        }

        NodeFacts? relayed = (await _facts.CallAsync(leader, new(Of: node), Timeout - UntilRelay)).Value;
        return relayed ?? (await direct).Value;
    }

    private async Task<NodeFacts?> RespondAsync(FactsRequest request) =>
        request.Of is { } node ? (await _facts.CallAsync(node, new(), Timeout)).Value : _monitor.Facts();
}

/// <param name="Of">The node that the receiver should ask in turn; null for the receiver's own facts.</param>
internal sealed record FactsRequest(uint? Of = null);

[JsonSerializable(typeof(FactsRequest))]
[JsonSerializable(typeof(NodeFacts))]
[JsonSerializable(typeof(ClientPageRequest))]
[JsonSerializable(typeof(ClientPage))]
[JsonSerializable(typeof(ErrorRequest))]
[JsonSerializable(typeof(ErrorPage))]
[JsonSerializable(typeof(uint[]))]
[JsonSerializable(typeof(ClientTotals))]
[JsonSerializable(typeof(TailPoll))]
[JsonSerializable(typeof(TailPage))]
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
internal sealed partial class MonitoringJson : JsonSerializerContext;
