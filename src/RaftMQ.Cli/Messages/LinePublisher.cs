namespace RaftMQ.Cli.Messages;

/// <summary>
/// Publishes each line as a message. Only one request is in flight at a time. So the messages keep their order, and after a
/// failure the user knows where to continue.
/// </summary>
internal sealed class LinePublisher(ApiClient api, Destination destination, JsonObject properties)
{
    /// <summary>The number of lines that the cluster has stored so far.</summary>
    public long Lines { get; private set; }

    /// <summary>Publishes all lines.</summary>
    /// <param name="onProgress">Called after each request.</param>
    /// <param name="stop">Stops the publisher after the request that is in flight.</param>
    /// <exception cref="CommandFailedException">A line was not stored, or its outcome is unknown.</exception>
    /// <exception cref="OperationCanceledException">The token has stopped the publisher.</exception>
    public async Task PublishAsync(LineReader lines, Action onProgress, CancellationToken stop)
    {
        while (await lines.NextAsync(stop) is { Count: > 0 } bodies)
        {
            ApiReply<PublishResponse> reply = await api.PublishAllAsync(destination, properties, bodies, CancellationToken.None);
            if (new PublishedLines(reply, Lines + 1, bodies.Count).Problem is { } problem)
            {
                throw new CommandFailedException(reply.ExitCode, problem);
            }

            Lines += bodies.Count;
            onProgress();
            stop.ThrowIfCancellationRequested();
        }
    }
}
