using System.Diagnostics;
using RaftMQ.Queues.Views;

namespace RaftMQ.Cli.Migrate;

/// <summary>What a <see cref="StateMove"/> moves.</summary>
internal enum StateKind
{
    Delayed,
    Parked,
    Retained,
    Stream,
    DelayedInExchange,
}

/// <param name="Name">The name of the queue or the exchange.</param>
internal readonly record struct StateKey(string VirtualHost, string Name, StateKind Kind);

/// <summary>
/// Moves the messages that no consumer can receive from one RaftMQ cluster to another, page by page (docs/decisions/0084). It
/// removes a page at the source only after the target has committed it. A stream is copied, and stays at the source.
/// </summary>
/// <param name="listed">How many messages the source has listed.</param>
internal sealed class StateMove(MoveContext context, StateKey key, string targetHost, long listed) : IMove
{
    /// <summary>A little more than the time for which an export leaves out a message that is almost due.</summary>
    private static readonly TimeSpan DueSoonTime = TimeSpan.FromSeconds(5.5);

    /// <summary>The offsets of the readers as they were last copied.</summary>
    private readonly Dictionary<string, long> _copiedReaders = [];

    /// <summary>The batch whose last request has an unknown outcome. The next pass repeats that request.</summary>
    private Batch? _unfinished;

    /// <summary>The imported messages that this command has not removed at the source.</summary>
    private long _notRemoved;

    private long? _dueSoonAt;
    private string? _bookmark;

    public StateKey Key => key;

    public long Moved { get; private set; }

    public long MaybeTwice => key.Kind == StateKind.Stream ? 0 : _notRemoved + (_unfinished?.Messages.Length ?? 0);

    public long Ready { get; private set; } = listed;

    public string? Problem { get; private set; }

    public bool IsInterrupted { get; private set; }

    /// <summary>Whether the stream at the target has messages of its own, so that the offsets differ from the source.</summary>
    public bool HasOtherOffsets { get; private set; }

    /// <summary>Whether messages that were almost due in the first pass may not have become ready before a timestamp.</summary>
    public bool AwaitsDueMessages(long timestamp) =>
        _dueSoonAt is { } seen && TimeProvider.System.GetElapsedTime(seen, timestamp) < DueSoonTime;

    public override string ToString() =>
        $"{(key.Kind == StateKind.DelayedInExchange ? "exchange" : "queue")} '{key.Name}' in vhost '{key.VirtualHost}'";

    public async Task PassAsync(TimeSpan maxTime)
    {
        (Problem, IsInterrupted) = (null, false);
        long began = TimeProvider.System.GetTimestamp();
        bool HasTime() => !context.Stop.IsCancellationRequested && TimeProvider.System.GetElapsedTime(began) < maxTime;
        await TryAsync(async () =>
        {
            await FinishBatchAsync();
            await (key.Kind == StateKind.Stream ? CopyStreamAsync(HasTime) : MovePagesAsync(HasTime));
        });
    }

    /// <summary>Counts the messages of a stream that the target lacks. Changes nothing.</summary>
    public Task InspectAsync() => key.Kind != StateKind.Stream ? Task.CompletedTask
        : TryAsync(async () => Ready = (await ExportAsync($"&fromOffset={await NextOffsetAsync()}")).Remaining ?? 0);

    private static string Escape(string name) => Uri.EscapeDataString(name);

