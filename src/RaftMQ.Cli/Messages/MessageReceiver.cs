using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Messages;

/// <summary>
/// Receives messages and writes them. A message is accepted only after it was written. So a message
/// may be written twice after a failure, but none is lost.
/// </summary>
/// <param name="api">The node.</param>
/// <param name="path">The path of the queue.</param>
/// <param name="write">Writes a message.</param>
internal sealed class MessageReceiver(ApiClient api, string path, Action<JsonElement> write)
{
    /// <summary>The most messages of one request.</summary>
    private const int MaxAtATime = 100;

    /// <summary>
    /// A request cannot be stopped without the risk that its answer is lost. So each waits for a
    /// short time only.
    /// </summary>
    private const int WaitMs = 1_000;

    private readonly List<string> _kept = [];

    /// <summary>Whether messages return to the queue at the end.</summary>
    public bool Keeps { get; init; }

    /// <summary>Whether it waits for more messages when the queue is empty.</summary>
    public bool Waits { get; init; }

    /// <summary>How many messages were written, and accepted too late.</summary>
    public int Late { get; private set; }

    /// <summary>Receives messages.</summary>
    /// <param name="max">The maximum number.</param>
    /// <param name="stop">Ends it. Messages that were not written return to the queue.</param>
    /// <exception cref="IOException">A message could not be written.</exception>
    public async Task ReceiveAsync(long max, CancellationToken stop)
    {
        try
        {
            for (long left = max; left > 0 && !stop.IsCancellationRequested;)
            {
                JsonElement[] messages = await TakeAsync(Math.Min(left, MaxAtATime));
                if (messages.Length == 0 && !Waits)
                {
                    return;
                }

                await WriteAsync(messages, stop);
                left -= messages.Length;
            }
        }
        finally
        {
            await SettleAsync("release", _kept);
        }
    }

    private async Task<JsonElement[]> TakeAsync(long max)
    {
        var request = new JsonObject { ["maxMessages"] = max, ["waitMs"] = Waits ? WaitMs : 0 };
        JsonElement answer = await api.SendAsync(HttpMethod.Post, $"{path}/receive", request, CancellationToken.None);
        return [.. answer.GetProperty("messages").EnumerateArray()];
    }

    private async Task WriteAsync(JsonElement[] messages, CancellationToken stop)
    {
        string[] receipts = [.. messages.Select(message => message.GetProperty("receipt").GetString()!)];
        int written = 0;
        try
        {
            for (; written < messages.Length && !stop.IsCancellationRequested; written++)
            {
                write(messages[written]);
            }
        }
        finally
        {
            if (Keeps)
            {
                _kept.AddRange(receipts[..written]);
            }
            else
            {
                await SettleAsync("accept", receipts[..written]);
            }

            await SettleAsync("release", receipts[written..]);
        }
    }

    private async Task SettleAsync(string outcome, IReadOnlyCollection<string> receipts)
    {
        foreach (string[] part in receipts.Chunk(1_000))
        {
            var request = new JsonObject
            {
                ["outcome"] = outcome,
                ["receipts"] = new JsonArray([.. part.Select(receipt => JsonValue.Create(receipt))]),
            };
            ApiReply reply = await api.AskAsync(
                new ApiRequest(HttpMethod.Post, $"{path}/settle") { Body = ApiJson.Utf8(request) }, CancellationToken.None);
            if (reply.Code != Reason.StaleReceipt.Token)
            {
                reply.Required();
            }

            Late += outcome == "accept" ? reply.Items("results").Count(result => result.ValueEquals("stale")) : 0;
        }
    }
}
