namespace RaftMQ.Broker.Problems;

/// <summary>The metrics of refused requests and logins. No label comes from a client, so the cardinality is bounded.</summary>
public static class RefusalCounters
{
    private const string ErrorType = "error.type";

    private static readonly Counter<long> Refusals = Signals.Meter.CreateCounter<long>(
        "raftmq.refusals", "{refusal}", "HTTP requests and AMQP publishes that were refused, by their code");

    private static readonly Counter<long> AmqpErrors = Signals.Meter.CreateCounter<long>(
        "raftmq.amqp.errors", "{error}", "AMQP channels and connections that the node has closed, by their reply code");

    private static readonly Counter<long> Logins = Signals.Meter.CreateCounter<long>(
        "raftmq.logins.failed", "{login}", "Logins that were refused");

    /// <summary>Initializes the counters to 0, so that a monitoring system sees their first increase.</summary>
    public static void Begin()
    {
        Logins.Add(0);
        Refusals.Add(0, new(Signals.Protocol, "http"), new(ErrorType, Reason.Internal.Token));
        AmqpErrors.Add(0, new KeyValuePair<string, object?>(ErrorType, "541"));
    }

    public static void RecordHttp(Reason reason) => Refusals.Add(1, new(Signals.Protocol, "http"), new(ErrorType, reason.Token));

    public static void RecordAmqpPublish(Reason reason) =>
        Refusals.Add(1, new(Signals.Protocol, "amqp"), new(ErrorType, reason.Token));

    public static void RecordAmqpError(int replyCode) =>
        AmqpErrors.Add(1, new KeyValuePair<string, object?>(ErrorType, $"{replyCode}"));

    internal static void RecordFailedLogin() => Logins.Add(1);
}