    private async Task TryAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (RefusedException refused)
        {
            // A batch that has reached the target still has its originals.
            _notRemoved += _unfinished?.Imported ?? 0;
            (_unfinished, Problem) = (null, refused.Message);
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            (Problem, IsInterrupted) = (RemoteBroker.TextOf(failure), true);
        }
    }

    private async Task MovePagesAsync(Func<bool> hasTime)
    {
        string? next = null;
        while (hasTime())
        {
            ExportResponse page = await ExportAsync(next is null ? "" : $"&after={next}");
            _dueSoonAt ??= page.DueSoon > 0 ? TimeProvider.System.GetTimestamp() : null;
            await SendAsync(page.Messages);
            if ((next = page.Next) is null)
            {
                Ready = 0;
                return;
            }
        }
    }

    /// <summary>The bookmark at the target says where to continue. So a repeated command copies no message twice.</summary>
    private async Task CopyStreamAsync(Func<bool> hasTime)
    {
        string? next = null;
        long from = await NextOffsetAsync();
        while (hasTime())
        {
            ExportResponse page = await ExportAsync(next is null ? $"&fromOffset={from}" : $"&after={next}");
            if (page.Bookmark != _bookmark)
            {
                // The stream was deleted and created again at the source.
                _bookmark = null;
                return;
            }

            Ready = next is null ? page.Remaining ?? 0 : Ready;
            await SendAsync(page.Messages);
            if ((next = page.Next) is null)
            {
                break;
            }
        }

        await CopyReadersAsync();
    }

    private async Task<long> NextOffsetAsync()
    {
        _bookmark ??= (await ExportAsync($"&fromOffset={StreamPosition.MaxOffset}")).Bookmark
            ?? throw new RefusedException("the queue is no longer a stream at the source");
        return (await OffsetAtTargetAsync(_bookmark))?.Offset ?? 0;
    }

    /// <summary>
    /// While both streams have the same offsets, a reader gets its position of the source, but never one beyond the copied
    /// messages. Once the target has messages of its own, a higher position would skip them. So a reader keeps the position that
    /// it has there, and a new reader begins with the oldest message.
    /// </summary>
    private async Task CopyReadersAsync()
    {
        OffsetResponse? bookmark = await OffsetAtTargetAsync(_bookmark!);
        long copied = bookmark?.Offset ?? 0;
        HasOtherOffsets = bookmark?.Lag > 0 || (bookmark is null && await HasMessagesAtTargetAsync());
        foreach (OffsetResponse reader in await ReadersOfSourceAsync())
        {
            long offset = HasOtherOffsets ? 0 : Math.Min(reader.Offset, copied);
            if (_copiedReaders.GetValueOrDefault(reader.Reader, -1) != offset
                && !((await OffsetAtTargetAsync(reader.Reader))?.Offset >= offset))
            {
                await context.Target.SendAsync(
                    HttpMethod.Put, OffsetPath(reader.Reader), new JsonObject { ["offset"] = offset }, Guid.NewGuid());
            }

            _copiedReaders[reader.Reader] = offset;
        }
    }

    private async Task<bool> HasMessagesAtTargetAsync() => (long?)(await context.Target.GetAsync(
        $"v1/queues/{Escape(key.Name)}?vhost={Escape(targetHost)}", CancellationToken.None))?["ready"] > 0;

    private async Task<List<OffsetResponse>> ReadersOfSourceAsync()
    {
        List<OffsetResponse> readers = [];
        string path = $"v1/queues/{Escape(key.Name)}/offsets?vhost={Escape(key.VirtualHost)}";
        for (string? after = ""; after is not null;)
        {
            OffsetListResponse page = (await context.Source.SendAsync(
                HttpMethod.Get, after.Length == 0 ? path : $"{path}&after={Escape(after)}"))
                .Deserialize(ContractJson.Default.OffsetListResponse)!;
            readers.AddRange(page.Offsets.Where(
                each => !each.Reader.StartsWith($"{StreamView.BookmarkPrefix}", StringComparison.Ordinal)));
            after = page.Next;
        }

        return readers;
    }

    private async Task<OffsetResponse?> OffsetAtTargetAsync(string reader) =>
        (await context.Target.GetAsync(OffsetPath(reader), CancellationToken.None))
        ?.Deserialize(ContractJson.Default.OffsetResponse);

    private string OffsetPath(string reader) =>
        $"v1/queues/{Escape(key.Name)}/offsets/{Escape(reader)}?vhost={Escape(targetHost)}";

    private string PathOf(string action, string virtualHost) =>
        $"v1/migration/{Escape(key.Name)}/{action}?vhost={Escape(virtualHost)}"
        + (key.Kind == StateKind.DelayedInExchange ? "&exchange=true" : "");

    private async Task<ExportResponse> ExportAsync(string query)
    {
        string state = key.Kind switch
        {
            StateKind.Delayed or StateKind.DelayedInExchange => "delayed",
            StateKind.Parked => "parked",
            StateKind.Retained or StateKind.Stream => "ready",
            _ => throw new UnreachableException(),
        };
        JsonNode page = await context.Source.SendAsync(
            HttpMethod.Get, $"{PathOf("export", key.VirtualHost)}&state={state}{query}");
        return page.Deserialize(ContractJson.Default.ExportResponse)!;
    }

    /// <summary>The limit of a request follows the target's limit of a message, so a page may need several batches.</summary>
    private async Task SendAsync(IReadOnlyList<ExportedMessageResponse> messages)
    {
        for (int sent = 0; sent < messages.Count;)
        {
            long bytes = 0;
            var batch = new Batch([.. messages.Skip(sent)
                .TakeWhile((each, place) => (bytes += each.Data.Bytes.Length) <= context.MaxMessageBytes || place == 0)]);
            _unfinished = batch;
            await FinishBatchAsync();
            sent += batch.Imported!.Value;
        }
    }

    private async Task FinishBatchAsync()
    {
        if (_unfinished is not { } batch)
        {
            return;
        }

        if (batch.Imported is null)
        {
            var import = new ImportRequest
            {
                Messages = [.. batch.Messages.Select(each => new ImportedMessage { Data = each.Data })],
                Bookmark = _bookmark,
            };
            JsonNode body = JsonSerializer.SerializeToNode(import, ContractJson.Default.ImportRequest)!;
            JsonNode imported = await context.Target.SendAsync(HttpMethod.Post, PathOf("import", targetHost), body, batch.Key);
            batch.Imported = (int)imported["messages"]!;
            (Moved, Ready) = (Moved + batch.Imported.Value, Math.Max(0, Ready - batch.Imported.Value));
        }

        if (key.Kind != StateKind.Stream)
        {
            var removal = new RemoveExportedRequest
            {
                Handles = [.. batch.Messages.Take(batch.Imported.Value).Select(each => each.Handle)],
            };
            JsonNode body = JsonSerializer.SerializeToNode(removal, ContractJson.Default.RemoveExportedRequest)!;
            string path = PathOf("remove", key.VirtualHost);
            JsonNode removed = await context.Source.SendAsync(HttpMethod.Post, path, body, batch.Key);

            // A retained message that has gone was replaced, and its successor moves next.
            _notRemoved += key.Kind == StateKind.Retained ? 0 : batch.Imported.Value - (int)removed["messages"]!;
        }

        _unfinished = null;
    }

    private sealed record Batch(ExportedMessageResponse[] Messages)
    {
        /// <summary>The idempotency key of the import, and of the removal.</summary>
        public Guid Key { get; } = Guid.NewGuid();

        /// <summary>How many of the messages the target has; null until its response.</summary>
        public int? Imported { get; set; }
    }
}
