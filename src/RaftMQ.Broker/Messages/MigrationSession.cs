namespace RaftMQ.Broker.Messages;

/// <summary>
/// Both ends of a move between two clusters, for the messages that no consumer can receive (docs/decisions/0084). The client
/// exports a page at the source, imports it at the target, and then removes it at the source. Only for administrators.
/// </summary>
public sealed class MigrationSession(BrokerSession session)
{
    /// <summary>
    /// A message that is due sooner is not exported. It could reach a consumer of the source before its removal, and so arrive
    /// twice.
    /// </summary>
    public const int MinDelayMs = 5_000;

    /// <param name="after">The cursor of the previous page; null for the first page.</param>
    /// <param name="fromOffset">For a stream: the offset of the first message, unless there is a cursor. Otherwise 0.</param>
    public async Task<ExportedPage> ExportAsync(QueueName queue, MessageState state, MessageCursor? after, long fromOffset)
    {
        (long nowMs, bool isOrdinary, (uint Id, ExportedStream Facts)? stream) = await session.ReadAsync(engine => (
            session.NowMsOf(engine), IsOrdinaryQueue(engine, queue),
            engine.FindStream(queue) is { } view ? Describe(view, fromOffset) : null));
        if (fromOffset != 0 && isOrdinary)
        {
            throw OnlyForStreams(queue, nameof(fromOffset));
        }

        // The sequence number of a message is its offset plus one, and a cursor names the message before the page.
        after ??= stream is { } start ? new(state, Section: 0, new(start.Id, Position.Of(0, (ulong)fromOffset))) : null;
        PeekedPage page = await session.Browsing.PeekAsync(queue, state, after, ImportMessages.MaxMessages);
        ILookup<bool, (MessageHandle Handle, ExportedMessage Message)> isDueSoon = page.Messages
            .Where(each => ExportedMessage.CanExport(each.Stored, each.Message.Delivery, each.IsInExchange))
            .Select(each => (each.Handle, Message: Export(each, nowMs)))
            .ToLookup(each => each.Message is { State: MessageState.Delayed, DelayMs: < MinDelayMs });
        return new ExportedPage([.. isDueSoon[false]], isDueSoon[true].Count(), page.Next, stream?.Facts);
    }

    /// <inheritdoc cref="ImportMessages"/>
    /// <returns>How many messages at the beginning of the list are imported.</returns>
    public async Task<int> ImportAsync(
        QueueName queue, IReadOnlyList<ExportedMessage> messages, Utf8Text bookmark, long nextOffset, string? key)
    {
        if (!bookmark.IsEmpty && await session.ReadAsync(engine => IsOrdinaryQueue(engine, queue)))
        {
            throw OnlyForStreams(queue, nameof(bookmark));
        }

        var import = new ImportMessages(queue, messages) { Bookmark = bookmark, NextOffset = nextOffset };
        return (await session.ExecuteAsync(import, $"{queue}", key)).Reply.Imported.Messages;
    }

    /// <inheritdoc cref="RemoveExported"/>
    public async Task<int> RemoveAsync(QueueName queue, IReadOnlyList<MessageHandle> handles, string? key)
    {
        var removal = new RemoveExported(queue, handles);
        return (await session.ExecuteAsync(removal, $"{queue}", key)).Reply.ExportedRemoved.Messages;
    }

    private (uint, ExportedStream)? Describe(StreamView stream, long fromOffset) => (stream.Id, new ExportedStream(
        $"{StreamView.BookmarkPrefix}{session.Node.Status.Cluster}.{stream.Id}",
        stream.LagOf(Math.Max(fromOffset, stream.FirstOffset)), stream.NextOffset));

    private ExportedMessage Export(PeekedMessage peeked, long nowMs) =>
        ExportedMessage.Of(peeked.Stored, peeked.Message.Delivery, peeked.Message.Content, nowMs, session.Calendar) with
        {
            Group = peeked.Member,
        };

    /// <summary>False for a queue that does not exist, so that the request reports it as every other request does.</summary>
    private static bool IsOrdinaryQueue(QueueEngine engine, QueueName queue) =>
        engine.FindStream(queue) is null && engine.ViewOf(queue) is not null;

    private static ProblemException OnlyForStreams(QueueName queue, string parameter) => new(Problem.Of(
        Reason.BadValue, $"\"{queue}\" is not a stream, and only a stream takes {parameter}",
        $"give the queues of both clusters the same type, or leave out {parameter}"));
}

/// <param name="DueSoon">How many messages were left out; see <see cref="MigrationSession.MinDelayMs"/>.</param>
/// <param name="Next">Where the next page begins; null on the last page.</param>
/// <param name="Stream">Null unless the queue is a stream.</param>
public sealed record ExportedPage(
    IReadOnlyList<(MessageHandle Handle, ExportedMessage Message)> Messages, int DueSoon, MessageCursor? Next,
    ExportedStream? Stream);
