using System.Text;
using System.Text.Json;
using CsCheck;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// For every limit, search and order, the joined pages of a list equal the whole list. Each name of an input is the name of a
/// queue, an exchange and a reader of a stream, and the key of a binding. Another virtual host has items that no list may show.
/// </summary>
public sealed class ListPageTests
{
    /// <summary>Some letters need escaping in a URL. The last two letters have another order in UTF-16 than in UTF-8.</summary>
    private static readonly Gen<string> AnyLetter = Gen.OneOf("a", "a", "b", "B", "&", "+", "é", "～", "😀");

    private static readonly Gen<Item> AnyItem = Gen.Select(
        AnyLetter.Array[1, 3], Gen.OneOf(0, 1, 2, 2, 10), Gen.Int[0, 2],
        (letters, published, held) => new Item(string.Concat(letters), published, Math.Min(held, published)));

    private static readonly Comparer<string> ByBytes = Comparer<string>.Create(
        (left, right) => Encoding.UTF8.GetBytes(left).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(right)));

    [Fact]
    public async Task The_pages_of_each_list_have_the_matching_items_in_order()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        await using FreshHost neighbour = await FreshHost.CreateAsync(service, DefinitionsOf([new("a", 0, 0), new("bé", 0, 0)]));
        Gen<Input> inputs = Gen.Select(
            AnyItem.Array[0, 10], Gen.Int[1, 5], Gen.OneOf<string>(Gen.Const(""), AnyLetter),
            Gen.OneOf("name", "ready", "unacked", "published"), Gen.Bool,
            (items, limit, search, sort, isDescending) =>
                new Input([.. items.DistinctBy(item => item.Name)], limit, search, sort, isDescending));

        await inputs.CheckAsync(Effort.Of(quick: 5, gate: 8, full: 75), async input =>
        {
            await using FreshHost host = await FreshHost.CreateAsync(service, DefinitionsOf(input.Items));
            await FillQueuesAsync(host, input.Items);

            await CompareListsByNameAsync(host, input);
            await CompareSortedQueuesAsync(host, input);
            await CompareManagementQueuesAsync(host, input);
            await CompareBindingsAsync(host, input);
            await CompareOffsetsAsync(host, input);
        });
    }

    private static object DefinitionsOf(Item[] items) => new
    {
        queues = items.Select(item => new { name = item.Name }),
        exchanges = items.Select(item => new { name = item.Name, type = "direct" }),
        bindings = items.Select(item => new { source = item.Name, destination = item.Name }),
    };

    private static async Task FillQueuesAsync(FreshHost host, Item[] items)
    {
        foreach (Item item in items.Where(item => item.Published > 0))
        {
            string queue = $"/v1/queues/{Uri.EscapeDataString(item.Name)}";
            await host.PostAsync($"{queue}/messages", new { messages = Enumerable.Repeat(new { body = "m" }, item.Published) });
            await (item.Held > 0 ? host.PostAsync($"{queue}/receive", new { maxMessages = item.Held }) : Task.CompletedTask);
        }
    }

    private static async Task CompareListsByNameAsync(FreshHost host, Input input)
    {
        string[] expected = [.. input.Found.Select(item => item.Name)];
        (await host.JoinPagesAsync("/v1/queues", input.Limit, input.SearchQuery)).Texts("queue").ShouldBe(expected);
        (await host.JoinPagesAsync("/v1/exchanges", input.Limit, input.SearchQuery)).Texts("exchange")
            .Where(name => !name.StartsWith("amq.", StringComparison.Ordinal)).ShouldBe(expected);
        string[] search = input.Search.Length == 0 ? [] : ["--search", input.Search];
        (await host.RunAsync(["queue", "list", .. search])).Single().Items("queues").Texts("queue").ShouldBe(expected);
    }

    /// <summary>Queues with equal numbers are in ascending order by name, in both directions.</summary>
    private static async Task CompareSortedQueuesAsync(FreshHost host, Input input)
    {
        IEnumerable<Item> expected = input switch
        {
            { Sort: "name", IsDescending: true } => input.Found.Reverse(),
            { IsDescending: true } => input.Found.OrderByDescending(input.KeyOf),
            _ => input.Found.OrderBy(input.KeyOf),
        };
        string order = $"&sort={input.Sort}&order={(input.IsDescending ? "desc" : "asc")}";
        (await JoinByOffsetAsync(host, "queues", input, order)).Texts("queue").ShouldBe(expected.Select(item => item.Name));
    }

    private static async Task CompareBindingsAsync(FreshHost host, Input input)
    {
        List<JsonElement> bindings = await JoinByOffsetAsync(host, "bindings", input, "");
        bindings.Select(binding => binding.Number("id")).ShouldBeInOrder();
        bindings.Texts("queue").Order(ByBytes).ShouldBe(input.Found.Select(item => item.Name));
    }

    private static async Task<List<JsonElement>> JoinByOffsetAsync(FreshHost host, string list, Input input, string order)
    {
        List<JsonElement> joined = [];
        for (int offset = 0; offset <= input.Found.Count(); offset += input.Limit)
        {
            JsonElement page = await host.GetAsync($"/v1/{list}?limit={input.Limit}&offset={offset}{input.SearchQuery}{order}");
            page.Number("total").ShouldBe(input.Found.Count());
            joined.AddRange(page.Items(list));
        }

        return joined;
    }

    /// <summary>The management API searches without regard to case, and promises no order for equal numbers.</summary>
    private static async Task CompareManagementQueuesAsync(FreshHost host, Input input)
    {
        var found = input.Items.Where(item => item.Name.Contains(input.Search, StringComparison.OrdinalIgnoreCase))
            .ToDictionary(item => item.Name);
        string sort = input.Sort switch
        {
            "ready" => "messages_ready",
            "unacked" => "messages_unacknowledged",
            "published" => "message_stats.publish",
            _ => "name",
        };
        string query = $"name={Uri.EscapeDataString(input.Search)}&sort={sort}{(input.IsDescending ? "&sort_reverse=true" : "")}";
        List<string> joined = [];
        int pages = Math.Max(1, found.Chunk(input.Limit).Count());
        for (int number = 1; number <= pages; number++)
        {
            JsonElement page = await host.GetAsync($"/api/queues/~?{query}&columns=name&page={number}&page_size={input.Limit}");
            (page.Number("page_count"), page.Number("filtered_count"), page.Number("total_count"), page.Number("item_count"))
                .ShouldBe((pages, found.Count, input.Items.Length, page.Items("items").Length));
            joined.AddRange(page.Items("items").Texts("name"));
        }

        joined.ShouldBe(found.Keys, ignoreOrder: true);
        joined.ShouldBe((await host.GetAsync($"/api/queues/~?{query}")).EnumerateArray().Texts("name"));
        joined.Select(name => input.KeyOf(found[name]))
            .ShouldBeInOrder(input.IsDescending ? SortDirection.Descending : SortDirection.Ascending);
    }

    private static async Task CompareOffsetsAsync(FreshHost host, Input input)
    {
        const string Stream = "/v1/queues/stream";
        await host.PutAsync(Stream, new { type = "stream" });
        await host.PostAsync($"{Stream}/messages", new { messages = Enumerable.Repeat(new { body = "m" }, 10) });
        foreach (Item item in input.Items)
        {
            await host.PutAsync($"{Stream}/offsets/{Uri.EscapeDataString(item.Name)}", new { offset = item.Published });
        }

        (await host.JoinPagesAsync($"{Stream}/offsets", input.Limit))
            .Select(each => (each.Text("reader")!, each.Number("offset"), each.Number("lag")))
            .ShouldBe(input.Items.OrderBy(item => item.Name, ByBytes)
                .Select(item => (item.Name, (long)item.Published, 10L - item.Published)));
    }

    /// <param name="Published">How many messages the queue gets, and the offset of the reader.</param>
    private sealed record Item(string Name, int Published, int Held);

    private sealed record Input(Item[] Items, int Limit, string Search, string Sort, bool IsDescending) : RandomInput
    {
        internal string SearchQuery => Search.Length == 0 ? "" : $"&search={Uri.EscapeDataString(Search)}";

        /// <summary>The items that the search finds, by name.</summary>
        internal IEnumerable<Item> Found =>
            Items.Where(item => item.Name.Contains(Search, StringComparison.Ordinal)).OrderBy(item => item.Name, ByBytes);

        public int KeyOf(Item item) => Sort switch
        {
            "ready" => item.Published - item.Held,
            "unacked" => item.Held,
            "published" => item.Published,
            _ => 0,
        };
    }
}
