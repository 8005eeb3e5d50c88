using RaftMQ.Queues.Patterns;

namespace RaftMQ.Http.Management;

/// <summary>
/// The query parameters that page, filter and sort a list: <c>page</c>, <c>page_size</c>, <c>name</c>, <c>use_regex</c>,
/// <c>sort</c>, <c>sort_reverse</c> and <c>columns</c>.
/// </summary>
internal sealed class ListQuery
{
    private const int DefaultPageSize = 100;
    private const int MaxPageSize = 500;
    private const int MaxColumns = 64;
    private const int MaxPatternCharacters = 512;

    /// <summary>The steps of <see cref="Work"/> for which a pattern may match the names of one list: about 250 ms.</summary>
    private const long MaxPatternSteps = 5_000_000;

    /// <summary>
    /// The maximum length of a sort key; longer values are cut. Any name fits. The limit is needed because all sort keys are in
    /// memory at once, and the arguments of an item may have 100 KB as text.
    /// </summary>
    private const int MaxSortCharacters = 255;

    /// <summary>The memory of a sort key without its text.</summary>
    private const int BytesPerSortKey = 48;

    private readonly string _name;
    private readonly bool _isPattern;
    private readonly string[] _sort;
    private readonly bool _isReversed;
    private readonly string[][] _columns;

    private ListQuery(IQueryCollection query)
    {
        IsPaged = query.ContainsKey("page");
        Page = Number(query, "page", 1, int.MaxValue);
        PageSize = Number(query, "page_size", DefaultPageSize, MaxPageSize);
        _name = query["name"].ToString();
        _isPattern = query["use_regex"] == "true" && _name.Length > 0;
        _sort = query["sort"].ToString().Split('.', StringSplitOptions.RemoveEmptyEntries);
        _isReversed = query["sort_reverse"] == "true";
        string[] columns = query["columns"].ToString().Split(',', StringSplitOptions.RemoveEmptyEntries);
        _columns = columns.Length <= MaxColumns ? [.. columns.Distinct().Select(column => column.Split('.'))]
            : throw Refused("columns", $"name at most {MaxColumns}");
    }

    /// <summary>The order of names by their bytes. Unlike strings, these keys need no copies of the names.</summary>
    public static Comparer<ReadOnlyMemory<byte>> ByBytes { get; } =
        Comparer<ReadOnlyMemory<byte>>.Create((left, right) => left.Span.SequenceCompareTo(right.Span));

    public bool IsPaged { get; }

    public int Page { get; }

    public int PageSize { get; }

    /// <exception cref="ProblemException">A parameter is wrong.</exception>
    public static ListQuery Read(HttpRequest request) => new(request.Query);

    /// <summary>The client's filter for names. Building a pattern is slow, so it waits for its turn like a large list.</summary>
    /// <exception cref="ProblemException">The pattern is wrong. The filter throws it if matching takes too long.</exception>
    public async ValueTask<Func<string, bool>> ReadFilterAsync(HttpContext context)
    {
        if (!_isPattern)
        {
            return name => name.Contains(_name, StringComparison.OrdinalIgnoreCase);
        }

        await ApiRequest.Of(context).ReserveResponseAsync();
        if (_name.Length > MaxPatternCharacters)
        {
            throw RefusedPattern("is too long", $"use at most {MaxPatternCharacters} characters");
        }

        NameRegex regex = RegexParser.Compile(Utf8Text.Of(_name), out string? error, new RegexSyntax { IgnoresCase = true })
            ?? throw RefusedPattern(
                $"is not a regular expression that RaftMQ supports: {error}", "correct it, or leave out use_regex");
        long steps = 0;
        return name => steps <= MaxPatternSteps ? regex.Matches(Encoding.UTF8.GetBytes(name), ref steps)
            : throw RefusedPattern("needs too much time for this list", "use a simpler one");
    }

    /// <summary>Puts items into the order that the client wants.</summary>
    public async Task<T[]> SortAsync<T>(HttpContext context, T[] items, Func<T, JsonObject> toJson)
    {
        if (_sort.Length > 0)
        {
            var keys = new SortKey[items.Length];
            for (int i = 0; i < items.Length; i++)
            {
                keys[i] = KeyOf(Find(toJson(items[i]), _sort));
                ApiRequest.Of(context).PayForResponse(BytesPerSortKey + (sizeof(char) * (keys[i].Text?.Length ?? 0)));
                context.RequestAborted.ThrowIfCancellationRequested();
                await TimeSlices.YieldAsync();
            }

            Array.Sort(keys, items, Comparer<SortKey>.Create(Compare));
        }

        if (_isReversed)
        {
            Array.Reverse(items);
        }

        return items;
    }

    /// <summary>The items of the page; all of them if the client does not want pages.</summary>
    /// <exception cref="ProblemException">There is no such page.</exception>
    public T[] PageOf<T>(T[] items) => !IsPaged ? items
        : Page <= PagesOf(items.Length) ? [.. items.Skip((Page - 1) * PageSize).Take(PageSize)]
        : throw Refused("page", $"the last page is {PagesOf(items.Length)}");

    /// <summary>How many pages there are, at least one.</summary>
    public int PagesOf(int items) => Math.Max(1, (items + PageSize - 1) / PageSize);

    /// <summary>
    /// Returns an item with only the fields that the parameter <c>columns</c> names; all fields without that parameter.
    /// </summary>
    public JsonObject Select(JsonObject item)
    {
        if (_columns.Length == 0)
        {
            return item;
        }

        var selected = new JsonObject();
        foreach (string[] column in _columns)
        {
            if (Find(item, column) is { } value)
            {
                JsonObject at = selected;
                foreach (string step in column[..^1])
                {
                    at = at[step] as JsonObject ?? Add(at, step);
                }

                at[column[^1]] = value.DeepClone();
            }
        }

        return selected;
    }

    private static JsonObject Add(JsonObject parent, string name)
    {
        var child = new JsonObject();
        parent[name] = child;
        return child;
    }

    private static JsonNode? Find(JsonNode? node, string[] path)
    {
        foreach (string step in path)
        {
            node = (node as JsonObject)?[step];
        }

        return node;
    }

    /// <summary>
    /// Returns the sort key for a value. The key is computed once for each item, and keeps no reference to the item's JSON.
    /// </summary>
    private static SortKey KeyOf(JsonNode? node) => node?.GetValueKind() == JsonValueKind.Number
        ? new SortKey(double.Parse(node.ToJsonString(), CultureInfo.InvariantCulture), null)
        : new SortKey(null, node?.ToString() is { } text ? text[..Math.Min(text.Length, MaxSortCharacters)] : null);

    private static int Compare(SortKey left, SortKey right) =>
        left.Number == right.Number ? string.CompareOrdinal(left.Text, right.Text) : Nullable.Compare(left.Number, right.Number);

    private static int Number(IQueryCollection query, string name, int otherwise, int max) =>
        !query.TryGetValue(name, out StringValues text) ? otherwise
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number > 0 && number <= max
        ? number
        : throw Refused(name, $"use a whole number from 1 to {max}");

    private static ProblemException Refused(string name, string why) =>
        new(Problem.Of(Reason.BadValue, $"the parameter {name} is wrong", why));

    private static ProblemException RefusedPattern(string why, string advice) =>
        new(Problem.Of(Reason.BadValue, $"the pattern in the parameter \"name\" {why}", advice));

    private readonly record struct SortKey(double? Number, string? Text);
}
