using System.Collections.Immutable;

namespace RaftMQ.Broker.Streams;

/// <summary>
/// Reads streams for one client. A reader sees what its own node has applied. Applied entries are committed, so a node may be
/// late, but it is never wrong.
/// </summary>
public sealed class StreamSession(BrokerSession session)
{
    /// <summary>
    /// After this time a filter leaves the rest of its page for the next read. So an expensive filter soon gives back its permit
    /// of <see cref="MessageBroker.StreamReads"/>, which all tenants share.
    /// </summary>
    private static readonly TimeSpan LongestFiltering = TimeSpan.FromMilliseconds(20);

    /// <summary>Limits the reads of this connection's cursors, so that many cursors do not starve other connections.</summary>
    private FairSemaphore? _pageReads;

    /// <summary>Reads messages of a stream, at most 1 MiB or one larger message. Needs the read permission.</summary>
    /// <exception cref="ProblemException">The queue is no stream, or the start is not in this stream.</exception>
    public async Task<StreamMessages> ReadAsync(QueueName queue, ReadOptions options)
    {
        Task permitted = session.Caller.RequireReadAsync(queue, session.Aborted).AsTask();
        await (options.IsPeek ? permitted : ProblemException.WantingAsync(queue, permitted));
        (uint id, long? stored, long start, long end, OffsetGaps gaps) = await QueryStreamAsync(queue, (state, stream) => (
            stream.Id, StoredIn(stream, options.Reader),
            options.Start.OffsetIn(stream, stream.NextOffset, session.NowMsOf(state), state.Calendar),
            stream.NextOffset, stream.Gaps));
        RequireSameStream(queue, id, stored is null ? options.StreamId : null);
        long offset = stored ?? start;
        if (offset > end)
        {
            throw Outcomes.Refused(new RequestResult { Refusal = Refusal.OffsetAfterEnd, Limit = end }, queue);
        }

        if (gaps.CountBetween(offset, end) == 0 && options.WaitMs > 0)
        {
            OperationResult waited = await session.Messages.LongPollAsync(queue, PollAsync, options.StopWaiting);
            session.Accept(waited, session.Usual($"{queue}"));
        }

        await session.Connection.ReserveResponseAsync();
        StreamPage? page = null;
        Reservation memory = session.ReservePayloads();
        IReadOnlyList<ReceivedMessage> messages = session.ValueOf(await BrokerSession.WithinAsync(
            memory,
            () => session.Node.ReadMessagesAsync(
                state => (page = PageOf(state))?.Deliveries ?? [], memory, ReadConsistency.Local, session.Aborted),
            session.Aborted));
        long skipped = (page ?? throw new ProblemException(Outcomes.NoSuchQueue($"{queue}"))).Skipped;
        if (!options.IsPeek)
        {
            // A client without a name that starts at 0 only asks for everything.
            session.Broker.StreamGaps.Record(id, offset == 0 && options.Reader is null ? 0 : skipped);
            MessageSpans.RecordDeliveries(queue, messages, session.Connection.Protocol);
        }

        return new StreamMessages(messages, new StreamPosition(page.Next, id), skipped);

        StreamPage? PageOf(QueueEngine state) => options.IsBackward
            ? StreamPage.ReadBackward(state, id, offset, options.MaxMessages)
            : StreamPage.Read(state, id, offset, options.MaxMessages);

        async ValueTask<OperationResult> PollAsync(CancellationToken ended) =>
            new(await session.Node.WaitForAppendAsync(id, end, options.WaitMs, ended), session.Node.Status.Leader);
    }

    /// <summary>The stored offsets of a stream by reader, and a function that counts the messages from an offset on.</summary>
    public async Task<(ImmutableSortedDictionary<Utf8Text, long> ByReader, Func<long, long> LagOf)> ListOffsetsAsync(
        QueueName queue)
    {
        await session.RequireVisibleAsync(queue.VirtualHost);
        (ImmutableSortedDictionary<Utf8Text, long> byReader, long end, OffsetGaps gaps) =
            await QueryStreamAsync(queue, (_, stream) => (stream.StoredOffsets, stream.NextOffset, stream.Gaps));
        return (byReader, offset => gaps.CountBetween(offset, end));
    }

