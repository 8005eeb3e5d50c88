using RaftMQ.Node;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Requests;

/// <summary>
/// Sends the messages of a take to its client. Messages that did not reach the client return to
/// their places, as if they had never been taken.
/// </summary>
/// <param name="queues">The node that the client is connected to.</param>
internal sealed class Deliveries(IQueueService queues)
{
    /// <summary>How long a node has to settle messages that need no receipt.</summary>
    private const int UnsettledMs = 60_000;

    private const int RetryMs = 100;

    /// <summary>
    /// How long messages that need no receipt are held. After that they are removed, so they are
    /// never delivered twice. 0 means as long as the key is remembered, for a repetition.
    /// </summary>
    public static long LeaseMs(bool hasKey) => hasKey ? 0 : UnsettledMs;

    /// <summary>Sends an answer with messages.</summary>
    /// <param name="taken">The messages.</param>
    /// <param name="hasKey">Whether the request has a key. Then the messages stay for a repetition,
    /// and nothing is settled here.</param>
    /// <param name="accepts">Whether the messages count as accepted when the client has
    /// them.</param>
    /// <param name="write">Writes the answer and sends it.</param>
    /// <param name="clientGone">The client has gone.</param>
    public async Task SendAsync(
        OperationResult taken, bool hasKey, bool accepts, Func<Task> write, CancellationToken clientGone)
    {
        bool isSent = false;
        try
        {
            await write();

            // A write to a closed connection does not fail.
            isSent = !clientGone.IsCancellationRequested;
        }
        finally
        {
            queues.Release(taken);
            if (!isSent && !hasKey)
            {
                await SettleAsync(taken, SettleOutcome.Unseen);
            }
            else if (accepts && !hasKey)
            {
                // The client need not wait for this.
                _ = SettleAsync(taken, SettleOutcome.Accept);
            }
        }
    }

    /// <summary>Returns messages that the client must not get.</summary>
    internal Task ReturnAsync(OperationResult taken)
    {
        queues.Release(taken);
        return SettleAsync(taken, SettleOutcome.Unseen);
    }

    private async Task SettleAsync(OperationResult taken, SettleOutcome outcome)
    {
        if (taken.Messages.Count == 0)
        {
            return;
        }

        QueueRequest request = QueueRequest.Of(taken.ToSettle(outcome));
        long until = Environment.TickCount64 + UnsettledMs;
        while (true)
        {
            RequestOutcome end = (await queues.SubmitAsync(request, CancellationToken.None)).Outcome;
            if (end is RequestOutcome.Replied or RequestOutcome.Stopping || Environment.TickCount64 >= until)
            {
                return;
            }

            await Task.Delay(RetryMs);
        }
    }
}
