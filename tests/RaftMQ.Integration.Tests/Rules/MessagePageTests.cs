using System.Globalization;
using System.Text.Json;
using CsCheck;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Http;
using static RaftMQ.Integration.Tests.Rules.RawChannel;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// For every limit and message size, the joined pages of messages equal the whole list. A page ends at its limit, or at 1 MiB.
/// Each body begins with the number of its message.
/// </summary>
public sealed class MessagePageTests
{
    private const string Needle = "n&dle";
    private const string Queue = "/v1/queues/jobs";
    private const int HourMs = 3_600_000;
    private const int LargestLimit = 100;

    private static readonly string Search = $"&search={Uri.EscapeDataString(Needle)}";

    private static readonly Gen<Message[]> AnyMessages = Gen.Frequency<Message[]>(
        (2, MessageOf(Gen.Const(20)).Array[0, 24]), (1, MessageOf(Gen.OneOf(20, 350_000, 600_000)).Array[3, 9]));

    /// <summary>Where a message has the text that a search looks for.</summary>
    private enum Mark
    {
        Nowhere,
        Body,
        Header,
    }

    /// <summary>Which messages an AMQP consumer of a stream asks for.</summary>
    private enum Filter
    {
        None,
        Matching,
        MatchingAndUnfiltered,
    }

    [Fact]
    public async Task The_pages_of_each_state_of_a_queue_have_its_messages_in_order()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        Gen<QueueInput> inputs = Gen.Select(
            AnyMessages, Gen.Int[1, 6], Gen.OneOf("extend", "reject", "fail", "release").Array[0, 8],
            (messages, limit, outcomes) => new QueueInput(messages, limit, outcomes));

