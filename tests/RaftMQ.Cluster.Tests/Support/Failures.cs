using System.Collections.Concurrent;
using System.Globalization;

namespace RaftMQ.Cluster.Tests.Support;

/// <summary>A failed request, as its client sees it.</summary>
/// <param name="Node">The node that received the request.</param>
/// <param name="Reason">The reason in the response, or the error of the connection.</param>
/// <param name="IsUnknown">Whether the request may have been executed.</param>
internal sealed record Failure(int Node, string Reason, bool IsUnknown);

/// <summary>
/// The failed requests of all clients, including those that are retried. A connection that is refused, or ends in its TLS
/// handshake, does not count: the client knows at once that nothing happened and uses another node.
/// </summary>
internal sealed class Failures
{
    private readonly ConcurrentQueue<Failure> _all = [];
    private readonly ConcurrentDictionary<TaskCompletionSource, NodeClient> _inFlight = [];

    /// <summary>The failures so far, in the order of their responses.</summary>
    public IReadOnlyList<Failure> All => [.. _all];

    /// <summary>The number of responses with this reason.</summary>
    public int For(string reason) => _all.Count(failure => failure.Reason == reason);

    /// <summary>Sends a request to a node and records a failure.</summary>
    public async Task<NodeResponse> AskAsync(NodeClient node, Func<NodeClient, Task<NodeResponse>> request)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _inFlight[ended] = node;
        try
        {
            NodeResponse response = await request(node);
            if (!response.IsServed)
            {
                _all.Enqueue(
                    new Failure(
                        node.Id, response.Reason ?? ((int)response.Status).ToString(CultureInfo.InvariantCulture),
                        response.MayHaveHappened));
            }

            return response;
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException or HttpRequestException
        {
            HttpRequestError: not (HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError),
        })
        {
            _all.Enqueue(
                new Failure(node.Id, gone is OperationCanceledException ? "no answer" : "connection lost", IsUnknown: true));
            throw;
        }
        finally
        {
            _inFlight.TryRemove(ended, out _);
            ended.SetResult();
        }
    }

    /// <summary>Waits until all requests that are in progress now have ended.</summary>
    /// <param name="at">The node, or null for all.</param>
    public Task UntilRespondedAsync(NodeClient? at = null) =>
        Task.WhenAll(_inFlight.Where(request => at is null || request.Value == at).Select(request => request.Key.Task));
}
