namespace RaftMQ.Cli.Queues;

/// <summary>
/// <c>raftmq queue explain</c>: says in words why messages of a queue are not received.
/// </summary>
internal static class ExplainCommand
{
    private const int MaxPeeked = 100;
    private const int MaxGroups = 5;

    public static Command Build()
    {
        Argument<string> queue = ApiCommand.Queue();
        var command = new CommandWithExample(
            "explain", "Say why messages of a queue are not received.", "raftmq queue explain jobs") { queue };
        return command.Runs(async call =>
        {
            string name = call.Get(queue);
            string[] findings = [.. QueueProblems.Explain(await ReadFactsAsync(call, name))];
            var json = new JsonObject
            {
                ["queue"] = name,
                ["findings"] = new JsonArray([.. findings.Select(finding => JsonValue.Create(finding))]),
            };

            // Clients choose the names of groups and readers.
            call.Print(json, string.Join('\n', findings.Select(Table.Printable)));
        });
    }

    private static async Task<QueueFacts> ReadFactsAsync(ApiCall call, string queue)
    {
        var facts = new QueueFacts(queue)
        {
            HostOption = call.Api.VirtualHost is { } host ? $" --vhost {host}" : "",
            Info = Found(await call.Api.DiagnoseQueueAsync(queue, call.Cancellation)),
        };
        if (facts.Info is not { } info)
        {
            return facts;
        }

        (string? deadLetters, string? exchange) = QueueProblems.DeadLetterTargetOf(info);
        return facts with
        {
            Bindings = info.Published > 0 ? []
                : [.. (await call.Api.ListQueueBindingsAsync(queue, call.Cancellation)).Value.Bindings],
            FirstReturn = info.Held == 0 ? null : await FirstDeadlineAsync(call, queue, "held"),
            FirstReady = info.Delayed == 0 ? null : await FirstDeadlineAsync(call, queue, "delayed"),
            Blocking = info.Blocked == 0 ? [] : await PeekAsync(call, queue, "blocking", MaxGroups),
            DeadLetterQueue = deadLetters is null ? null : Found(await call.Api.GetQueueAsync(deadLetters, call.Cancellation)),
            HasDeadLetterExchange = exchange is not null
                && Found(await call.Api.GetExchangeAsync(exchange, call.Cancellation)) is not null,
        };
    }

    /// <summary>A monitor may not look at messages, and still gets the other findings.</summary>
    private static async Task<IReadOnlyList<PeekedMessageResponse>> PeekAsync(ApiCall call, string queue, string state, int max)
    {
        ApiReply<PeekResponse> reply =
            await call.Api.PeekAsync(queue, state, max, maxBodyBytes: 0, search: null, after: null, call.Cancellation);
        return reply.Is(Reason.NotPermitted) || reply.ExitCode == ExitCode.AccessRefused ? [] : reply.Value.Messages;
    }

    private static T? Found<T>(ApiReply<T> reply)
        where T : class => reply.IsMissing ? null : reply.Value;

    /// <summary>
    /// Returns the earliest time at which a message leaves the given state, as text; null if there is no such time. Only the
    /// first 100 messages in the state are examined.
    /// </summary>
    private static async Task<string?> FirstDeadlineAsync(ApiCall call, string queue, string state)
    {
        IReadOnlyList<PeekedMessageResponse> first = await PeekAsync(call, queue, state, MaxPeeked);
        return first.Min(message => message.UntilMs) is { } until
            ? TimeText.Of(DateTimeOffset.FromUnixTimeMilliseconds(until)) : null;
    }
}