        await inputs.CheckAsync(Effort.Of(quick: 4, gate: 6, full: 60), async input =>
        {
            await using FreshHost host = await FreshHost.CreateAsync(service);
            Dictionary<int, string> states = await FillQueueAsync(host, input);
            JsonElement counts = await host.GetAsync(Queue);
            Dictionary<int, string> shown = [];
            foreach (string state in (string[])["ready", "blocked", "unacked", "delayed", "parked"])
            {
                int[] whole = await PeekAsync(host, Queue, LargestLimit, $"&state={state}");
                whole.Length.ShouldBe((int)counts.Number(state), state);
                Array.ForEach(whole, number => shown.Add(number, state == "blocked" ? "ready" : state));
                if (state == "ready")
                {
                    whole.ShouldBe(whole.Order().OrderByDescending(number => input.Messages[number].Priority));
                }

                await ComparePagesAsync(host, Queue, $"&state={state}", input.Limit, input.Messages, whole);
            }

            shown.ShouldBe(states, ignoreOrder: true);
        });
    }

    [Fact]
    public async Task The_pages_of_a_delayed_exchange_have_its_messages_by_their_due_times()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        Gen<QueueInput> inputs = Gen.Select(AnyMessages, Gen.Int[1, 6], (messages, limit) => new QueueInput(messages, limit, []));

        await inputs.CheckAsync(Effort.Of(quick: 3, gate: 4, full: 40), async input =>
        {
            const string Exchange = "/v1/exchanges/later";
            await using FreshHost host = await FreshHost.CreateAsync(service);
            await host.PutAsync(Exchange, new { type = "fanout", delayed = true });
            Message[] messages = [.. input.Messages.Select(message => message with { DelayHours = message.DelayHours + 1 })];
            await PublishAsync(host, Exchange, messages.Index());
            int[] whole = [.. messages.Index().OrderBy(each => each.Item.DelayHours).Select(each => each.Index)];

            await ComparePagesAsync(host, Exchange, "", input.Limit, messages, whole);

            JsonElement first = await host.GetAsync($"{Exchange}/messages?limit=1&maxBodyBytes=3");
            if (first.Text("next") is { } next)
            {
                JsonElement[] second = await host.RunAsync("peek", "later", "--exchange", "--max", "1", "--after", next);
                NumbersOf(second).ShouldBe([whole[1]]);
            }
        });
    }

    [Fact]
    public async Task Each_reader_of_a_stream_gets_the_messages_from_its_start_to_the_end()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        Gen<StreamInput> inputs = Gen.Select(
            AnyMessages, Gen.Int[1, 6], Gen.Int[1, 24], Gen.OneOf("first", "last", "next", "1h", "offset", "offset"),
            Gen.Int[0, 99], Gen.Enum<Filter>(), (messages, limit, kept, start, percent, filter) =>
                new StreamInput(messages, limit, kept, start, messages.Length * percent / 100, filter));

        await inputs.CheckAsync(Effort.Of(quick: 5, gate: 8, full: 75), async input =>
        {
            await using FreshHost host = await FreshHost.CreateAsync(service);
            await host.PutAsync(Queue, new { type = "stream", maxMessages = input.Kept });
            Message[] plain = [.. input.Messages.Select(message => new Message(message.Bytes, message.Mark))];
            await PublishAsync(host, Queue, plain.Index().Take(input.Middle));
            await (input.Start == "1h" ? service.SkipTimeAsync(2 * HourMs) : Task.CompletedTask);
            await PublishAsync(host, Queue, plain.Index().Skip(input.Middle));
            int[] kept = [.. Enumerable.Range(0, plain.Length).TakeLast(input.Kept)];
            int start = input.Start switch
            {
                "first" => 0,
                "last" => plain.Length - 1,
                "next" => plain.Length,
                _ => input.Middle,
            };
            int[] expected = [.. kept.Where(offset => offset >= start)];

            (await ReadAsync(host, input, backward: false)).ShouldBe(expected);
            (await ReadAsync(host, input, backward: true)).ShouldBe(kept.Where(offset => offset < start).Reverse());
            await ReadWithCommandAsync(host, input, expected);
            await ConsumeAsync(host, input, expected);
        });
    }

    private static Gen<Message> MessageOf(Gen<int> size) => Gen.Select(
        size, Gen.Enum<Mark>(), Gen.Int[0, 2], Gen.OneOf(0, 0, 0, 1, 2), Gen.OneOf<string?>(null, null, "a", "b"),
        (bytes, mark, priority, delayHours, group) => new Message(bytes, mark, priority, delayHours, group));

    private static int NumberOf(string body) => int.Parse(body[..3], CultureInfo.InvariantCulture);

    private static int[] NumbersOf(IEnumerable<JsonElement> messages) => [.. messages.Texts("body").Select(NumberOf)];

    private static async Task PublishAsync(FreshHost host, string target, IEnumerable<(int Number, Message Message)> messages)
    {
        foreach ((int Number, Message Message)[] chunk in messages.Chunk(3))
        {
            await host.PostAsync($"{target}/messages", new { messages = chunk.Select(each => each.Message.ToJson(each.Number)) });
        }
    }

    /// <summary>Returns the state of each message. "ready" also stands for "blocked".</summary>
    private static async Task<Dictionary<int, string>> FillQueueAsync(FreshHost host, QueueInput input)
    {
        await host.PutAsync(Queue, new { maxPriority = 2, maxPerGroup = 1 });
        await PublishAsync(host, Queue, input.Messages.Index());
        var states = input.Messages.Index()
            .ToDictionary(each => each.Index, each => each.Item.DelayHours > 0 ? "delayed" : "ready");
        foreach (string outcome in input.Outcomes)
        {
            if ((await host.PostAsync($"{Queue}/receive")).Items("messages") is [var received])
            {
                await host.PostAsync($"{Queue}/settle", new { outcome, receipts = new[] { received.Text("receipt") } });
                states[NumberOf(received.Text("body")!)] = outcome switch
                {
                    "extend" => "unacked",
                    "reject" => "parked",
                    "fail" => "delayed",
                    _ => "ready",
                };
            }
        }

        return states;
    }

    private static async Task<int[]> PeekAsync(FreshHost host, string target, int limit, string query) =>
        NumbersOf(await host.JoinPagesAsync($"{target}/messages", limit, $"&maxBodyBytes=3{query}"));

    private static async Task ComparePagesAsync(
        FreshHost host, string target, string query, int limit, Message[] messages, int[] whole)
    {
        (await PeekAsync(host, target, limit, query)).ShouldBe(whole, query);
        (await PeekAsync(host, target, limit, query + Search))
            .ShouldBe(whole.Where(number => messages[number].Mark != Mark.Nowhere), query + Search);
    }

    private static async Task<List<int>> ReadAsync(FreshHost host, StreamInput input, bool backward)
    {
        List<int> joined = [];
        object from = input.From;
        while (joined.Count <= input.Messages.Length)
        {
            JsonElement page = await host.PostAsync($"{Queue}/read", new { from, backward, maxMessages = input.Limit });
            JsonElement[] messages = page.Items("messages");
            if (messages.Length == 0)
            {
                break;
            }

            messages.Length.ShouldBeLessThanOrEqualTo(input.Limit);
            messages.Select(message => (int)message.Number("offset")).ShouldBe(NumbersOf(messages));
            joined.AddRange(NumbersOf(messages));
            from = page.Text("next")!;
        }

        return joined;
    }

    /// <summary>The second command continues at the offset that the first command has stored.</summary>
    private static async Task ReadWithCommandAsync(FreshHost host, StreamInput input, int[] expected)
    {
        string[] command = ["read", "jobs", "--from", $"{input.From}", "--reader", "audit"];
        NumbersOf(await host.RunAsync([.. command, "--max", $"{input.Limit}"])).ShouldBe(expected.Take(input.Limit));
        NumbersOf(await host.RunAsync(command)).ShouldBe(expected.Skip(input.Limit));
    }

    private static async Task ConsumeAsync(FreshHost host, StreamInput input, int[] unfiltered)
    {
        Dictionary<string, object?> arguments = new() { ["x-stream-offset"] = input.From };
        if (input.Filter != Filter.None)
        {
            arguments["x-stream-filter"] = Needle;
            arguments["x-stream-match-unfiltered"] = input.Filter == Filter.MatchingAndUnfiltered;
        }

        using RawChannel channel = await host.ConnectAsync();
        await channel.CallAsync(AmqpMethod.BasicQos, 0u, (ushort)input.Limit, Bits(false));
        await channel.CallAsync(AmqpMethod.BasicConsume, Ticket, "jobs", "reader", Bits(false), FieldTable.Of(arguments));
        foreach (int number in unfiltered.Where(number => Passes(input.Messages[number].Mark, input.Filter)))
        {
            ServerMethod delivery = await channel.NextDeliveryAsync();
            NumberOf(delivery.Body).ShouldBe(number);
            channel.Add(AmqpMethod.BasicAck, delivery.Tag, Bits(false));
        }

        // Nothing else comes before the next new message.
        channel.Publish("", "jobs", "999", headers: new() { ["x-stream-filter-value"] = Needle });
        NumberOf((await channel.NextDeliveryAsync()).Body).ShouldBe(999);

        static bool Passes(Mark mark, Filter filter) =>
            filter == Filter.None || mark == Mark.Header || (mark == Mark.Body && filter == Filter.MatchingAndUnfiltered);
    }

    private sealed record Message(int Bytes, Mark Mark, int Priority = 0, int DelayHours = 0, string? Group = null)
    {
        public object ToJson(int number) => new
        {
            body = $"{number:D3}".PadRight(Bytes, '.') + (Mark == Mark.Body ? Needle : ""),
            headers = Mark == Mark.Body ? null
                : new Dictionary<string, string> { ["x-stream-filter-value"] = Mark == Mark.Header ? Needle : "hay" },
            priority = Priority == 0 ? (int?)null : Priority,
            delayMs = DelayHours == 0 ? (int?)null : DelayHours * HourMs,
            group = Group,
        };
    }

    /// <param name="Outcomes">For each outcome, one message is received and settled.</param>
    private sealed record QueueInput(Message[] Messages, int Limit, string[] Outcomes) : RandomInput;

    /// <param name="Kept">How many messages the stream keeps.</param>
    /// <param name="Middle">The offset at which a reader with an offset or an interval starts.</param>
    private sealed record StreamInput(Message[] Messages, int Limit, int Kept, string Start, int Middle, Filter Filter)
        : RandomInput
    {
        public object From => Start == "offset" ? (long)Middle : Start;
    }
}
