namespace RaftMQ.Conformance.Comparison;

/// <summary>A difference that RaftMQ keeps on purpose. It is a row of the table in docs/reference/amqp.md.</summary>
/// <param name="Explains">Whether this is the cause of a difference.</param>
/// <param name="EndsProgram">Whether the states of the brokers differ afterwards, so that later steps cannot be compared.</param>
internal sealed record AllowedDifference(
    string Name, string RabbitMq, string RaftMq, Func<Difference, History, bool> Explains, bool EndsProgram = true)
{
    public static IReadOnlyList<AllowedDifference> All { get; } = [];

    public static AllowedDifference? Explaining(Difference difference)
    {
        var history = new History(difference.Recording);
        return All.FirstOrDefault(row => row.Explains(difference, history));
    }
}
