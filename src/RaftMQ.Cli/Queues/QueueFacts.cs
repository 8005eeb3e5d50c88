using System.Text.Json;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Queues;

/// <summary>Everything that can keep the messages of a queue from being received.</summary>
/// <param name="Queue">Its name.</param>
internal sealed record QueueFacts(string Queue)
{
    private const int MaxPeeked = 100;

    /// <summary>
    /// The option <c>--vhost</c> for commands; empty in the default virtual host.
    /// </summary>
    public string HostOption { get; init; } = "";

    /// <summary>The queue in a command.</summary>
    public string Argument => Queue + HostOption;

    /// <summary>The queue, as the API describes it; null if there is none.</summary>
    public JsonElement? Info { get; init; }

    /// <summary>
    /// When the first held message returns if nobody settles it; null if that is not limited.
    /// </summary>
    public DateTimeOffset? FirstReturn { get; init; }

    /// <summary>When the first delayed message is ready.</summary>
    public DateTimeOffset? FirstReady { get; init; }

    /// <summary>The policy that applies, if there is one.</summary>
    public JsonElement? Policy { get; init; }

    /// <summary>The queue for dead letters, if the settings name one that exists.</summary>
    public JsonElement? DeadLetterQueue { get; init; }

    /// <summary>Whether the exchange for dead letters exists, if the settings name one.</summary>
    public bool HasDeadLetterExchange { get; init; }

    /// <summary>The bindings of a queue that has never had a message; otherwise none.</summary>
    public IReadOnlyList<JsonElement> Bindings { get; init; } = [];

    /// <summary>Asks the cluster.</summary>
    public static async Task<QueueFacts> ReadAsync(ApiCall call, string queue)
    {
        var facts = new QueueFacts(queue)
        {
            HostOption = call.Api.VirtualHost is { } host ? $" --vhost {host}" : "",
            Info = Found(await call.Api.GetQueueAsync(queue, call.Cancellation)),
        };
        if (facts.Info is not { } info)
        {
            return facts;
        }

        (string? deadLetters, string? exchange) = DeadLetterTargetOf(info);
        return facts with
        {
            Bindings = new QueueCounts(info).Published > 0 ? [] : await BindingsAsync(call, queue),
            FirstReturn = await FirstUntilAsync(call, queue, info, "held"),
            FirstReady = await FirstUntilAsync(call, queue, info, "delayed"),
            Policy = TextOf(info, "policy") is { } policy
                ? Found(await call.Api.GetPolicyAsync(policy, call.Cancellation)) : null,
            DeadLetterQueue = deadLetters is null ? null : Found(await call.Api.GetQueueAsync(deadLetters, call.Cancellation)),
            HasDeadLetterExchange = exchange is not null
                && Found(await call.Api.GetExchangeAsync(exchange, call.Cancellation)) is not null,
        };
    }

    /// <summary>Where dead letters go, by the settings: to a queue, or to an exchange.</summary>
    public static (string? Queue, string? Exchange) DeadLetterTargetOf(JsonElement info)
    {
        JsonElement settings = info.GetProperty("settings");
        return TextOf(settings, "deadLetterQueue") is { } queue ? (queue, null) : (null, TextOf(settings, "deadLetterExchange"));
    }

    /// <summary>A text in an answer; null if it is not set.</summary>
    public static string? TextOf(JsonElement answer, string field) =>
        answer.TryGetProperty(field, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private static JsonElement? Found(ApiReply reply) => reply.IsMissing ? null : reply.Required();

    private static async Task<JsonElement[]> BindingsAsync(ApiCall call, string queue) =>
        [.. (await call.Api.ListQueueBindingsAsync(queue, call.Cancellation)).Required()
            .GetProperty("bindings").EnumerateArray()];

    /// <summary>When the first message of a state changes it. Only the first 100 count.</summary>
    private static async Task<DateTimeOffset?> FirstUntilAsync(ApiCall call, string queue, JsonElement info, string state)
    {
        if (info.GetProperty(state).GetInt64() == 0)
        {
            return null;
        }

        PeekResponse first = (await call.Api.PeekAsync(queue, state, MaxPeeked, maxBodyBytes: 0, call.Cancellation)).Value;
        return first.Messages.Min(message => message.UntilMs) is { } until
            ? DateTimeOffset.FromUnixTimeMilliseconds(until) : null;
    }
}
