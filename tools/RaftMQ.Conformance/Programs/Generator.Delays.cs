namespace RaftMQ.Conformance.Programs;

// This part of the generator makes programs with delayed exchanges. It changes an ordinary program, so that delayed messages
// take all its paths: bindings between exchanges, alternate exchanges, and dead letters.
internal sealed partial class Generator
{
    private const string DelayedType = "x-delayed-message";

    /// <inheritdoc cref="Generate"/>
    public static Recording GenerateWithDelays(int seed) =>
        new($"{seed}", WithoutQuorumPriorities(new Generator(seed).BuildWithDelays()), []);

    /// <summary>With the plugin on RabbitMQ 4.2.5, the bindings of a delayed topic exchange match no message.</summary>
    private static string RoutingOf(Method declaration) => declaration.Fields.Text("type").Replace("topic", "fanout");

    private List<Method> BuildWithDelays()
    {
        // The plugin holds a message as soon as it is published, also if its transaction is rolled back.
        _features.Remove(Feature.Transactions);
        _features.Add(Feature.Exchanges);
        _features.Add(Pick(Feature.Chains, Feature.DeadLetters, Feature.DeadLetters, Feature.Exchanges));
        string[] delayed = Word("e0 e0 e1 e0,e1 e0,e1,e2").Split(',');
        return Build().ConvertAll(step => step.Name switch
        {
            "exchange.declare" when delayed.Contains(step.Fields.Text("exchange")) => step.With(step.Fields
                .With("type", DelayedType).With("arguments", step.Arguments.With("x-delayed-type", RoutingOf(step)))),
            "basic.publish" when Chance(75) => step.With(step.Fields.With("headers", step.Headers.With("x-delay", AnyDelay()))),
            _ => step,
        });
    }

    /// <summary>A delay that ends within its step, or after the program, or that means no delay.</summary>
    private object? AnyDelay()
    {
        const int Short = Setting.ShortTimeMs;
        string value = Chance(70) ? Word($"{Short} {Short} {Short}:I {Short}:s \"{Short}\" {Short}.5")
            : Word($"3600000 3600000 0 -{Short} true [{Short}]");
        return Table.Parse($"x-delay={value}")["x-delay"];
    }
}
