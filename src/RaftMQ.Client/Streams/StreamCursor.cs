namespace RaftMQ.Client;

/// <summary>The settings of <see cref="IRaftMQClient.ReadStreamAsync"/>.</summary>
public sealed record StreamReadOptions
{
    /// <summary>Where reading starts. The default is the oldest message.</summary>
    public StreamFrom From { get; init; } = StreamFrom.First;

    /// <summary>
    /// If an offset is stored under this name, reading starts there instead of at <see cref="From"/>. A new reader that starts at
    /// <see cref="StreamFrom.Last"/> or <see cref="StreamFrom.Next"/> stores that start at once.
    /// </summary>
    public string? Reader { get; init; }

    /// <summary>Whether the loop waits for new messages at the end of the stream. True by default.</summary>
    public bool Follow { get; init; } = true;
}

/// <summary>Where a reader of a stream starts.</summary>
public sealed record StreamFrom
{
    private readonly string? _word;
    private readonly long? _timeMs;

    private StreamFrom(string? word, long? timeMs = null) => (_word, _timeMs) = (word, timeMs);

    /// <summary>The oldest message.</summary>
    public static StreamFrom First { get; } = new("first");

    /// <summary>The newest message.</summary>
    public static StreamFrom Last { get; } = new("last");

    /// <summary>The first message that is published after the loop has sent its first request.</summary>
    public static StreamFrom Next { get; } = new("next");

    /// <summary>The message with this offset, or the oldest message if that message was removed.</summary>
    public static StreamFrom Offset(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return new($"{new StreamPosition(offset, StreamId: null)}");
    }

    /// <summary>The first message at or after this time, on the clock of the cluster. A future time is like "next".</summary>
    public static StreamFrom Time(DateTimeOffset time) => new(word: null, Math.Max(0, time.ToUnixTimeMilliseconds()));

    /// <summary>For example <c>first</c>, an offset or a time.</summary>
    public override string ToString() => _word ?? TimeText.Of(_timeMs.GetValueOrDefault());

    internal ReadStreamRequest ToRequest(string? reader) => new(JsonValue.Create(_word), _timeMs, reader);
}

/// <summary>A message of a stream. The message stays in the stream, and is not settled.</summary>
public sealed class StreamMessage : BrokerMessage
{
    /// <summary>Creates a message for a unit test.</summary>
    public StreamMessage()
    {
    }

    internal StreamMessage(string stream, StreamMessageResponse message, JsonSerializerOptions? jsonOptions)
        : base(stream, message, jsonOptions) => Offset = message.Offset;

    /// <summary>The place of the message in its stream, from 0.</summary>
    public long Offset { get; init; }

    internal uint? StreamId { get; init; }
}

/// <summary>Reads a stream page by page. Each page begins where the previous page has ended, on any node.</summary>
internal sealed partial class StreamCursor(
    ApiClient api, string stream, StreamReadOptions options, JsonSerializerOptions? jsonOptions, ILogger log)
{
    public async IAsyncEnumerable<StreamMessage> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        // The first request does not wait. "next" would mean a later message for the retry of a long poll.
        ReadStreamRequest request = options.From.ToRequest(options.Reader);
        int waitMs = options.Follow ? (int)Consumer.PollTime.TotalMilliseconds : 0;
        ReadStreamResponse page = await ReadPageAsync(request, cancellation).ConfigureAwait(false);
        await KeepStartAsync(page, cancellation).ConfigureAwait(false);
        while (true)
        {
            if (page.Skipped > 0)
            {
                LogSkipped(log, page.Skipped, stream);
            }

            uint? streamId = StreamPosition.Parse(page.Next)?.StreamId;
            foreach (StreamMessageResponse message in page.Messages)
            {
                cancellation.ThrowIfCancellationRequested();
                yield return new StreamMessage(stream, message, jsonOptions) { StreamId = streamId };
            }

            if (page.Messages.Count == 0 && !options.Follow)
            {
                yield break;
            }

            request = new ReadStreamRequest(JsonValue.Create(page.Next), WaitMs: waitMs);
            page = await ReadPageAsync(request, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>"Last" and "next" move with the stream. So after a crash, a new reader would skip messages.</summary>
    private async Task KeepStartAsync(ReadStreamResponse first, CancellationToken cancellation)
    {
        if (options.Reader is { } reader && (options.From == StreamFrom.Last || options.From == StreamFrom.Next)
            && StreamPosition.Parse(first.Next) is { } next)
        {
            StreamPosition start = first.Messages is [var oldest, ..] ? next with { Offset = oldest.Offset } : next;
            await RaftMQClient.ValueAsync(() => api.StoreOffsetAsync(stream, reader, start, cancellation)).ConfigureAwait(false);
        }
    }

    private async Task<ReadStreamResponse> ReadPageAsync(ReadStreamRequest request, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await RaftMQClient.ValueAsync(() => api.ReadStreamAsync(stream, request, cancellation))
                    .ConfigureAwait(false);
            }
            catch (RaftMQException outage) when (outage.IsTransient && options.Follow)
            {
                Consumer.LogOutage(log, stream, outage.Message);
                await Task.Delay(Consumer.OutagePause, api.Clock, cancellation).ConfigureAwait(false);
            }
        }
    }

    [LoggerMessage(LogLevel.Warning, "{Count} messages of {Stream} were removed before they were read")]
    private static partial void LogSkipped(ILogger logger, long count, string stream);
}
