using System.Text.Json.Serialization;

namespace RaftMQ.Monitoring.Status;

/// <summary>Asks all members how they are. Concurrent callers share one round, so clients cannot flood the other nodes.</summary>
internal sealed class ClusterPoll(NodeMonitor monitor, PeerRpc peers, TimeProvider clock)
{
    /// <summary>How long a round waits for a member that hangs or is cut off.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(800);

    private readonly PeerRpc.Method<FactsRequest, NodeFacts> _facts =
        peers.Define<FactsRequest, NodeFacts>("facts", MonitoringJson.Default, _ => Task.FromResult<NodeFacts?>(monitor.Facts()));

    private readonly FairSemaphore _turns = new(permits: 1, permitsOfUser: 1);
    private (long Began, ClusterSurvey Survey)? _latest;

    /// <summary>Returns the result of a round that began at most <paramref name="maxAge"/> before this call.</summary>
    public async Task<ClusterSurvey> GetAsync(TimeSpan maxAge, CancellationToken cancellation)
    {
        long called = clock.GetTimestamp();
        using IDisposable turn = await _turns.TakeAsync(nameof(ClusterPoll), cancellation);
        if (_latest is not { } latest || clock.GetElapsedTime(latest.Began, called) >= maxAge)
        {
            long began = clock.GetTimestamp();
            var facts = (await _facts.CallAllAsync(new(), Timeout)).Where(reply => reply.Value is not null)
                .ToDictionary(reply => reply.Node, reply => reply.Value!);
            _latest = latest = (began, new ClusterSurvey(monitor.Node, facts));
        }

        return latest.Survey;
    }
}

internal sealed record FactsRequest;

[JsonSerializable(typeof(FactsRequest))]
[JsonSerializable(typeof(NodeFacts))]
[JsonSerializable(typeof(ClientPageRequest))]
[JsonSerializable(typeof(ClientPage))]
[JsonSerializable(typeof(ErrorRequest))]
[JsonSerializable(typeof(ErrorPage))]
[JsonSerializable(typeof(uint[]))]
[JsonSerializable(typeof(ClientTotals))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
internal sealed partial class MonitoringJson : JsonSerializerContext;
