using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Requests;

/// <summary>Takes messages, and waits for them if there are none.</summary>
/// <param name="deliveries">Returns messages whose client has lost its right to them.</param>
internal sealed class LongPoll(Deliveries deliveries)
{
    /// <summary>Carries out a take.</summary>
    /// <param name="caller">The client.</param>
    /// <param name="queue">The queue of the take.</param>
    /// <param name="take">The take, with the time that it waits for a message.</param>
    /// <param name="draining">The node is about to stop. Then nobody waits, so that clients go on
    /// to another node.</param>
    /// <param name="clientGone">The client has gone.</param>
    /// <exception cref="ProblemException">The client may not read the queue, or no
    /// longer.</exception>
    public async ValueTask<OperationResult> TakeAsync(
        Caller caller, QueueName queue, QueueRequest take, CancellationToken draining, CancellationToken clientGone)
    {
        if (take.WaitMs == 0 || draining.IsCancellationRequested)
        {
            return await caller.SubmitAsync(take with { WaitMs = 0 }, clientGone);
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(clientGone, draining);
        await using Timer? watch = RightsWatch.Start(caller, () =>
        {
            if (!caller.MayRead(queue))
            {
                end.Cancel();
            }
        });
        OperationResult result = await caller.SubmitAsync(take, end.Token);
        if (result.Outcome == RequestOutcome.OutcomeUnknown)
        {
            // A refusal would say that nothing was taken.
            return result;
        }

        try
        {
            // A message may come before the watch has seen that the right has ended.
            await caller.RequireReadAsync(queue, CancellationToken.None);
        }
        catch (ProblemException)
        {
            await deliveries.ReturnAsync(result);
            throw;
        }

        return result.Outcome == RequestOutcome.Cancelled && !clientGone.IsCancellationRequested
            ? new OperationResult(RequestOutcome.Stopping, result.Leader) : result;
    }
}
