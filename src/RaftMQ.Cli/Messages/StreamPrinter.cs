namespace RaftMQ.Cli.Messages;

/// <summary>
/// Reads a stream and writes its messages. The offset of a named reader is stored only after the messages were written. So a
/// message may be written twice after a crash, but none is missed.
/// </summary>
/// <param name="follows">Whether to wait for more messages at the end of the stream.</param>
internal sealed class StreamPrinter(CommandClient api, string queue, MessageOutput output, bool follows)
{
    private const int MaxAtATime = 1_000;

    /// <summary>A long poll is short, because its duration counts towards <see cref="ApiClient.MaxRetrySeconds"/>.</summary>
    private const int WaitMs = 5_000;

    private StreamPosition? _stored;

    /// <param name="start">
    /// The first request. It must not wait: a retry of "next" would miss the messages that came during the first attempt.
    /// </param>
    /// <exception cref="IOException">A message could not be written.</exception>
    public async Task PrintAsync(ReadStreamRequest start, long max, CancellationToken stop)
    {
        // The end is fixed first. Otherwise a fast publisher would keep the command running.
        long end = (follows ? null : (await api.GetQueueAsync(queue, stop)).Value.NextOffset) ?? long.MaxValue;
        ReadStreamRequest request = start;
        for (long left = max; left > 0;)
        {
            ApiReply<ReadStreamResponse> reply =
                await api.ReadStreamAsync(queue, request with { MaxMessages = (int)Math.Min(left, MaxAtATime) }, stop);
            StreamPosition next = await WriteAsync(reply, start.Reader, stop);
            left = Math.Min(left - reply.Value.Messages.Count, end - next.Offset);
            request = new ReadStreamRequest(JsonValue.Create(reply.Value.Next), WaitMs: follows ? WaitMs : 0);
            if (!follows && reply.Value.Messages.Count == 0)
            {
                return;
            }
        }
    }

    private async Task<StreamPosition> WriteAsync(ApiReply<ReadStreamResponse> reply, string? reader, CancellationToken stop)
    {
        ReadStreamResponse page = reply.Value;
        StreamPosition next = StreamPosition.Parse(page.Next)
            ?? throw new JsonException("\"next\" is not a position in a stream");
        next = page.Messages is [var first, ..] ? next with { Offset = first.Offset } : next;
        if (page.Skipped > 0)
        {
            await CommandConsole.Error.WriteLineAsync(
                $"skipped {Plural.Of(page.Skipped, "message")} that the stream no longer has; "
                + $"continuing at offset {next.Offset}",
                CancellationToken.None);
        }

        try
        {
            foreach ((StreamMessageResponse message, JsonElement json) in page.Messages.Zip(reply.Items("messages")))
            {
                stop.ThrowIfCancellationRequested();
                output.Write(message, json);
                next = next with { Offset = message.Offset + 1 };
            }

            return next;
        }
        finally
        {
            if (reader is not null && next != _stored)
            {
                (await api.StoreOffsetAsync(queue, reader, next, CancellationToken.None)).Required();
                _stored = next;
            }
        }
    }
}
