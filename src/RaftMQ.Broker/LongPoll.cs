using RaftMQ.Broker.Security;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker;

/// <summary>Takes messages, and waits for them if there are none.</summary>
public static class LongPoll
{
    /// <summary>Carries out a take.</summary>
    /// <param name="caller">The client.</param>
    /// <param name="take">The take.</param>
    /// <param name="waitMs">How long it waits for a message, in milliseconds.</param>
    /// <param name="draining">The node is about to stop. Then nobody waits, so that clients go on
    /// to another node.</param>
    /// <param name="clientGone">The client has gone.</param>
    public static async ValueTask<OperationResult> TakeAsync(
        Caller caller, QueueRequest take, int waitMs, CancellationToken draining, CancellationToken clientGone)
    {
        if (waitMs == 0 || draining.IsCancellationRequested)
        {
            return await caller.SubmitAsync(take, clientGone);
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(clientGone, draining);
        OperationResult result = await caller.SubmitAsync(take with { WaitMs = waitMs }, end.Token);
        return result.Outcome == RequestOutcome.Cancelled && !clientGone.IsCancellationRequested
            ? new OperationResult(RequestOutcome.Stopping, result.Leader) : result;
    }
}