    /// <summary>Stores where a named reader continues. Needs the read permission.</summary>
    /// <param name="offset">The first message that the reader still needs. Null removes the name.</param>
    /// <param name="streamId">The id of the stream in which the client has read the offset; null for any.</param>
    public async Task StoreOffsetAsync(QueueName queue, Utf8Text reader, long? offset, uint? streamId, string? key)
    {
        try
        {
            await session.ExecuteAsync(new StoreOffset(queue, reader, offset) { QueueId = streamId ?? 0 }, $"{queue}", key);
        }
        catch (ProblemException refused) when (refused.Problem.Refusal == Refusal.NoSuchQueue && streamId is not null)
        {
            RequireSameStream(queue, await QueryStreamAsync(queue, (_, stream) => stream.Id), streamId);
            throw;
        }
    }

    /// <summary>
    /// Creates the cursor of a consumer that has just subscribed. A new named reader stores its start first, so that it misses
    /// nothing if it fails before its first acknowledgement. The engine refuses a start after the end.
    /// </summary>
    internal async Task<StreamCursor> OpenCursorAsync(
        IConnectedClient client, QueueName queue, Subscribed subscribed, StreamArguments arguments, Prefetch prefetch)
    {
        (long? stored, long start) = session.ValueOf(await session.Node.ReadLocalAsync(Locate, session.Aborted))
            ?? throw Outcomes.Refused(new RequestResult { Refusal = Refusal.NoSuchQueue }, queue);
        StoreOffset? store = arguments.Reader is not { } reader ? null
            : new StoreOffset(queue, reader, stored ?? start) { QueueId = subscribed.QueueId };
        if (store is { } first && stored is null)
        {
            await session.ExecuteAsync(first, $"{queue}");
        }

        return new StreamCursor(session, client, subscribed.QueueId, stored ?? start, prefetch, store);

        (long?, long)? Locate(QueueEngine state) => state.FindStream(subscribed.QueueId) is not { } stream ? null : (
            StoredIn(stream, arguments.Reader),
            Math.Max(
                arguments.Start.OffsetIn(stream, subscribed.NextOffset!.Value, session.NowMsOf(state), state.Calendar),
                stream.FirstOffset));
    }

    /// <summary>
    /// Reads the next messages for a cursor, and keeps its permits while the node is busy. The page keeps no payload: the
    /// consumer loads payloads as fast as its socket accepts them.
    /// </summary>
    /// <returns>Null if the stream was deleted.</returns>
    internal async Task<StreamPage?> ReadPageAsync(
        uint stream, long offset, int maxMessages, StreamArguments arguments, CancellationToken stopped)
    {
        (StreamPage? page, ulong index, string user) = (null, 0, session.Caller.Login.User);
        FairSemaphore ofConnection = LazyInitializer.EnsureInitialized(ref _pageReads, () => new(permits: 4, permitsOfUser: 4));
        using (await ofConnection.TakeAsync(user, stopped))
        using (Reservation memory = session.ReservePayloads())
        {
            await BrokerSession.WithinAsync(memory, () => ReadAndFilterAsync(memory), stopped);
        }

        // A single node may have read entries that it still syncs. Wait without the permits, which all cursors share.
        while (index > session.Node.Status.CommitIndex.Value
            && (await session.AwaitCommitAsync(stopped)).Outcome != RequestOutcome.Replied)
        {
            await Task.Delay(BrokerSession.RetryInterval, session.Clock, stopped);
        }

        return page;

        async ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadAndFilterAsync(Reservation memory)
        {
            using IDisposable permit = await session.Broker.StreamReads.TakeAsync(user, stopped);
            ReadResult<IReadOnlyList<ReceivedMessage>> read =
                await session.ReadMessagesWithRetryAsync(FindToFilter, memory, givesUp: null, stopped);
            stopped.ThrowIfCancellationRequested();
            if (read.Value is { } loaded && page is not null)
            {
                session.Broker.StreamGaps.Record(stream, page.Skipped);
                page = arguments.HasFilter ? await FilterAsync(page, loaded, arguments) : page;
            }

            return read;
        }

        Delivery[] FindToFilter(QueueEngine state)
        {
            page = StreamPage.Read(state, stream, offset, maxMessages, countsBodies: !arguments.FiltersOnlyByHeader);
            index = state.LastIndex;
            if (page is null || !arguments.HasFilter)
            {
                return [];
            }

            return arguments.FiltersOnlyByHeader
                ? Array.ConvertAll(page.Deliveries, delivery => delivery.WithoutBody())
                : page.Deliveries;
        }
    }

