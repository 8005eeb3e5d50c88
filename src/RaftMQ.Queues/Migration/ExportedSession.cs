namespace RaftMQ.Queues.Migration;

/// <summary>
/// An MQTT session on its way to another cluster, without its messages and its will
/// (src/RaftMQ.Migration/README.md#between-clusters). Its encoding is a part of the log format; see <see cref="ImportSession"/>.
/// </summary>
public sealed record ExportedSession
{
    /// <summary>Identifies the cluster that the session comes from, and the session's <see cref="SessionVersion"/>.</summary>
    public Utf8Text Bookmark { get; init; }

    /// <inheritdoc cref="ClaimQueue.User"/>
    public ulong User { get; init; }

    /// <inheritdoc cref="Claim.IsOfStoredUser"/>
    public bool IsOfStoredUser { get; init; }

    /// <summary>The time until the session expires, in milliseconds. 0 if the session ends with its connection.</summary>
    public long ExpiryMs { get; init; }

    /// <inheritdoc cref="ClaimQueue.MaxMessages"/>
    public long MaxMessages { get; init; }

    public ulong NextSequence { get; init; }

    /// <summary>
    /// The first sequence number that was never sent. The client may already have received the messages before it; see
    /// <see cref="Claim.UnsentFrom"/>.
    /// </summary>
    public ulong FirstUnsent { get; init; }

    /// <inheritdoc cref="SessionInfo.Filters"/>
    public IReadOnlyList<SessionFilter> Filters { get; init; } = [];

    /// <inheritdoc cref="SessionInfo.UnreleasedIds"/>
    public IReadOnlyList<ushort> UnreleasedIds { get; init; } = [];

    /// <inheritdoc cref="SessionInfo.UncompletedIds"/>
    public IReadOnlyList<ushort> UncompletedIds { get; init; } = [];

    /// <summary>The subscriptions that have not received all their retained messages yet, the oldest first.</summary>
    public IReadOnlyList<ExportedScan> Scans { get; init; } = [];

    /// <summary>Whether the session has items of at most one kind: filters, packet ids or scans.</summary>
    internal bool HasOneKindOfItems =>
        Math.Sign(Filters.Count) + Math.Sign(UnreleasedIds.Count + UncompletedIds.Count) + Math.Sign(Scans.Count) <= 1;

