namespace RaftMQ.Monitoring.Status;

/// <summary>A problem of a client. The role monitor sees it, and so does the client's own user.</summary>
internal sealed record ClientProblem(OverviewProblem Problem, string? User, uint? VirtualHost)
{
    public bool IsVisibleTo(Caller caller) =>
        caller.Role >= UserRole.Monitor || (User == caller.Login.User && VirtualHost is { } host && caller.MayUse(host));
}

/// <summary>Finds the clients that fail in a loop, or leak connections (src/RaftMQ.Monitoring/README.md#diagnosis).</summary>
internal static class ClientProblems
{
    private const int MinErrors = 5;

    /// <summary>Errors within a shorter time are one event, such as a network failure that hits many clients.</summary>
    private const int MinLoopMs = 30_000;

    /// <summary>A worker that misses its heartbeats needs more than two minutes for each error.</summary>
    private const int MaxIntervalMs = 5 * RuleTable.MinuteMs;

    public static IEnumerable<ClientProblem> Of(ClusterSurvey cluster, long nowMs)
    {
        IEnumerable<FoundError> errors = cluster.Facts.Values.SelectMany(node => node.Errors ?? []);
        IEnumerable<ClientProblem> failing =
            from found in ClusterErrors.Merge(errors)
            where found.Report.Kind != ClientErrorReport.PublishLost && IsLoop(found.Report, nowMs)
            orderby found.Report.Count descending
            select new ClientProblem(ProblemOf(found.Report), found.Report.User, found.VirtualHost);
        IEnumerable<ClientProblem> leaking =
            from node in cluster.Facts
            from service in node.Value.GrowingServices ?? []
            select new ClientProblem(ProblemOf(service, node.Key), service.User, service.VirtualHost);
        return failing.Concat(leaking);
    }

    /// <summary>
    /// Whether an error says something about the client's program. A node that sends its clients away has problems of its own.
    /// And healthy devices lose their network all day.
    /// </summary>
    public static bool IsOfProgram(ClientErrorReport error) => error switch
    {
        { Routine: true } or { Protocol: "amqp", Code: 320 } or { Condition: "amqp:connection:forced" } => false,

        // Server unavailable, busy or shutting down; keep-alive timeout; session taken over; use another server.
        { Protocol: "mqtt", Kind: ClientErrorReport.ConnectionClosed, Code: null or 0x88 or 0x89 or 0x8B or 0x8D or 0x8E or 0x9C }
            => false,
        _ => true,
    };

    private static bool IsLoop(ClientErrorReport error, long nowMs)
    {
        long loopMs = error.LastMs - error.FirstMs;
        if (error.Count < MinErrors || loopMs < MinLoopMs)
        {
            return false;
        }

        long intervalMs = loopMs / (error.Count - 1);
        return intervalMs < MaxIntervalMs && nowMs - error.LastMs < Math.Max(RuleTable.MinuteMs, 2 * intervalMs);
    }

    private static OverviewProblem ProblemOf(ClientErrorReport error)
    {
        string who = error.User is null ? $"a client at {error.Address}" : EventText.Who(error);
        string text = $"{who} has failed {Plural.Of(error.Count, "time")} with {error.FormatReason()}";
        return new(
            OverviewProblem.Warning, "failing-client", text, "correct the client; to see all errors: raftmq connection errors",
            Vhost: error.Vhost)
        {
            Title = "A client fails in a loop",
            SinceMs = error.FirstMs,
        };
    }

    private static OverviewProblem ProblemOf(GrowingService service, uint node)
    {
        string what = service.CountsChannels ? "channel" : "connection";
        return new(
            OverviewProblem.Warning, "connection-leak",
            $"the {what}s of {service.Who} to node {node} only grow, from {service.FirstCount:N0} to {service.Count:N0}",
            $"let the program keep one {what}, or close those that it opens; to see them: raftmq connection list", node)
        {
            Title = service.CountsChannels ? "Channels leak" : "Connections leak",
            SinceMs = service.SinceMs,
        };
    }
}
