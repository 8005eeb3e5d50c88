namespace RaftMQ.Conformance.Programs;

// This part of the generator makes hash exchanges. The brokers choose different targets for a key. So a hash exchange has either
// one target, or only queues of its own whose sum is compared.
internal sealed partial class Generator
{
    /// <summary>For each hash exchange, the beginning of the steps that bind its only target; null if it has shards.</summary>
    private readonly Dictionary<string, string?> _hashTargets = [];

    private static bool IsHash(Method exchange) => exchange.Fields.Text("type").EndsWith("-hash", StringComparison.Ordinal);

    private string AnyHashType() => Word("x-consistent-hash x-consistent-hash x-modulus-hash");

    private Method AsHashExchange(Method declaration)
    {
        Table key = Table.Parse(Maybe(50, Word(
            "hash-header=h hash-header=g hash-property=message_id hash-property=correlation_id hash-property=timestamp")));
        return declaration.With(
            declaration.Fields.With("type", AnyHashType()).With("arguments", new Table(declaration.Arguments.Concat(key))));
    }

    /// <param name="beginning">The step with a target that the exchange gets if it has no binding yet.</param>
    private void BindToHashExchange(string beginning, string exchange)
    {
        // The sum would depend on the choice if a policy limits the shards, or if messages expire: only a head expires.
        bool mayHaveShards = !Has(Feature.Policies) && !Has(Feature.OperatorPolicies) && !Has(Feature.Times);

        // An alias can stand for two queues, one after the other.
        bool isAlias = _queues.Exists(queue => queue.Queue == "" && beginning.Contains(NameOf(queue), StringComparison.Ordinal));
        if (isAlias && !mayHaveShards)
        {
            return;
        }

        _hashTargets.TryAdd(exchange, mayHaveShards && (isAlias || Chance(50)) ? null : beginning);
        if (_hashTargets[exchange] is { } only)
        {
            BindWithWeight(only, exchange);
            return;
        }

        for (int count = Pick(1, 2); count > 0; count--)
        {
            string shard = $"{Method.Shards}-{exchange}-{_random.Next(3)}";
            Add(Spare, $"queue.declare queue={shard} durable");
            BindWithWeight($"queue.bind queue={shard} exchange", exchange);
        }
    }

    private void BindWithWeight(string beginning, string exchange)
    {
        // RabbitMQ loses a target if one of two bindings to it is removed.
        Add(Spare, $"{beginning}={exchange} routing-key=\"{(Has(Feature.Deletes) ? "2" : Word("1 1 2 +3 05 100"))}\"");
        _bindings.Add(_steps[^1]);
    }

    private void MakeHashMistake()
    {
        string declare = $"exchange.declare exchange={NewQueue} type={AnyHashType()}";
        if (Chance(40))
        {
            Add(Spare, $"{declare} arguments={{" + Pick(
                "hash-header=h hash-property=timestamp", $"hash-property={Word("type \"\" MESSAGE_ID timestamp")}",
                $"hash-header={Word("\"\" h h 1")}") + "}");
            return;
        }

        string source = NewQueue;
        Add(Spare, declare);
        Add(Spare, $"queue.{Word("bind bind bind unbind")} queue={Pick(AnyQueue(), AnyQueue(), "missing")} exchange={source} "
            + $"routing-key=\"{Word("0 -1 a 1.0 1e2 0x1 +  # 007 1000 10001")}\"");
    }
}
