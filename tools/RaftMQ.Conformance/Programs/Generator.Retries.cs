namespace RaftMQ.Conformance.Programs;

// This part of the generator makes programs for RabbitMQ 4.3: quorum queues with delayed retries and strict priorities. The
// programs use nothing that 4.3 has removed. Each queue has a type of retry, so that no basic.nack counts as a failure.
internal sealed partial class Generator
{
    /// <inheritdoc cref="Generate"/>
    public static Recording GenerateWithRetries(int seed) => new($"{seed}", new Generator(seed).BuildWithRetries(), []);

    private List<Method> BuildWithRetries()
    {
        _features.IntersectWith(
            [Feature.Confirms, Feature.Consumers, Feature.Prefetch, Feature.Closes, Feature.Policies, Feature.Mistakes]);
        _features.Add(Feature.Priorities);
        for (int index = 0; index < 2; index++)
        {
            Add(Spare, $"queue.declare queue=q{index} durable arguments={{x-queue-type=quorum {RetrySettings("x-")}}}");
            _queues.Add(_steps[^1]);
        }

        Array.ForEach(_channels, Prepare);
        AddRandomSteps(() =>
        [
            (12, Fill),
            (Has(Feature.Consumers) ? 5 : 15, Get),
            (_holders.Count > 0 ? 20 : 0, Settle),
            (Weight(Feature.Consumers, _consumers.Count == 0 ? 12 : 3), Consume),
            (Weight(Feature.Closes, _holders.Count > 0 ? 6 : 0), Close),
            (Weight(Feature.Policies, 4), ChangeRetryPolicy),
            (Weight(Feature.Mistakes, 8), MakeRetryMistake),
        ]);
        _queues.ForEach(queue => Add(Spare, $"basic.consume queue={queue.Queue} consumer-tag=drain-{queue.Queue} no-ack"));
        return _steps;
    }

    /// <summary>A short delay has a short maximum, so that it ends within its step.</summary>
    private string RetrySettings(string prefix)
    {
        (int min, int max) = Pick((5, Setting.ShortTimeMs), (Setting.ShortTimeMs, Setting.ShortTimeMs), (3_600_000, 7_200_000));
        return $"{prefix}delayed-retry-type={Word("all failed returned")} {prefix}delayed-retry-min={min} "
            + Maybe(Has(Feature.Policies) ? 100 : 60, $"{prefix}delayed-retry-max={max}");
    }

    private void ChangeRetryPolicy() => Add(
        0, $"{Word("policy policy operator-policy")}.put name=p pattern={Word("^q ^q0$")} definition={{{RetrySettings("")}}}");

    private void MakeRetryMistake()
    {
        string[] keys = Pick<string[]>(
            ["type=sometimes", "min=1000"], ["type=all"], ["type=disabled"], ["type=1", "min=1000"], ["type=all", "min=0"],
            ["type=all", "min=soon"], ["type=all", "min=2000", "max=1000"], ["type=all", "min=1000", "max=-1"]);
        string Written(string prefix) => string.Join(' ', keys.Select(key => $"{prefix}delayed-retry-{key}"));
        if (Chance(50))
        {
            Add(0, $"{Word("policy operator-policy")}.put name=odd pattern=^none$ definition={{{Written("")}}}");
        }
        else
        {
            string type = Word("quorum quorum classic");
            Add(Spare, $"queue.declare queue={NewQueue} durable arguments={{x-queue-type={type} {Written("x-")}}}");
        }
    }
}
