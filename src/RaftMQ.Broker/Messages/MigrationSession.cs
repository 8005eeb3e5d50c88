namespace RaftMQ.Broker.Messages;

/// <summary>
/// Both ends of a move between two clusters (src/RaftMQ.Migration/README.md#between-clusters). The client exports a page at the
/// source, imports it at the target, and then removes it at the source. Only for administrators.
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
        (long nowMs, QueueRole? role, (uint Id, ExportedStream Facts)? stream) = await session.ReadAsync(engine => (
            session.NowMsOf(engine), RoleUnlessStream(engine, queue),
            engine.FindStream(queue) is { } view ? Describe(view, fromOffset) : null));
        if (fromOffset != 0 && role is not null)
        {
            throw OnlyForStreams(queue, nameof(fromOffset));
        }

        if (role == QueueRole.Session)
        {
            return await ExportOfSessionAsync(queue, after, nowMs);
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

    /// <summary>Leases the next ready messages, and exports them; see <see cref="MigrationView.NextPage"/>.</summary>
    public async Task<ExportedPage> LeaseAsync(QueueName queue, int maxMessages, long maxBodyBytes, long leaseMs)
    {
        await session.Caller.RequireReadAsync(queue, session.Aborted);
        MovablePage next = await session.ScanAsync(engine => PageOf(engine, isLeasedOnly: false), isLarge: false)
            ?? throw new ProblemException(Outcomes.NoSuchQueue($"{queue}"));
        if (next.Messages.Count == 0)
        {
            return new ExportedPage([]) { TooLarge = next.TooLarge };
        }

        // Consumers may take messages until the lease begins. So only a read after the lease tells which messages are safe.
        HashSet<MessageHandle> wanted = [.. next.Handles];
        await RenewAsync(queue, next.Handles, leaseMs);
        long nowMs = 0;
        (_, PeekedMessage[] leased) = await session.Browsing.LoadAsync(queue, FindLeased, session.ReservePayloads());
        if (leased.Length < wanted.Count)
        {
            await RenewAsync(queue, [.. wanted.Except(leased.Select(each => each.Handle))], leaseMs: 0);
        }

        return new ExportedPage([.. leased.Select(each => (each.Handle, Export(each, nowMs)))]) { TooLarge = next.TooLarge };

        StoredMessage[] FindLeased(QueueEngine engine)
        {
            nowMs = session.NowMsOf(engine);
            MovablePage page = PageOf(engine, isLeasedOnly: true)!;
            return [.. page.Messages.TakeWhile(stored => wanted.Contains(new(page.QueueId, stored.Position)))];
        }

        MovablePage? PageOf(QueueEngine engine, bool isLeasedOnly) => MigrationView.Of(engine, queue)?.NextPage(
            maxMessages, Math.Min(BrowsingSession.MaxPeekBytes, maxBodyBytes), maxBodyBytes, isLeasedOnly);
    }

    /// <inheritdoc cref="LeaseMessages"/>
    public async Task<int> RenewAsync(QueueName queue, IReadOnlyList<MessageHandle> handles, long leaseMs)
    {
        return (await session.ExecuteAsync(new LeaseMessages(queue, handles, leaseMs), $"{queue}")).Reply.Leased.Messages;
    }

    /// <inheritdoc cref="ImportMessages"/>
    /// <returns>How many messages at the beginning of the list are imported.</returns>
    public async Task<int> ImportAsync(
        QueueName queue, IReadOnlyList<ExportedMessage> messages, Utf8Text bookmark, long nextOffset, string? key)
    {
        if (!bookmark.IsEmpty
            && await session.ReadAsync(engine => RoleUnlessStream(engine, queue)) is not (null or QueueRole.Session))
        {
            throw OnlyForStreams(queue, nameof(bookmark));
        }

        foreach (ExportedMessage message in messages)
        {
            MessageSession.CheckNotes(message.Origin?.Notes ?? default, mayHaveOriginals: true);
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

    /// <summary>Reads an MQTT session without its messages.</summary>
    public async Task<(MovableSession State, ExportedSession Exported)> ExportSessionAsync(QueueName queue)
    {
        (bool exists, MovableSession? found) = await session.ScanAsync(
            engine => MigrationView.Of(engine, queue) is { } view ? (true, view.Session(session.NowMsOf(engine))) : default);
        MovableSession state = found ?? throw new ProblemException(exists ? NoSession(queue) : Outcomes.NoSuchQueue($"{queue}"));
        return (state, state.Export(Utf8Text.Of(BookmarkOf($"{state.Version}"))));
    }

    /// <inheritdoc cref="ImportSession"/>
    /// <param name="step">With <see cref="SessionStep.Complete"/>, the lists of the session are added first.</param>
    /// <returns>Whether the step has deleted the session.</returns>
    public async Task<bool> ImportSessionAsync(QueueName queue, SessionStep step, Utf8Text bookmark, ExportedSession exported)
    {
        if (!MqttQueues.IsNameOfSession($"{queue}"))
        {
            throw new ProblemException(NoSession(queue));
        }

        ExportedSession scalars = exported.WithoutLists();
        if (step == SessionStep.Complete)
        {
            for (int added = 0; added < exported.Filters.Count;)
            {
                SessionFilter[] next = [.. exported.Filters.Skip(added).Take(ImportSession.MaxItems)];
                added += (await ExecuteAsync(SessionStep.Add, scalars with { Filters = next })).Filters;
            }

            foreach (ExportedSession part in (ExportedSession[])
            [
                .. exported.UnreleasedIds.Chunk(ImportSession.MaxItems).Select(ids => scalars with { UnreleasedIds = ids }),
                .. exported.UncompletedIds.Chunk(ImportSession.MaxItems).Select(ids => scalars with { UncompletedIds = ids }),
                .. exported.Scans.Chunk(ImportSession.MaxItems).Select(scans => scalars with { Scans = scans }),
            ])
            {
                await ExecuteAsync(SessionStep.Add, part);
            }
        }

        return (await ExecuteAsync(step, scalars)).IsDeleted;

        async Task<SessionImported> ExecuteAsync(SessionStep next, ExportedSession part) =>
            (await session.ExecuteAsync(new ImportSession(queue, next, bookmark, part), $"{queue}")).Reply.SessionImported;
    }

    /// <inheritdoc cref="RemoveSession"/>
    public async Task<(int Messages, bool IsDeleted)> RemoveSessionAsync(
        QueueName queue, SessionVersion version, IReadOnlyList<MessageHandle> handles, bool deletes, string? key)
    {
        var removal = new RemoveSession(queue, version, handles) { Deletes = deletes };
        int messages = (await session.ExecuteAsync(removal, $"{queue}", key)).Reply.ExportedRemoved.Messages;
        return (messages, deletes
            && await session.ReadAsync(engine => MigrationView.Of(engine, queue)?.QueueId != version.QueueId));
    }

    /// <summary>The messages in all states, by sequence number. The list ends before a message that cannot move.</summary>
    private async Task<ExportedPage> ExportOfSessionAsync(QueueName queue, MessageCursor? after, long nowMs)
    {
        ulong from = after is null ? 0 : Position.SequenceOf(after.Last.Position) + 1;
        (StoredMessage[] Messages, bool HasMore) page = ([], false);
        StoredMessage[] Find(QueueEngine engine) => (page = BrowsingSession.FirstOf(
            MigrationView.Of(engine, queue)!.Value.SessionMessages(from), ImportMessages.MaxMessages,
            BrowsingSession.MaxPeekBytes)).Messages;
        (_, PeekedMessage[] loaded) = await session.Browsing.LoadAsync(queue, Find, session.ReservePayloads());
        (MessageHandle Handle, ExportedMessage)[] messages =
        [
            .. loaded.TakeWhile(each => ExportedMessage.CanExport(each.Stored, each.Message.Delivery, isInExchange: false))
                .Select(each => (
                    each.Handle, Export(each, nowMs) with { Offset = (long)Position.SequenceOf(each.Stored.Position) })),
        ];
        bool continues = page.HasMore && messages.Length == loaded.Length;
        return new ExportedPage(messages, Next: continues ? new(MessageState.Ready, Section: 0, messages[^1].Handle) : null);
    }

    private string BookmarkOf(string place) => $"{StreamView.BookmarkPrefix}{session.Node.Status.Cluster}.{place}";

    private (uint, ExportedStream)? Describe(StreamView stream, long fromOffset) => (stream.Id, new ExportedStream(
        BookmarkOf($"{stream.Id}"), stream.LagOf(Math.Max(fromOffset, stream.FirstOffset)), stream.NextOffset));

    private ExportedMessage Export(PeekedMessage peeked, long nowMs) =>
        ExportedMessage.Of(peeked.Stored, peeked.Message.Delivery, peeked.Message.Content, nowMs, session.Calendar) with
        {
            Group = peeked.Member,
        };

    /// <summary>Null also for a queue that does not exist, so that the request reports it as every other request does.</summary>
    private static QueueRole? RoleUnlessStream(QueueEngine engine, QueueName queue) =>
        engine.FindStream(queue) is null ? engine.FindQueue(queue)?.Role : null;

    private static Problem NoSession(QueueName queue) => Problem.Of(
        Reason.BadValue, $"\"{queue}\" is not the queue of an MQTT session", "name a session, or delete this queue");

    private static ProblemException OnlyForStreams(QueueName queue, string parameter) => new(Problem.Of(
        Reason.BadValue, $"\"{queue}\" is not a stream, and only a stream takes {parameter}",
        $"give the queues of both clusters the same type, or leave out {parameter}"));
}

/// <param name="DueSoon">How many messages were left out; see <see cref="MigrationSession.MinDelayMs"/>.</param>
/// <param name="Next">Where the next page begins; null on the last page.</param>
/// <param name="Stream">Null unless the queue is a stream.</param>
public sealed record ExportedPage(
    IReadOnlyList<(MessageHandle Handle, ExportedMessage Message)> Messages, int DueSoon = 0, MessageCursor? Next = null,
    ExportedStream? Stream = null)
{
    /// <inheritdoc cref="MovablePage.TooLarge"/>
    public int TooLarge { get; init; }
}
