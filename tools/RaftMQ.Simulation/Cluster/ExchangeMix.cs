using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Simulation.Cluster;

/// <summary>Chooses exchanges of all types, bindings, and publishes to exchanges.</summary>
internal static class ExchangeMix
{
    private static readonly string[] Exchanges = ["amq.fanout", "amq.topic", "amq.direct", "amq.headers", "x", "y"];
    private static readonly string[] Keys = ["a", "a.b", "b"];
    private static readonly string[] Patterns = ["#", "a.*", "*", "a.b", "b"];

    private static readonly string[] Weights = ["1", "2", "5"];

    private static readonly FieldTable[] Headers =
    [
        FieldTable.Of([new("a", 1L)]),
        FieldTable.Of([new("a", 1L), new("b", "c"), new("x-delay", 300L)]),
        FieldTable.Of([new("x-match", "any"), new("a", 2L), new("b", "c")]),
    ];

    public static Utf8Text DrawExchange(RandomSource random) => Utf8Text.Of(random.OneOf<string>(Exchanges));

    public static MessageContent DrawContent(RandomSource random, ReadOnlyMemory<byte> body) =>
        new(DrawExchange(random).Bytes, Utf8Text.Of(random.OneOf<string>(Keys)).Bytes, body)
        {
            Properties = random.Percent(50) ? new MessageProperties { Headers = DrawHeaders(random) }.Encode() : default,
        };

    public static Bind DrawBinding(RandomSource random, QueueName queue)
    {
        Utf8Text exchange = DrawExchange(random);

        // Only x and y can be hash exchanges.
        string key = random.OneOf<string>(exchange.Bytes.Length == 1 && random.Percent(60) ? Weights : Patterns);
        return new Bind(queue.VirtualHost, exchange, new Utf8Text(queue.Utf8), Utf8Text.Of(key))
        {
            Arguments = exchange == Utf8Text.Of("amq.headers") || random.Percent(10) ? DrawHeaders(random) : default,
            Removes = random.Percent(20),
        };
    }

    /// <summary>Returns a random request that changes an exchange or a binding in the virtual host of a queue.</summary>
    public static ClientRequest DrawChange(RandomSource random, QueueName queue) => random.Below(10) switch
    {
        0 or 1 => ClientRequest.Of(new DeclareExchange(queue.VirtualHost, DrawExchange(random), DrawSettings(random))),
        2 => ClientRequest.Of(
            new DeleteExchange(queue.VirtualHost, DrawExchange(random)) { DeletesMessages = random.Percent(50) }),
        3 => ClientRequest.Of(DrawBinding(random, queue) with { Target = DrawExchange(random), ToExchange = true }),
        _ => ClientRequest.Of(DrawBinding(random, queue)),
    };

    private static FieldTable DrawHeaders(RandomSource random) => random.OneOf<FieldTable>(Headers);

    private static ExchangeSettings DrawSettings(RandomSource random) =>
        new(random.OneOf<ExchangeType>(Enum.GetValues<ExchangeType>()))
        {
            AutoDelete = random.Percent(20),
            IsDelayed = random.Percent(50),
            Alternate = random.Percent(20) ? DrawExchange(random) : default,
            Arguments = random.Percent(50) ? FieldTable.Of([new(HashKey.HeaderArgument, "a")]) : default,
        };
}
