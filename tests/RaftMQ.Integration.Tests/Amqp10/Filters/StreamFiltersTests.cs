using RaftMQ.Amqp10.Filters;
using RaftMQ.Amqp10.Messages;
using RaftMQ.Amqp10.Wire;
using RaftMQ.Broker.Streams;
using RaftMQ.Queues.Consumers;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;

namespace RaftMQ.Integration.Tests.Amqp10.Filters;

public sealed class StreamFiltersTests
{
    private const string Offset = "rabbitmq:stream-offset-spec", Values = "rabbitmq:stream-filter";

    private static readonly RawMessage Sample = RawMessage.Of(
        new Composite("header", ("priority", 9)), RawMessage.AnnotationsSection(("x-stream-filter-value", "red")),
        new Composite("properties", ("message-id", 7UL), ("subject", "&Hello")),
        RawMessage.ApplicationPropertiesSection(("i", 5), ("n", null), ("y", new Symbol("sym"))), RawMessage.Data("body"));

    [Fact]
    public async Task A_message_must_pass_all_filters()
    {
        object[] passed =
        [
            OfProperties(("subject", "&&Hello"), ("message-id", 7UL)), OfProperties(("subject", "&s:llo")),
            OfApplication(("i", 5.0), ("n", null), ("y", "&p:sy")), Sql("h.priority = 9 AND y LIKE 's%'"), Named(Values, "red"),
            Named(Values, new AmqpArray("blue", "red")),
        ];
        object[] failed =
        [
            OfProperties(("subject", "&p:Hello")), OfProperties(("message-id", "7")), OfApplication(("i", 5), ("no", null)),
            OfApplication(("y", new Symbol("&p:s"))), Sql("i > 5"), Named(Values, new object[] { "blue" }),
        ];

        (await Task.WhenAll(passed.Select(filter => PassesAsync(filter)))).ShouldAllBe(passes => passes);
        (await Task.WhenAll(failed.Select(filter => PassesAsync(filter)))).ShouldAllBe(passes => !passes);
        (await PassesAsync(passed[0], passed[2], passed[3], passed[4])).ShouldBeTrue();
        (await PassesAsync(passed[0], passed[2], failed[4], passed[4])).ShouldBeFalse();
        (await PassesAsync(passed[0], passed[2], passed[3], failed[5])).ShouldBeFalse();
    }

    [Fact]
    public void The_start_is_read_with_and_without_a_descriptor()
    {
        Read(Named(Offset, new Symbol("first"))).Start.ShouldBe(StreamStart.First);
        Read(Named(Offset, 5UL)).Start.ShouldBe(StreamStart.AtOffset(5));
        Read(Named(Offset, DateTimeOffset.FromUnixTimeMilliseconds(2_999))).Start.ShouldBe(StreamStart.AtTime(2_000));
        StreamFilters.Read(Value.Read(Encode(SymbolMap((Offset, "1h"), (Values, null)))), "s").Start
            .ShouldBe(StreamStart.Parse("1h")!.Value);
    }

    [Fact]
    public void A_filter_that_cannot_be_executed_is_refused()
    {
        (string, object?)[] fields = [.. Enumerable.Range(0, 17).Select(i => ($"{i}", (object?)i))];
        object[][] invalid =
        [
            [Named(Offset, -1)], [Named(Offset, "soon")], [Named(Values, new object[] { "a", 1 })],
            [Named(Values, Array.Empty<object>())], [Named(Values, Enumerable.Repeat<object>("a", 1_001).ToArray())],
            [Named("rabbitmq:stream-match-unfiltered", 1)], [Sql("i >")], [Sql("i > 1"), Sql("i < 9")],
            [OfProperties(("subject", 5))], [OfProperties(("color", "a"))], [OfApplication(("s", "&x"))],
            [OfApplication(("i", new object[] { 5 }))], [OfApplication(fields)], [new Described(0x174UL, "no map")],
        ];
        object[] unknown = [new Described(0x468C_0000_0003UL, "no-local"), Named("apache.org:no-local-filter:list", null), 1];

        invalid.Select(ConditionOf).ShouldAllBe(condition => condition == Conditions.InvalidField);
        unknown.Select(filter => ConditionOf([filter])).ShouldAllBe(condition => condition == Conditions.NotImplemented);
        Read(OfApplication(fields[..16])).MemoryBytes.ShouldBeInRange(2_000, 20_000);
    }

    private static Described Named(string descriptor, object? value) => new(new Symbol(descriptor), value);

    private static Described Sql(string expression) => new(0x120UL, expression);

    private static Described OfProperties(params (string, object?)[] fields) => new(0x173UL, SymbolMap(fields));

    private static Described OfApplication(params (string, object?)[] fields) =>
        Named("amqp:application-properties-filter", StringMap(fields));

    /// <summary>Overwrites the filter set afterwards, as a connection reuses its buffer.</summary>
    private static StreamArguments Read(params object[] filters)
    {
        byte[] encoded = Encode(SymbolMap([.. filters.Select((filter, i) => ($"filter-{i}", (object?)filter))]));
        StreamArguments arguments = StreamFilters.Read(Value.Read(encoded), "queue 's'");
        Array.Clear(encoded);
        return arguments;
    }

    private static string ConditionOf(object[] filters) => Should.Throw<Amqp10Exception>(() => Read(filters)).Condition;

    private static async Task<bool> PassesAsync(params object[] filters)
    {
        var message = new InboundMessage();
        message.Read(Sample.Bytes);
        return await Read(filters).MatchesAsync(new ReceivedMessage(default, message.ToContent(default, default)), dateMs: 0);
    }
}
