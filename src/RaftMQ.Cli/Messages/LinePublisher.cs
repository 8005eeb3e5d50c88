using System.Text.Json.Nodes;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Messages;

/// <summary>
/// Publishes each line as a message. One request is under way at a time. So the messages keep their
/// order, and after a failure it is clear where to continue.
/// </summary>
/// <remarks>
/// The requests have no <c>Idempotency-Key</c>: every message would need one, and a long file would
/// use up the keys of the cluster.
/// </remarks>
/// <param name="api">The node.</param>
/// <param name="path">Where the messages go.</param>
/// <param name="properties">What all messages have in common.</param>
internal sealed class LinePublisher(ApiClient api, string path, JsonObject properties)
{
    private readonly MessageEncoder _encoder = new(properties);

    /// <summary>How many lines are stored.</summary>
    public long Lines { get; private set; }

    /// <summary>Publishes all lines.</summary>
    /// <param name="lines">The lines.</param>
    /// <param name="onProgress">Called after each request.</param>
    /// <param name="stop">Ends it after the request that is under way.</param>
    /// <exception cref="CommandFailedException">A line was not stored, or that is
    /// unknown.</exception>
    /// <exception cref="OperationCanceledException">It was stopped.</exception>
    public async Task PublishAsync(LineReader lines, Action onProgress, CancellationToken stop)
    {
        while (await lines.NextAsync(stop) is { Count: > 0 } batch)
        {
            var request = new ApiRequest(HttpMethod.Post, path) { Body = _encoder.Encode(batch), IsRepeatable = false };
            ApiReply reply = await api.AskAsync(request, CancellationToken.None);
            if (new BatchResult(reply, Lines + 1, batch.Count).Problem is { } problem)
            {
                throw new CommandFailedException(reply.ExitCode, problem);
            }

            Lines += batch.Count;
            onProgress();
            stop.ThrowIfCancellationRequested();
        }
    }
}
