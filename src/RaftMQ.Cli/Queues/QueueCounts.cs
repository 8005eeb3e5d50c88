using System.Text.Json;

namespace RaftMQ.Cli.Queues;

/// <summary>The counts of a queue, and its limits.</summary>
/// <param name="info">The queue, as the API describes it.</param>
internal sealed class QueueCounts(JsonElement info)
{
    private readonly JsonElement _settings = info.GetProperty("settings");

    public long Ready => Number(info, "ready");

    public long Held => Number(info, "held");

    public long Delayed => Number(info, "delayed");

    public long Parked => Number(info, "parked");

    public long All => Ready + Held + Delayed + Parked;

    public long Consumers => Number(info, "consumers");

    public long Published => Number(info, "published");

    public long Accepted => Number(info, "accepted");

    public long Expired => Number(info, "expired");

    public long Dropped => Number(info, "dropped");

    public bool HasSingleActiveConsumer =>
        _settings.TryGetProperty("singleActiveConsumer", out JsonElement value) && value.ValueKind == JsonValueKind.True;

    /// <summary>Whether a full queue refuses messages.</summary>
    public bool Refuses => QueueFacts.TextOf(_settings, "overflow") is null or "reject";

    public bool IsFull => IsFullOfBytes || IsAtLimit(Ready + Delayed, "maxMessages");

    /// <summary>
    /// The bytes include messages that do not count for the limit. So this is certain only without
    /// them.
    /// </summary>
    public bool IsFullOfBytes => Held + Parked == 0 && IsAtLimit(Number(info, "bytes"), "maxBytes");

    private bool IsAtLimit(long used, string limit) =>
        _settings.TryGetProperty(limit, out JsonElement most) && most.ValueKind == JsonValueKind.Number
            && used >= most.GetInt64();

    private static long Number(JsonElement item, string field) =>
        item.TryGetProperty(field, out JsonElement value) && value.ValueKind == JsonValueKind.Number ? value.GetInt64() : 0;
}
