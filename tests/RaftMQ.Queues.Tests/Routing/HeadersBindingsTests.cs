using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Routing;

public sealed class HeadersBindingsTests
{
    private const int Queues = 30;

    private static readonly string[] Names = ["a", "b", "c", "x-d"];
    private static readonly string[] Matches = ["all", "any", "all-with-x", "any-with-x"];

    /// <summary>Equal numbers in several encodings, and long strings that differ only at their end.</summary>
    private static readonly (char Type, byte[] Value)[] Values =
    [
        ('V', []), ('t', [1]), ('b', [1]), ('I', [0, 0, 0, 1]), ('l', [0, 0, 0, 0, 0, 0, 0, 1]), ('T', [0, 0, 0, 0, 0, 0, 0, 1]),
        ('f', [0x80, 0, 0, 0]), ('d', new byte[8]), ('S', [1]), ('x', [1]), ('S', new byte[200]), ('S', [.. new byte[199], 1]),
    ];

    /// <summary>Cluster version 3 compares a message with every binding.</summary>
    [Fact]
    public void The_index_finds_the_same_queues_as_a_comparison_with_every_binding()
    {
        var random = new Random(119);
        TestEngine[] engines = [new(version: 3), new(version: 4)];
        var bindings = new Bind?[Queues];
        HashSet<int> counts = [];
        Array.ForEach(engines, DeclareQueues);

        for (int step = 0; step < 150; step++)
        {
            int queue = random.Next(Queues);
            Bind change = bindings[queue] is { } old ? old with { Removes = true } : Binding(queue, RandomArguments(random));
            bindings[queue] = change.Removes ? null : change;
            byte[][] publishes = [.. Enumerable.Range(0, 30).Select(_ => Request.Encode(RandomMessage(random)))];

            Array.ForEach(engines, engine => engine.Do(change).Changed.HasEffect.ShouldBeTrue());
            Array.ForEach(engines, engine => engine.DoTogether(publishes));

            CountsOf(engines[1]).ShouldBe(CountsOf(engines[0]), $"step {step}");
            counts.UnionWith(CountsOf(engines[0]));
        }

        counts.Count.ShouldBeGreaterThan(5);
    }

    /// <summary>
    /// The values of one row match each other in RabbitMQ 4.2, and no value of another row. With all bindings on one exchange,
    /// the index chooses the candidates.
    /// </summary>
    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    public void A_header_matches_by_its_content_also_in_bindings_from_before_the_version_rose(int versionOfBindings)
    {
        (char Type, byte[] Value)[][] rows =
        [
            [('S', [1]), ('x', [1])], [('S', []), ('x', [])], [('S', [0xFF]), ('x', [0xFF])], [('t', [1]), ('t', [2])],
            [('t', [0])], [('b', [1]), ('u', [0, 1])], [('f', [0x3F, 0x80, 0, 0]), ('d', [0x3F, 0xF0, 0, 0, 0, 0, 0, 0])],
            [('A', []), ('F', [])], [('A', [(byte)'S', 0, 0, 0, 0])], [('A', [(byte)'x', 0, 0, 0, 0])],
        ];
        var engine = new TestEngine(versionOfBindings);
        DeclareQueues(engine);
        foreach ((int queue, (char Type, byte[] Value) value) in rows.SelectMany(row => row).Index())
        {
            engine.Do(Binding(queue, TableOf(value)));
        }

        engine.Do(Message(TableOf(('x', [1])))).Published.QueueCount.ShouldBe(versionOfBindings == 4 ? 1 : 2);
        engine.SetVersion(5);

        foreach ((char Type, byte[] Value)[] row in rows)
        {
            Array.ForEach(row, value => engine.Do(Message(TableOf(value))).Published.QueueCount.ShouldBe(row.Length));
        }

        static FieldTable TableOf((char Type, byte[] Value) value) =>
            FieldTable.Join([new Field("h"u8.ToArray(), value.Type, value.Value)]);
    }

    [Theory]
    [InlineData("all", "order")]
    [InlineData("any", "invoice")]
    public void The_work_for_a_message_does_not_grow_with_the_bindings(string match, string type)
    {
        WorkBeside(200).ShouldBe(WorkBeside(20));

        long WorkBeside(int tenants)
        {
            var engine = new TestEngine();
            DeclareQueues(engine);
            for (int i = 0; i < tenants; i++)
            {
                engine.Do(Binding(i % Queues, FieldTable.Of([new("x-match", match), new("type", type), new("tenant", (long)i)])));
            }

            engine.Do(Message(FieldTable.Of([new("tenant", 7L), new("type", "order")]))).Published.QueueCount.ShouldBe(1);
            return engine.Results.Work;
        }
    }

    /// <summary>A node that has restarted has no cached route, and must count the same work as the others.</summary>
    [Fact]
    public void A_route_that_was_cached_before_the_version_rose_costs_as_much_as_a_new_one()
    {
        WorkAfterRaise(isCached: true).ShouldBe(WorkAfterRaise(isCached: false));

        static long WorkAfterRaise(bool isCached)
        {
            var engine = new TestEngine(version: 3);
            DeclareQueues(engine);
            engine.DoTogether([.. Enumerable.Range(0, Queues).Select(queue => Request.Encode(Binding(queue, default)))]);
            if (isCached)
            {
                engine.Do(Message(default));
            }

            engine.SetVersion(4);
            engine.Do(Message(default)).Published.QueueCount.ShouldBe(Queues);
            return engine.Results.Work;
        }
    }

    private static void DeclareQueues(TestEngine engine)
    {
        for (int i = 0; i < Queues; i++)
        {
            // The test engine checks its whole state after each entry, so the queues keep nothing.
            engine.Declare($"q{i}", QueueSettings.Default with { MaxMessages = 0, Overflow = QueueOverflow.DropOldest });
        }
    }

    private static int[] CountsOf(TestEngine engine) => [.. engine.Results.Requests.Select(each => each.Published.QueueCount)];

    private static Publish RandomMessage(Random random) => Message(FieldTable.Join(RandomFields(random, random.Next(6))));

    private static FieldTable RandomArguments(Random random)
    {
        int conditions = random.Next(10) == 0 ? 9 : random.Next(4);
        var match = new Field("x-match"u8.ToArray(), 'S', Utf8Text.Of(Matches[random.Next(Matches.Length)]).Bytes);
        return FieldTable.Join([match, .. RandomFields(random, conditions)]);
    }

    private static Field[] RandomFields(Random random, int count) =>
    [
        .. random.GetItems(Values, count)
            .Select(each => new Field(Utf8Text.Of(Names[random.Next(Names.Length)]).Bytes, each.Type, each.Value)),
    ];

    private static Bind Binding(int queue, FieldTable arguments) =>
        new(0, Utf8Text.Of("amq.headers"), Utf8Text.Of($"q{queue}"), default) { Arguments = arguments };

    private static Publish Message(FieldTable headers) => new(new MessageContent("amq.headers"u8.ToArray(), default, default)
    {
        Properties = new MessageProperties { Headers = headers }.Encode(),
    });
}
