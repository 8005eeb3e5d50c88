using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;

namespace RaftMQ.Http.Fields;

/// <summary>Which queues a client wants, and in which order.</summary>
/// <param name="Names">The search, the limit, and the name after which the page begins.</param>
/// <param name="Sort">The number to sort by; null for the name.</param>
/// <param name="IsDescending">Whether the highest comes first.</param>
/// <param name="Offset">How many queues are skipped.</param>
internal sealed record QueuePage(NamePage Names, Func<MessageCounts, long>? Sort, bool IsDescending, int Offset)
{
    private static readonly Dictionary<string, Func<MessageCounts, long>?> _sorts = new()
    {
        ["name"] = null,
        ["ready"] = counts => counts.Ready,
        ["held"] = counts => counts.Held,
        ["delayed"] = counts => counts.Delayed,
        ["parked"] = counts => counts.Parked,
        ["bytes"] = counts => counts.Bytes,
        ["consumers"] = counts => counts.Consumers,
        ["published"] = counts => counts.Counters.Published,
        ["accepted"] = counts => counts.Counters.Accepted,
    };

    /// <summary>Whether the last name of a page says where the next one begins.</summary>
    public bool IsByName => Sort is null && !IsDescending;

    /// <summary>Reads the parameters of a request.</summary>
    /// <exception cref="ProblemException">A value is not allowed.</exception>
    public static QueuePage Read(HttpRequest request)
    {
        var query = QueryFields.Read(request, "search", "limit", "after", "sort", "order", "offset");
        var page = new QueuePage(
            NamePage.Read(query), _sorts[query.Word("sort", [.. _sorts.Keys]) ?? "name"],
            query.Word("order", "asc", "desc") == "desc", (int)(query.Number("offset", 0, int.MaxValue) ?? 0));
        return page.IsByName || page.Names.After.Length == 0 ? page : throw new ProblemException(
            Problem.Of(Reason.BadValue, "\"after\" works only in the order of the names", "use \"offset\"") with
            {
                Field = "after",
            });
    }

    /// <summary>
    /// The page with one queue more if it is not the last, and how many queues the search finds.
    /// </summary>
    public (QueueInfo[] Queues, int Total) Find(QueueEngine queues, uint host)
    {
        List<(QueueName Name, long Key)> found =
        [
            .. queues.QueueNames()
                .Where(name => name.VirtualHost == host && name.Utf8.Span.IndexOf(Names.Search) >= 0)
                .Select(name => (name, Sort?.Invoke(queues.CountsOf(name)!.Value) ?? 0)),
        ];

        // Sorts only as much as the page needs.
        IEnumerable<(QueueName Name, long Key)> page = found
            .Where(queue => NamePage.ByBytes.Compare(queue.Name.Utf8, Names.After) > 0)
            .Order(Comparer<(QueueName Name, long Key)>.Create(Compare))
            .Skip(Offset).Take(Names.Limit + 1);
        return ([.. page.Select(queue => queues.FindQueue(queue.Name)!)], found.Count);
    }

    /// <summary>Queues with equal numbers are in the order of their names.</summary>
    private int Compare((QueueName Name, long Key) first, (QueueName Name, long Key) second)
    {
        int direction = IsDescending ? -1 : 1;
        return first.Key != second.Key ? first.Key.CompareTo(second.Key) * direction
            : first.Name.Utf8.Span.SequenceCompareTo(second.Name.Utf8.Span) * (Sort is null ? direction : 1);
    }
}
