using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Node;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Answers;

/// <summary>Answers the requests to queues that were not carried out.</summary>
/// <param name="queues">The node, whose state explains some problems.</param>
internal sealed class ResultWriter(IQueueService queues)
{
    /// <summary>Writes the problem, if there is one.</summary>
    /// <param name="context">The request.</param>
    /// <param name="result">Its result.</param>
    /// <param name="queue">The queue that it names, for the text.</param>
    /// <returns>Whether it was carried out. Then the caller writes the answer.</returns>
    public bool TryAccept(HttpContext context, in OperationResult result, string queue) =>
        TryAccept(context, result, ProblemOf(result, queue));

    /// <summary>As the other overload, for a request that names an exchange.</summary>
    public bool TryAcceptOfExchange(HttpContext context, in OperationResult result, string exchange) =>
        TryAccept(context, result, ProblemOfExchange(result, exchange));

    /// <summary>As the other overload, if the problem is known.</summary>
    public bool TryAccept(HttpContext context, in OperationResult result, Problem? problem)
    {
        if (result.Outcome == RequestOutcome.Cancelled)
        {
            context.Abort();
            return false;
        }

        if (problem is null)
        {
            return true;
        }

        if (result is { Outcome: RequestOutcome.NotLeader, Leader: { } leader }
            && queues.Status.Membership?.Find(leader) is { } member)
        {
            context.Response.Headers[HeaderNames.Leader] = member.ClientAddress;
        }

        ProblemAnswer.Write(context, problem);
        return false;
    }

    /// <summary>As the other overload, for a read.</summary>
    public bool TryAccept<TValue>(HttpContext context, in ReadResult<TValue> result) =>
        TryAccept(context, new OperationResult(result.Outcome, result.Leader) { Limit = result.Limit }, string.Empty);

    /// <summary>Why a request was not carried out, or null.</summary>
    public Problem? ProblemOf(in OperationResult result, string queue) => Outcomes.ProblemOf(result, queue, queues.Status);

    /// <summary>As the other method, for a request that names an exchange.</summary>
    public Problem? ProblemOfExchange(in OperationResult result, string exchange) =>
        Outcomes.ProblemOfExchange(result, exchange, queues.Status);
}
