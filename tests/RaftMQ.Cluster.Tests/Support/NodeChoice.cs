namespace RaftMQ.Cluster.Tests.Support;

/// <summary>
/// Chooses the node for the next request of a client. Without a rate, each request goes to a different node. With a rate, a
/// client stays with its own node while that node serves requests, and otherwise uses another node for a while. The client
/// returns later, because otherwise all clients would end up at the node with the fewest faults. The client also leaves a node
/// that is about to stop. Reconnecting to that node is not enough: the connection may be in the accept queue when the listener
/// closes.
/// </summary>
/// <param name="own">The index of the client's own node.</param>
/// <param name="requestRate">The request rate, or null for as fast as possible.</param>
/// <param name="failures">Records failed requests.</param>
/// <param name="mayAsk">Whether a node may be used. This must be true for at least one node.</param>
internal sealed class NodeChoice(
    IReadOnlyList<NodeClient> nodes, int own, RequestRate? requestRate, Failures failures, Func<NodeClient, bool> mayAsk)
{
    /// <summary>The number of requests at another node before the client returns to its own.</summary>
    private const int Away = 50;

    private int _passed;
    private int _servedAway;

    public async Task<NodeResponse> AskAsync(Func<NodeClient, Task<NodeResponse>> request)
    {
        if (requestRate is null)
        {
            return await failures.AskAsync(Next(_passed++), request);
        }

        bool isServed = false;
        await requestRate.WaitForTurnAsync();
        try
        {
            NodeResponse response = await failures.AskAsync(Next(_passed), request);
            isServed = response is { IsServed: true, IsLast: false };
            return response;
        }
        finally
        {
            _servedAway = isServed && _passed > 0 ? _servedAway + 1 : 0;
            _passed = _servedAway == Away ? 0 : isServed ? _passed : _passed + 1;
        }
    }

    private NodeClient Next(int passed) =>
        Enumerable.Range(own + passed, nodes.Count).Select(place => nodes[place % nodes.Count]).First(mayAsk);
}