    /// <summary>Reads the result of <see cref="Encode"/>; null for any other bytes. The filters refer to the bytes.</summary>
    public static ExportedSession? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes);
        ExportedSession session = Read(ref reader, maxItems: bytes.Length);
        return reader.IsValid && reader.IsAtEnd ? session : null;
    }

    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new PayloadWriter();
        Write(writer);
        return writer.Written;
    }

    public ExportedSession WithoutLists() => this with { Filters = [], UnreleasedIds = [], UncompletedIds = [], Scans = [] };

    internal void Write(PayloadWriter writer)
    {
        writer.Text(Bookmark);
        writer.UInt64(User);
        writer.Flag(IsOfStoredUser);
        writer.Number(ExpiryMs);
        writer.Number(MaxMessages);
        writer.Number((long)NextSequence);
        writer.Number((long)FirstUnsent);
        writer.Number(Filters.Count);
        foreach (SessionFilter filter in Filters)
        {
            filter.Write(writer);
        }

        Write(writer, UnreleasedIds);
        Write(writer, UncompletedIds);
        writer.Number(Scans.Count);
        foreach (ExportedScan scan in Scans)
        {
            writer.Text(scan.Filter);
            writer.Text(scan.From);
        }
    }

    /// <param name="maxItems">The most items in each list.</param>
    internal static ExportedSession Read(ref PayloadReader reader, int maxItems) => new()
    {
        Bookmark = reader.Text(),
        User = reader.UInt64(),
        IsOfStoredUser = reader.Flag(),
        ExpiryMs = reader.Number(EngineLimits.MaxDelayMs),
        MaxMessages = reader.Number(EngineLimits.Highest),
        NextSequence = (ulong)reader.Number(ExportedMessage.MaxOffset),
        FirstUnsent = (ulong)reader.Number(ExportedMessage.MaxOffset),
        Filters = ReadFilters(ref reader, maxItems),
        UnreleasedIds = ReadIds(ref reader, maxItems),
        UncompletedIds = ReadIds(ref reader, maxItems),
        Scans = ReadScans(ref reader, maxItems),
    };

    private static void Write(PayloadWriter writer, IReadOnlyList<ushort> ids)
    {
        writer.Number(ids.Count);
        foreach (ushort id in ids)
        {
            writer.Number(id);
        }
    }

    private static List<SessionFilter> ReadFilters(ref PayloadReader reader, int maxItems)
    {
        List<SessionFilter> filters = [];
        for (long left = reader.Number(maxItems); left > 0 && reader.IsValid; left--)
        {
            filters.Add(SessionFilter.Read(ref reader));
        }

        return filters;
    }

    private static List<ExportedScan> ReadScans(ref PayloadReader reader, int maxItems)
    {
        List<ExportedScan> scans = [];
        for (long left = reader.Number(maxItems); left > 0 && reader.IsValid; left--)
        {
            scans.Add(new ExportedScan(reader.Text(), reader.Text()));
        }

        return scans;
    }

    private static ushort[] ReadIds(ref PayloadReader reader, int maxItems)
    {
        ushort[] ids = new ushort[reader.Number(Math.Min(maxItems, ushort.MaxValue))];
        for (int i = 0; i < ids.Length; i++)
        {
            ids[i] = (ushort)reader.Number(ushort.MaxValue);
            reader.Require(ids[i] != 0);
        }

        return ids;
    }
}

/// <summary>The position in a scan of retained messages that a subscription has not finished.</summary>
/// <param name="Filter">The <see cref="SessionFilter.Text"/> of the subscription.</param>
/// <param name="From">The first topic that the session has not got; empty for the beginning.</param>
public readonly record struct ExportedScan(Utf8Text Filter, Utf8Text From);

/// <summary>
/// Identifies the state of an MQTT session while no client is connected. Only a connection changes the subscriptions and the
/// packet ids, so the same version means that they are unchanged.
/// </summary>
/// <param name="Claims">How often a connection has claimed the queue.</param>
public readonly record struct SessionVersion(uint QueueId, ulong Claims)
{
    /// <summary>Reads the result of <see cref="ToString"/>; null for any other text.</summary>
    public static SessionVersion? Parse(string text) => text.Split('.') is [var first, var second]
        && uint.TryParse(first, CultureInfo.InvariantCulture, out uint queue)
        && ulong.TryParse(second, CultureInfo.InvariantCulture, out ulong claims) ? new(queue, claims) : null;

    /// <summary>For example <c>3.1</c>.</summary>
    public override string ToString() => $"{QueueId}.{Claims}";
}

/// <summary>What an <see cref="ImportSession"/> does. The numbers are part of the log format.</summary>
public enum SessionStep : byte
{
    /// <summary>
    /// Creates the session without subscriptions. It replaces only an incomplete import. <see cref="ImportMessages"/> follows.
    /// </summary>
    Begin,

    /// <summary>Adds subscriptions, packet ids or scans of retained messages to an incomplete import.</summary>
    Add,

    /// <summary>Lets the client resume the session, and renames the bookmark to <see cref="ExportedSession.Bookmark"/>.</summary>
    Complete,

    /// <summary>Gives a session of the same user the bookmark, so that <see cref="ImportMessages"/> can append to it.</summary>
    Merge,

    /// <summary>Deletes the session if it has the bookmark, and no client has claimed it.</summary>
    Cancel,

    /// <summary>Removes the bookmark, because the source no longer has the session.</summary>
    Forget,
}
