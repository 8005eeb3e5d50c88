namespace RaftMQ.Cli.Messages;

/// <summary>
/// Receives messages and writes them. A message is accepted only after it was written. So a message may be written twice after a
/// failure, but none is lost.
/// </summary>
internal sealed class MessageReceiver(CommandClient api, string queue, MessageOutput output)
{
    private const int MaxAtATime = 100;

    /// <summary>
    /// The duration of one long poll. The poll is short because a stopping receiver waits for the poll to end. Cancelling the
    /// request could lose a response with messages.
    /// </summary>
    private const int WaitMs = 1_000;

    private readonly List<string> _kept = [];

    /// <summary>The acknowledgement of the last batch. It shares its wait for the disk with the next request.</summary>
    private Task _acking = Task.CompletedTask;

    /// <summary>Whether the messages are returned to the queue at the end, instead of being accepted (<c>--keep</c>).</summary>
    public bool Keeps { get; init; }

    /// <summary>Whether the receiver waits for more messages when the queue is empty.</summary>
    public bool Waits { get; init; }

    /// <summary>
    /// The number of messages that were written, but whose receipt was no longer valid when they were accepted.
    /// </summary>
    public int Late { get; private set; }

    /// <param name="stop">Stops the receiver. Messages that were not written return to the queue.</param>
    /// <exception cref="IOException">A message could not be written.</exception>
    public async Task ReceiveAsync(long max, CancellationToken stop)
    {
        try
        {
            for (long left = max; left > 0 && !stop.IsCancellationRequested;)
            {
                var request = new ReceiveMessagesRequest((int)Math.Min(left, MaxAtATime), WaitMs: Waits ? WaitMs : 0);

                // An acknowledgement may unblock the next message of a group.
                bool mayUnblock = !_acking.IsCompleted;
                ApiReply<ReceiveResponse> reply = await api.ReceiveAsync(queue, request, CancellationToken.None);
                int count = reply.Value.Messages.Count;
                if (count == 0 && !Waits && !mayUnblock)
                {
                    return;
                }

                await WriteAsync(reply, stop);
                left -= count;
            }
        }
        finally
        {
            await _acking;
            await SettleAsync("release", _kept);
        }
    }

    private async Task WriteAsync(ApiReply<ReceiveResponse> reply, CancellationToken stop)
    {
        IReadOnlyList<ReceivedMessageResponse> messages = reply.Value.Messages;
        JsonElement[] json = [.. reply.Items("messages")];
        string[] receipts = [.. messages.Select(message => message.Receipt)];
        int written = 0;
        try
        {
            await _acking;
            for (; written < messages.Count && !stop.IsCancellationRequested; written++)
            {
                output.Write(messages[written], json[written]);
            }
        }
        finally
        {
            if (Keeps)
            {
                _kept.AddRange(receipts[..written]);
            }
            else if (written > 0)
            {
                _acking = SettleAsync("ack", receipts[..written]);
            }

            await SettleAsync("release", receipts[written..]);
        }
    }

    private async Task SettleAsync(string outcome, IReadOnlyCollection<string> receipts)
    {
        foreach (string[] part in receipts.Chunk(1_000))
        {
            ApiReply<SettleResponse> reply = await api.SettleAsync(
                queue, new SettleMessagesRequest { Outcome = outcome, Receipts = part }, CancellationToken.None);
            IReadOnlyList<string> results = reply.Is(Reason.StaleReceipt) ? reply.Error!.Results ?? [] : reply.Value.Results;
            Late += outcome == "ack" ? results.Count(result => result == "stale") : 0;
        }
    }
}
