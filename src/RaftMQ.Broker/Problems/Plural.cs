namespace RaftMQ.Broker.Problems;

/// <summary>Formats counts and lists for messages to users.</summary>
public static class Plural
{
    /// <summary>Formats a count with its noun, for example <c>1 queue</c> or <c>2,500 queues</c>.</summary>
    /// <param name="several">The plural, if it is not the singular with an s.</param>
    public static string Of(long count, string one, string? several = null) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? one : several ?? one + "s")}");

    /// <summary>Returns the singular of a regular noun, for example <c>policy</c> or <c>byte of memory</c>.</summary>
    public static string SingularOf(string plural) => plural.Split(" of ", 2) switch
    {
        [var noun, var rest] => $"{SingularOf(noun)} of {rest}",
        [[.. var stem, 'i', 'e', 's']] => $"{stem}y",
        _ => plural[..^1],
    };

    /// <summary>Formats node ids, for example <c>node 1</c> or <c>nodes 1, 2 and 3</c>.</summary>
    public static string Nodes<T>(IReadOnlyList<T> nodes) => $"{(nodes.Count == 1 ? "node" : "nodes")} {List(nodes, "and")}";

    /// <summary>Joins items, for example <c>a, b or c</c>.</summary>
    /// <param name="last">The word before the last item.</param>
    public static string List<T>(IEnumerable<T> items, string last)
    {
        T[] all = [.. items];
        return all.Length < 2 ? string.Concat(all) : $"{string.Join(", ", all[..^1])} {last} {all[^1]}";
    }
}
