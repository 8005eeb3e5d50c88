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
/// removes a page at the source only after the target has committed it.
/// </summary>
/// <param name="listed">How many messages the source has listed.</param>
internal class StateMove(MoveContext context, StateKey key, string targetHost, long listed) : IMove
{
    /// <summary>A little more than the time for which an export leaves out a message that is almost due.</summary>
    private static readonly TimeSpan DueSoonTime = TimeSpan.FromSeconds(5.5);

    /// <summary>The batch whose import has an unknown outcome, or whose removal is missing. The next pass finishes it.</summary>
    private Batch? _unfinished;

    /// <summary>The imported messages that had left the source before their removal.</summary>
    private long _notRemoved;

    private long? _dueSoonAt;

    public StateKey Key => key;

    public long Moved { get; protected set; }

    /// <summary>A second copy of a retained message or of a message of a stream has no effect.</summary>
    public long MaybeTwice =>
        key.Kind is StateKind.Retained or StateKind.Stream ? 0 : _notRemoved + (_unfinished?.Import.Messages.Count ?? 0);

    public long Ready { get; protected set; } = listed;

    public string? Problem { get; protected set; }

    public bool IsInterrupted { get; private set; }

    protected MoveContext Context => context;

    protected string TargetHost => targetHost;

    /// <summary>Whether messages that were almost due in the first pass may not have become ready before a timestamp.</summary>
    public bool AwaitsDueMessages(long timestamp) =>
        _dueSoonAt is { } seen && TimeProvider.System.GetElapsedTime(seen, timestamp) < DueSoonTime;

    public override string ToString() =>
        $"{(key.Kind == StateKind.DelayedInExchange ? "exchange" : "queue")} '{key.Name}' in vhost '{key.VirtualHost}'";

    public Task PassAsync(TimeSpan maxTime)
    {
        long began = TimeProvider.System.GetTimestamp();
        return RestartAsync(() => MoveAsync(
            hasTime: () => !context.Stop.IsCancellationRequested && TimeProvider.System.GetElapsedTime(began) < maxTime));
    }

    public virtual Task InspectAsync() => TryAsync(RequireUnpausedAsync);

    /// <summary>Runs once after the last pass, also after Ctrl-C.</summary>
    public virtual Task FinishAsync() => Task.CompletedTask;

    protected virtual async Task MoveAsync(Func<bool> hasTime)
    {
        await RequireUnpausedAsync();
        string? after = null;
        while (hasTime())
        {
            ExportResponse page = await ExportAsync(after);
            _dueSoonAt ??= page.DueSoon > 0 ? TimeProvider.System.GetTimestamp() : null;
            await SendAsync(page.Messages, removes: true);
            if ((after = page.Next) is null)
            {
                Ready = 0;
                return;
            }
        }
    }

    /// <summary>Forgets the last problem, finishes the last batch, and then does the work.</summary>
    protected Task RestartAsync(Func<Task> work)
    {
        (Problem, IsInterrupted) = (null, false);
        return TryAsync(async () =>
        {
            await FinishBatchAsync();
            await work();
        });
    }

