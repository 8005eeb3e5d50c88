using System.IO.Hashing;
using CsCheck;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Routing;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Routing;

public sealed class HashBindingsTests
{
    private static readonly Utf8Text Source = Utf8Text.Of("x");

    private TestEngine _engine = new();

    /// <summary>These values are part of the log format. They were computed with another implementation.</summary>
    [Theory]
    [InlineData("", 0x2D06800538D394C2UL, 0, 52_560, 360_484_268_220)]
    [InlineData("a", 0xE6C632B61E964E1FUL, 1, 932_462, 645_584_958_274)]
    [InlineData("customer-4711", 0xFFB335D2368105B4UL, 2, 353_079, 521_427_017_983)]
    [InlineData("a routing key of more than 16 bytes", 0x6A65C0A55535CB41UL, 0, 929_437, 242_871_152_425)]
    public void The_hash_functions_never_change(string key, ulong hash, long ofThree, long ofMillion, long ofTrillion)
    {
        XxHash3.HashToUInt64(Utf8Text.Of(key).Bytes.Span).ShouldBe(hash);
        ((long[])[3, 1_000_000, 1_000_000_000_000]).Select(buckets => HashBindings.Jump(hash, buckets))
            .ShouldBe([ofThree, ofMillion, ofTrillion]);
    }

    [Theory]
    [InlineData(ExchangeType.ConsistentHash, "baabbacabbcbcaaacbbcabcbbcaaba")]
    [InlineData(ExchangeType.ModulusHash, "baaaccbccaccaccacccabcaaaaacac")]
    public void The_queues_of_keys_never_change(ExchangeType type, string queues)
    {
        Declare(type, default, ("c", 1), ("a", 2), ("b", 3), ("c", 4));

        string.Concat(Routes(30)).ShouldBe(queues);
    }

    [Fact]
    public void A_new_binding_moves_no_key_between_old_targets()
    {
        Gen<(string Queue, int Weight)[]> lists = Gen
            .Select(Gen.Int[0, 7].Select(number => $"q{number}"), Gen.OneOf(Gen.Int[1, 5], Gen.Int[1, 100_000]))
            .Array[2, 8];
        var source = new PCG(1, 1);
        for (int i = 0; i < 50; i++)
        {
            (string Queue, int Weight)[] bindings = lists.Generate(source, null, out _);
            (string added, int weight) = bindings[^1];
            var test = new HashBindingsTests();
            test.Declare(ExchangeType.ConsistentHash, default, bindings[..^1]);
            string[] before = test.Routes(200);

            test.Bind(added, weight);

            bool isNew = bindings.Count(each => each.Queue == added) == 1;
            test.Routes(200).Zip(before).ShouldAllBe(key => key.First == key.Second || (isNew && key.First == added));
        }
    }

    [Theory]
    [InlineData(ExchangeType.ConsistentHash, 10_000, 20_000, 30_000)]
    [InlineData(ExchangeType.ModulusHash, 30_000, 15_000, 15_000)]
    public void Targets_get_their_shares_of_the_keys(ExchangeType type, int a, int b, int c)
    {
        Declare(type, default, ("a", 1), ("b", 2), ("c", 3), ("a", 9));

        Dictionary<string, int> counts = Routes(60_000).CountBy(queue => queue).ToDictionary();

        ((double[])[counts["a"] / (double)a, counts["b"] / (double)b, counts["c"] / (double)c])
            .ShouldAllBe(share => share > 0.95 && share < 1.05);
    }

    [Fact]
    public void A_second_binding_gets_its_weight_when_the_first_is_removed()
    {
        Declare(ExchangeType.ConsistentHash, default, ("a", 1), ("b", 1), ("a", 9));

        _engine.Do(new Bind(0, Source, Utf8Text.Of("a"), Utf8Text.Of("1")) { Removes = true });

        Routes(1_000).Count(queue => queue == "a").ShouldBeInRange(850, 950);
    }

