namespace RaftMQ.Broker.Cluster;

/// <summary>Lets all members remove erased messages from their disks (src/RaftMQ.Storage/README.md#erasure).</summary>
internal sealed class Compactions
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly IQueueService _node;
    private readonly PeerRpc.Method<CompactionRequest, CompactionReply> _compact;

    /// <param name="erase">See <see cref="RaftNode.Erase"/>.</param>
    public Compactions(IQueueService node, PeerRpc peers, Action<ulong> erase)
    {
        _node = node;
        _compact = peers.Define<CompactionRequest, CompactionReply>("compact", PeerJson.Default, request =>
        {
            erase(request.UpTo);
            return Task.FromResult<CompactionReply?>(new CompactionReply(node.Status.Gauges.ErasedUpTo >= request.UpTo));
        });
    }

    /// <summary>Asks all members, also the standbys. A member that has restarted begins again.</summary>
    public async Task<CompactionResponse> ContinueAsync(ulong upTo)
    {
        IEnumerable<uint> members =
            (_node.Status.Membership?.Members ?? []).Select(member => member.Node.Value).Distinct().Order();
        PeerReply<CompactionReply>[] replies =
            await Task.WhenAll(members.Select(member => _compact.CallAsync(member, new CompactionRequest(upTo), Timeout)));
        return new CompactionResponse(
            (long)upTo,
            Complete: replies.Length > 0 && replies.All(reply => reply.Value?.IsComplete == true),
            Working: [.. replies.Where(reply => reply.Value?.IsComplete == false).Select(reply => reply.Node)],
            Silent: [.. replies.Where(reply => reply.Value is null).Select(reply => reply.Node)]);
    }
}

internal sealed record CompactionRequest(ulong UpTo);

internal sealed record CompactionReply(bool IsComplete);