    /// <summary>Waits until a cursor at the end of a stream should read again.</summary>
    internal async Task WaitForAppendAsync(uint stream, long end, CancellationToken stopped)
    {
        if (await session.Node.WaitForAppendAsync(stream, end, int.MaxValue, stopped) != RequestOutcome.Replied)
        {
            await Task.Delay(BrokerSession.RetryInterval, session.Clock, stopped);
        }
    }

    private static void RequireSameStream(QueueName queue, uint id, uint? expected)
    {
        if (expected is not null && expected != id)
        {
            throw new ProblemException(new Problem(Reason.StreamReplaced) { Queue = $"{queue}" });
        }
    }

    private static long? StoredIn(StreamView stream, Utf8Text? reader) =>
        reader is { } name && stream.StoredOffsets.TryGetValue(name, out long offset) ? offset : null;

    private async ValueTask<StreamPage> FilterAsync(
        StreamPage page, IReadOnlyList<ReceivedMessage> loaded, StreamArguments arguments)
    {
        long began = Scheduler.Current.Stopwatch.GetTimestamp();
        long dateMs = session.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        List<Delivery> passed = [];
        foreach ((ReceivedMessage message, Delivery whole) in loaded.Zip(page.Deliveries))
        {
            await TimeSlices.YieldAsync();
            if (await arguments.MatchesAsync(message, dateMs))
            {
                passed.Add(whole);
            }

            if (Scheduler.Current.Stopwatch.GetElapsedTime(began) > LongestFiltering)
            {
                return page with { Deliveries = [.. passed], Next = message.Delivery.StreamOffset!.Value + 1 };
            }
        }

        return page with { Deliveries = [.. passed] };
    }

    private async Task<T> QueryStreamAsync<T>(QueueName queue, Func<QueueEngine, StreamView, T> query)
        where T : struct
    {
        (T value, Refusal refusal) = await session.ReadAsync(state => state.FindStream(queue) is { } stream
            ? (query(state, stream), Refusal.None)
            : (default, state.FindQueue(queue) is null ? Refusal.NoSuchQueue : Refusal.NotStream));
        return refusal == Refusal.None ? value : throw Outcomes.Refused(new RequestResult { Refusal = refusal }, queue);
    }
}

/// <param name="Start">Where the read begins, unless the <see cref="Reader"/> has a stored offset.</param>
/// <param name="MaxMessages">1 to 1,000.</param>
public readonly record struct ReadOptions(StreamStart Start, int MaxMessages)
{
    /// <summary>The id of the stream to which <see cref="Start"/> belongs; null for any.</summary>
    public uint? StreamId { get; init; }

    /// <summary>The name of a stored offset. The read does not change the offset.</summary>
    public Utf8Text? Reader { get; init; }

    /// <summary>How long to wait for a message at the end of the stream, in milliseconds.</summary>
    public int WaitMs { get; init; }

    /// <summary>Whether to read the messages before the start, the newest first.</summary>
    public bool IsBackward { get; init; }

    /// <summary>Whether a person only looks. Then the read is no delivery in a trace, and misses no messages.</summary>
    public bool IsPeek { get; init; }

    /// <inheritdoc cref="ReceiveOptions.StopWaiting"/>
    public CancellationToken StopWaiting { get; init; }
}

/// <param name="Next">Where the next read continues.</param>
/// <param name="Skipped">How many messages at the wanted start had left the stream already.</param>
public sealed record StreamMessages(IReadOnlyList<ReceivedMessage> Messages, StreamPosition Next, long Skipped);