    [Theory]
    [InlineData("1", true)]
    [InlineData("+2", true)]
    [InlineData("03", true)]
    [InlineData("10000", true)]
    [InlineData("10001", true)]
    [InlineData("2147483647", true)]
    [InlineData("2147483648", false)]
    [InlineData("0", false)]
    [InlineData("-1", false)]
    [InlineData("", false)]
    [InlineData(" 1", false)]
    [InlineData("1.0", false)]
    public void A_weight_is_a_positive_whole_number(string weight, bool isValid)
    {
        Declare(ExchangeType.ConsistentHash, default, ("a", 7));
        var bind = new Bind(0, Source, Utf8Text.Of("a"), Utf8Text.Of(weight));

        _engine.Do(bind).Refusal.ShouldBe(isValid ? Refusal.None : Refusal.InvalidWeight);
        _engine.Do(bind with { Removes = true }).Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void The_largest_weights_share_the_keys()
    {
        Declare(ExchangeType.ConsistentHash, default, ("a", int.MaxValue), ("b", int.MaxValue));

        Routes(1_000).Count(queue => queue == "a").ShouldBeInRange(450, 550);
    }

    [Fact]
    public void Cluster_version_2_refuses_a_weight_above_ten_thousand()
    {
        _engine = new TestEngine(version: 2);
        Declare(ExchangeType.ConsistentHash, default, ("a", 10_000));

        _engine.Do(new Bind(0, Source, Utf8Text.Of("a"), Utf8Text.Of("10001"))).Refusal.ShouldBe(Refusal.InvalidWeight);
    }

    [Theory]
    [InlineData("hash-header", "h")]
    [InlineData("hash-property", "message_id")]
    [InlineData("hash-property", "correlation_id")]
    [InlineData("hash-property", "timestamp")]
    public void A_header_or_a_property_replaces_the_routing_key_also_for_dead_letters(string argument, string name)
    {
        Declare(ExchangeType.ConsistentHash, FieldTable.Of([new(argument, name)]), ("a", 1), ("b", 1), ("c", 1));
        uint jobs = _engine.Declare("jobs", QueueSettings.Default with { DeadLetters = new(Source, null) });
        Routes(30).Distinct().Count().ShouldBe(1, "messages without the key stay together");

        string[] expected = [.. Enumerable.Range(0, 30).Select(key => Route("same", PropertiesOf(key)))];
        for (int key = 0; key < expected.Length; key++)
        {
            long before = _engine.Queue(expected[key]).Ready;
            _engine.Do(new Publish(new MessageContent(Source.Bytes, default, default) { Properties = PropertiesOf(key) }));
            _engine.Publish("jobs", "dead");
            Delivery rejected = _engine.Receive("jobs")[0];
            _engine.Settle(rejected, SettleOutcome.Reject);
            _engine.Apply(_engine.Engine.EntryToSend([new(jobs, rejected.Position, PropertiesOf(key))]));
            _engine.Queue(expected[key]).Ready.ShouldBe(before + 2);
        }

        expected.Distinct().Count().ShouldBe(3);

        byte[] PropertiesOf(long key) => (name switch
        {
            "message_id" => new MessageProperties { MessageId = $"{key}" },
            "correlation_id" => new MessageProperties { CorrelationId = $"{key}" },
            "timestamp" => new MessageProperties { TimestampSeconds = key },
            _ => new MessageProperties { Headers = FieldTable.Of([new(name, $"{key}")]) },
        }).Encode();
    }

    [Fact]
    public void The_size_of_a_number_does_not_change_its_queue()
    {
        Declare(ExchangeType.ConsistentHash, FieldTable.Of([new("hash-header", "h")]), ("a", 1), ("b", 1), ("c", 1));

        for (byte key = 0; key < 30; key++)
        {
            RouteOf(FieldTable.Join([new("h"u8.ToArray(), 'b', new[] { key })]))
                .ShouldBe(RouteOf(FieldTable.Of([new("h", (long)key)])));
        }

        string RouteOf(FieldTable headers) => Route("", new MessageProperties { Headers = headers }.Encode());
    }

    [Theory]
    [InlineData(ExchangeType.ConsistentHash)]
    [InlineData(ExchangeType.ModulusHash)]
    public void No_key_goes_to_a_dead_binding(ExchangeType type)
    {
        Declare(type, default, ("deleted", 1), ("a", 1), ("b", 1));
        FieldTable large = FieldTable.Of([new("a", new string('x', 15_000))]);
        for (int weight = 2; weight < 112; weight += 10)
        {
            _engine.DoTogether([.. Enumerable.Range(weight, 10).Select(Binding)]);
        }

        PublishKeys();
        _engine.Do(new DeleteQueue(QueueName.Of("deleted")));
        _engine.Engine.Used(Resource.Bindings).ShouldBeGreaterThan(100);

        PublishKeys();
        string[] whileDead = Routes(100);
        _engine.Wait(1_000);
        _engine.Engine.Used(Resource.Bindings).ShouldBe(2);
        Routes(100).ShouldBe(whileDead);

        byte[] Binding(int weight) =>
            Request.Encode(new Bind(0, Source, Utf8Text.Of("deleted"), Utf8Text.Of($"{weight}")) { Arguments = large });

        void PublishKeys()
        {
            _engine.DoTogether([.. Enumerable.Range(0, 100).Select(key =>
                Request.Encode(new Publish(new MessageContent(Source.Bytes, Utf8Text.Of($"{key}").Bytes, default))))]);
            _engine.Results.Requests.ShouldAllBe(result => result.Published.QueueCount == 1);
        }
    }

    private void Declare(ExchangeType type, FieldTable arguments, params (string Queue, int Weight)[] bindings)
    {
        _engine.Do(new DeclareExchange(0, Source, new ExchangeSettings(type) { Arguments = arguments }));
        Array.ForEach(bindings, binding => Bind(binding.Queue, binding.Weight));
    }

    private void Bind(string queue, int weight)
    {
        _engine.Declare(queue);
        _engine.Do(new Bind(0, Source, Utf8Text.Of(queue), Utf8Text.Of($"{weight}"))).Refusal.ShouldBe(Refusal.None);
    }

    private string[] Routes(int keys) => [.. Enumerable.Range(0, keys).Select(key => Route($"{key}", []))];

    private string Route(string key, byte[] properties) =>
        $"{_engine.Engine.FindRoute(0, Source, Utf8Text.Of(key), properties).Queues.Single()}";
}
