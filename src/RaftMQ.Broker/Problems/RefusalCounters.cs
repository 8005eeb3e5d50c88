namespace RaftMQ.Broker.Problems;

/// <summary>The metrics of refused requests and logins. No label comes from a client, so the cardinality is bounded.</summary>
public static class RefusalCounters
{
    private static readonly Counter<long> Refusals = MetricTable.Refusals.CreateCounter();
    private static readonly Counter<long> AmqpErrors = MetricTable.AmqpErrors.CreateCounter();
    private static readonly Counter<long> Logins = MetricTable.FailedLogins.CreateCounter();

    /// <summary>Initializes the counters to 0, so that a monitoring system sees their first increase.</summary>
    public static void Begin()
    {
        Logins.Add(0);
        Refusals.Add(0, MetricTable.Refusals.Tags("http", Reason.Internal.Token));
        AmqpErrors.Add(0, MetricTable.AmqpErrors.Tags("541"));
    }

    public static void RecordHttp(Reason reason) => Refusals.Add(1, MetricTable.Refusals.Tags("http", reason.Token));

    public static void RecordPublish(string protocol, Reason reason) =>
        Refusals.Add(1, MetricTable.Refusals.Tags(protocol, reason.Token));

    public static void RecordAmqpError(int replyCode) => AmqpErrors.Add(1, MetricTable.AmqpErrors.Tags($"{replyCode}"));

    internal static void RecordFailedLogin() => Logins.Add(1);
}