    /// <summary>Turns the failure of a broker into the <see cref="Problem"/>.</summary>
    protected async Task TryAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (RefusedException refused)
        {
            Problem = refused.Message;
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            (Problem, IsInterrupted) = (RemoteBroker.TextOf(failure), true);
        }
    }

    /// <param name="after">The cursor of the previous page; null for the first page.</param>
    /// <param name="fromOffset">For a stream: where the first page begins.</param>
    /// <param name="isOfTarget">Whether to read the queue of the target instead.</param>
    protected async Task<ExportResponse> ExportAsync(string? after, long fromOffset = 0, bool isOfTarget = false)
    {
        string state = key.Kind switch
        {
            StateKind.Delayed or StateKind.DelayedInExchange => "delayed",
            StateKind.Parked => "parked",
            _ => "ready",
        };
        string path = $"{PathOf("export", isOfTarget ? targetHost : key.VirtualHost)}&state={state}"
            + (after is null ? $"&fromOffset={fromOffset}" : $"&after={after}");
        JsonNode page = await (isOfTarget ? context.Target : context.Source).SendAsync(HttpMethod.Get, path);
        return page.Deserialize(ContractJson.Default.ExportResponse)!;
    }

    /// <summary>The limit of a request follows the target's limit of a message, so a page may need several batches.</summary>
    /// <param name="removes">Whether the messages leave the source.</param>
    /// <param name="bookmark">For a stream: the bookmark of the export.</param>
    protected async Task SendAsync(IReadOnlyList<ExportedMessageResponse> messages, bool removes, string? bookmark = null)
    {
        for (int sent = 0; sent < messages.Count;)
        {
            long bytes = 0;
            ExportedMessageResponse[] next = [.. messages.Skip(sent)
                .TakeWhile((each, place) => (bytes += each.Data.Bytes.Length) <= context.MaxMessageBytes || place == 0)];
            var import = new ImportRequest
            {
                Messages = [.. next.Select(each => new ImportedMessage { Data = each.Data })],
                Bookmark = bookmark,
            };
            try
            {
                sent += await SendAsync(import, removes ? [.. next.Select(each => each.Handle)] : null);
            }
            catch (RefusedException refused) when (
                refused.Status == HttpStatusCode.RequestEntityTooLarge && bookmark is null && _unfinished is null)
            {
                // The messages behind a message that is too large can move.
                Problem = refused.Message;
                sent++;
            }
        }
    }

    /// <param name="handles">The originals to remove; null if they stay.</param>
    /// <returns>How many messages the target has imported.</returns>
    protected async Task<int> SendAsync(ImportRequest import, string[]? handles)
    {
        Batch batch = _unfinished = new Batch(import, handles);
        await FinishBatchAsync();
        return batch.Imported!.Value;
    }

    private string PathOf(string action, string virtualHost) =>
        $"v1/migration/{Uri.EscapeDataString(key.Name)}/{action}?vhost={Uri.EscapeDataString(virtualHost)}"
        + (key.Kind == StateKind.DelayedInExchange ? "&exchange=true" : "");

    /// <summary>The queue at the target is not paused, and would deliver the messages when they are due.</summary>
    private async Task RequireUnpausedAsync()
    {
        if (key.Kind == StateKind.Delayed && await context.Source.IsPausedAsync(key.VirtualHost, key.Name))
        {
            throw new RefusedException(RemoteBroker.Paused);
        }
    }

    /// <summary>A repeated request has the same idempotency key, so it has no second effect.</summary>
    private async Task FinishBatchAsync()
    {
        if (_unfinished is not { } batch)
        {
            return;
        }

        batch.Imported ??= await ImportAsync(batch);
        if (batch.Handles is { } handles)
        {
            var removal = new RemoveExportedRequest { Handles = handles[..batch.Imported.Value] };
            JsonNode body = JsonSerializer.SerializeToNode(removal, ContractJson.Default.RemoveExportedRequest)!;
            string path = PathOf("remove", key.VirtualHost);
            JsonNode removed = await context.Source.SendAsync(HttpMethod.Post, path, body, batch.Key);
            _notRemoved += batch.Imported.Value - (int)removed["messages"]!;
        }

        _unfinished = null;
    }

    private async Task<int> ImportAsync(Batch batch)
    {
        try
        {
            JsonNode body = JsonSerializer.SerializeToNode(batch.Import, ContractJson.Default.ImportRequest)!;
            JsonNode response = await context.Target.SendAsync(HttpMethod.Post, PathOf("import", targetHost), body, batch.Key);
            int imported = (int)response["messages"]!;
            Moved += imported;
            Ready = Math.Max(0, Ready - imported);
            return imported;
        }
        catch (RefusedException)
        {
            // The next pass exports the messages again, with the delays that they have then.
            _unfinished = null;
            throw;
        }
    }

    private sealed record Batch(ImportRequest Import, string[]? Handles)
    {
        /// <summary>The idempotency key of the import, and of the removal.</summary>
        public Guid Key { get; } = Guid.NewGuid();

        /// <summary>How many of the messages the target has; null until its response.</summary>
        public int? Imported { get; set; }
    }
}
