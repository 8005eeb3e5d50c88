using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Endpoints;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Fields;

/// <summary>What a request says of received messages.</summary>
internal static class SettleFields
{
    private const int MaxReceipts = 1_000;

    private static readonly string[] _outcomes = ["accept", "extend", "release", "fail", "reject"];

    /// <summary>The names of all fields.</summary>
    public static IReadOnlyList<string> Names { get; } = ["outcome", "receipts", "delayMs", "visibilityTimeoutMs"];

    /// <summary>What became of the messages.</summary>
    /// <exception cref="ProblemException">It is missing or wrong.</exception>
    public static SettleOutcome ReadOutcome(JsonFields fields) =>
        Enum.Parse<SettleOutcome>(fields.Word("outcome", _outcomes) ?? throw fields.Missing("outcome"), ignoreCase: true);

    /// <summary>The messages, with the number of the queue in each receipt.</summary>
    /// <exception cref="ProblemException">A receipt is not one of the queue.</exception>
    public static (uint Queue, Receipt Receipt)[] ReadReceipts(JsonFields fields, QueueName queue)
    {
        IReadOnlyList<byte[]> texts = fields.Texts("receipts", MaxReceipts) ?? throw fields.Missing("receipts");
        return
        [
            .. texts.Select((text, place) => ReceiptText.Read(queue, text)
                ?? throw new ProblemException(new Problem(Reason.BadReceipt, $"receipts[{place}] is not one of \"{queue}\""))),
        ];
    }

    /// <summary>
    /// How long the messages wait, or are held; null if the settings of the queue say it.
    /// </summary>
    /// <exception cref="ProblemException">It does not fit the outcome.</exception>
    public static long? ReadDelay(JsonFields fields, SettleOutcome outcome)
    {
        bool extends = outcome == SettleOutcome.Extend;
        bool returns = outcome is SettleOutcome.Release or SettleOutcome.Fail;
        string? wrong = fields.Has("delayMs") && !returns ? "delayMs is only for release and fail"
            : fields.Has("visibilityTimeoutMs") && !extends ? "visibilityTimeoutMs is only for extend" : null;
        return wrong is not null ? throw new ProblemException(Problem.Of(Reason.BadValue, wrong))
            : extends ? fields.Number("visibilityTimeoutMs", 1, EngineLimits.MaxDelayMs) ?? ReceiveEndpoint.DefaultLeaseMs
            : fields.Number("delayMs", 0, EngineLimits.MaxDelayMs);
    }
}
