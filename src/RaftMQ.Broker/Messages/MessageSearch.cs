namespace RaftMQ.Broker.Messages;

/// <summary>
/// Looks for a text in the waiting messages of all queues that a client may read in its virtual host. The node keeps nothing
/// between two steps, so a client stops a search by not continuing it.
/// </summary>
public sealed class MessageSearch(BrokerSession session, string text)
{
    // A step ends when it has reached one of these numbers.
    private const int MaxMessages = 5_000;
    private const int MaxLists = 50;
    private const int MaxBytes = 32 * 1024 * 1024;
    private const int MaxMatches = 20;

    private const int ExcerptBytes = 160;

    /// <param name="after">The cursor of the previous step; null for the first step.</param>
    public async Task<SearchResponse> StepAsync(SearchCursor? after)
    {
        var ahead = new Queue<MessageList>(await ListAsync(after));
        long total = after?.Total ?? ahead.Sum(list => list.Count);
        MessageCursor? within = ahead.TryPeek(out MessageList? first) && first.Start.CompareTo(after) == 0 ? after!.Within : null;
        (List<SearchMatch> matches, int searched, long bytes) = ([], 0, 0);
        for (int lists = 0; lists < MaxLists && ahead.TryPeek(out MessageList? list); lists++)
        {
            using PeekedPage page = await SearchAsync(list, within, MaxMatches - matches.Count);
            matches.AddRange(page.Messages.Select(message => MatchOf(list.Queue, message)));
            (searched, bytes, within) = (searched + (page.Searched ?? 0), bytes + list.BytesOfQueue, page.Next);
            if (within is null)
            {
                ahead.Dequeue();
            }

            if (within is not null || searched >= MaxMessages || bytes >= MaxBytes || matches.Count >= MaxMatches)
            {
                break;
            }
        }

        return new SearchResponse(matches, searched, total)
        {
            Next = ahead.TryPeek(out MessageList? next) ? $"{next.Start with { Within = within, Total = total }}" : null,
        };
    }

    /// <summary>A delayed exchange lists all its messages as delayed ones.</summary>
    private static MessageList[] ListsOf(QueueView queue)
    {
        if (queue.IsDeleted)
        {
            return [];
        }

        MessageCounts counts = queue.Counts;
        (MessageState State, long Count)[] states = queue.Name.IsOfExchange ? [(MessageState.Delayed, counts.Total)] :
        [
            (MessageState.Ready, counts.Ready), (MessageState.Held, counts.Held), (MessageState.Delayed, counts.Delayed),
            (MessageState.Parked, counts.Parked), (MessageState.Blocked, counts.Blocked),
        ];
        return
        [
            .. from each in states
               where each.Count > 0
               let start = new SearchCursor(queue.Id, each.State, Within: null)
               select new MessageList(queue.Name, queue.OwningUser, start, each.Count, counts.Bytes),
        ];
    }

    /// <summary>
    /// The first step lists all queues, for the total. A later step lists only enough for itself and its cursor.
    /// </summary>
    private async Task<List<MessageList>> ListAsync(SearchCursor? from)
    {
        uint host = session.VirtualHost.Id;
        await session.RequireVisibleAsync(host);
        List<MessageList> found = [];
        await session.ScanInStepsAsync(
            state => state.QueueViews(host, from?.QueueId ?? 0).TakeWhile(_ => from is null || found.Count <= MaxLists)
                .Select(ListsOf),
            lists => found.AddRange(lists.Where(list => list.Start.CompareTo(from) >= 0 && MayRead(list))));
        return found;

        // The search in an exchange checks the topic of each message.
        bool MayRead(MessageList list) => MqttQueues.HasWills(list.Queue) ? session.Caller.Role == UserRole.Admin
            : list.Queue.IsOfExchange ? session.Caller.MayRead(list.Queue)
            : session.Caller.MayRead(list.Queue, list.OwningUser, default);
    }

    private async Task<PeekedPage> SearchAsync(MessageList list, MessageCursor? after, int maxMatches)
    {
        try
        {
            return await session.Browsing.SearchAsync(list.Queue, list.Start.State, after, text, maxMatches);
        }
        catch (ProblemException gone) when (
            gone.Problem.Reason == Reason.NoSuchQueue || gone.Problem.Reason == Reason.NoSuchExchange)
        {
            return new PeekedPage([], Next: null, Memory: null);
        }
    }

    private SearchMatch MatchOf(QueueName queue, PeekedMessage found)
    {
        ReadOnlySpan<byte> body = Amqp10Content.PlainBodyOf(found.Message.Content).Span;
        byte[] wanted = Encoding.UTF8.GetBytes(text);
        int start = Math.Max(0, body.IndexOf(wanted) - (ExcerptBytes / 4));
        int end = Math.Min(body.Length, start + ExcerptBytes + wanted.Length);
        string excerpt = Encoding.UTF8.GetString(body[start..end]).Trim('\uFFFD');
        return new SearchMatch(
            MessageStates.NameOf(found.Stored.State), $"{found.Handle}", $"{found.Id}",
            $"{(start > 0 ? "…" : "")}{excerpt}{(end < body.Length ? "…" : "")}")
        {
            Queue = queue.IsOfExchange ? null : $"{queue}",
            Exchange = queue.IsOfExchange ? $"{queue}" : null,
            MessageId = found.Properties.MessageId,
        };
    }

    /// <summary>The messages of one queue in one state.</summary>
    private sealed record MessageList(QueueName Queue, ulong OwningUser, SearchCursor Start, long Count, long BytesOfQueue);
}

/// <summary>Where a <see cref="MessageSearch"/> continues. It takes the queues by id, and their states in order.</summary>
/// <param name="Within">The last message that was examined in this queue and state; null for none.</param>
public sealed record SearchCursor(uint QueueId, MessageState State, MessageCursor? Within)
{
    /// <summary>The <see cref="SearchResponse.Total"/> that the first step has counted.</summary>
    public long Total { get; init; }

    /// <summary>Reads the result of <see cref="ToString"/>; null for any other text.</summary>
    public static SearchCursor? Parse(string text) => text.Split('_') is [var first, var second, var third, var fourth]
        && long.TryParse(fourth, NumberStyles.None, CultureInfo.InvariantCulture, out long total)
        && uint.TryParse(first, CultureInfo.InvariantCulture, out uint queueId)
        && Enum.TryParse(second, ignoreCase: true, out MessageState state)
        && new SearchCursor(queueId, state, MessageCursor.Parse(third)) { Total = total } is var cursor
        && $"{cursor}" == text ? cursor : null;

    /// <summary>For example <c>3_ready_ready-0-3.0.17_500</c>.</summary>
    public override string ToString() => $"{QueueId}_{State.ToString().ToLowerInvariant()}_{Within}_{Total}";

    /// <summary>Compares only the queue and the state. Every cursor comes after null.</summary>
    internal int CompareTo(SearchCursor? other) => other is null ? 1 : (QueueId, State).CompareTo((other.QueueId, other.State));
}
