using RaftMQ.Broker;

namespace RaftMQ.Http.Fields;

/// <summary>Which part of a list of names a client wants, in the order of their bytes.</summary>
/// <param name="Search">A part of the name; empty for all names.</param>
/// <param name="After">The last name of the page before; empty for the first page.</param>
/// <param name="Limit">The most names.</param>
internal sealed record NamePage(byte[] Search, byte[] After, int Limit)
{
    private const int Usual = 100;
    private const int MaxLimit = 1_000;

    /// <summary>The order of names.</summary>
    public static readonly Comparer<ReadOnlyMemory<byte>> ByBytes =
        Comparer<ReadOnlyMemory<byte>>.Create((a, b) => a.Span.SequenceCompareTo(b.Span));

    /// <summary>Reads the parameters of a request.</summary>
    /// <exception cref="ProblemException">A value is not allowed.</exception>
    public static NamePage Read(HttpRequest request) => Read(QueryFields.Read(request, "search", "limit", "after"));

    /// <inheritdoc cref="Read(HttpRequest)"/>
    public static NamePage Read(QueryFields query) =>
        new(query.Text("search") ?? [], query.Text("after") ?? [], (int)(query.Number("limit", 1, MaxLimit) ?? Usual));

    /// <summary>The page, and one item more if it is not the last.</summary>
    /// <param name="items">All items.</param>
    /// <param name="nameOf">The name of an item.</param>
    public IEnumerable<T> Find<T>(IEnumerable<T> items, Func<T, ReadOnlyMemory<byte>> nameOf) => items
        .Where(item => ByBytes.Compare(nameOf(item), After) > 0 && nameOf(item).Span.IndexOf(Search) >= 0)
        .OrderBy(nameOf, ByBytes)
        .Take(Limit + 1);
}
