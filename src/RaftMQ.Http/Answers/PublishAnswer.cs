using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Fields;
using RaftMQ.Node;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Answers;

/// <summary>Answers a request to publish. Each message of a list has its own result.</summary>
/// <param name="queues">The node, whose state explains some problems.</param>
internal sealed class PublishAnswer(IQueueService queues)
{
    private readonly ResultWriter _results = new(queues);

    public void Write(HttpContext context, PublishTarget target, OperationResult[] results)
    {
        Problem?[] problems = [.. results.Select(result => target.IsExchange
            ? _results.ProblemOfExchange(result, target.Name)
            : _results.ProblemOf(result, target.Name))];
        if (results.Length == 1 && !_results.TryAccept(context, results[0], problems[0]))
        {
            return;
        }

        ProblemAnswer.WriteParts(context, SummaryOf(problems), results.Max(result => result.Index), writer =>
        {
            writer.WriteStartArray("messages");
            for (int i = 0; i < results.Length; i++)
            {
                writer.WriteStartObject();
                if (problems[i] is { } problem)
                {
                    writer.WriteStartObject("error");
                    ProblemAnswer.WriteFields(writer, ProblemAnswer.InHostOf(context, problem));
                    writer.WriteEndObject();
                }
                else
                {
                    RequestResult reply = results[i].Reply;
                    writer.WriteString("id", $"{reply.Message.Entry}-{reply.Message.Offset}");
                    writer.WriteBoolean("duplicate", reply.IsDuplicate);
                    if (target.IsExchange)
                    {
                        writer.WriteNumber("queues", reply.Count);
                    }
                }

                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });
    }

    /// <summary>
    /// What a list of results means as a whole: null if all messages were published. "Not done" is
    /// only said if that is certain for all of them.
    /// </summary>
    private static Problem? SummaryOf(Problem?[] problems)
    {
        Problem[] refused = [.. problems.OfType<Problem>()];
        return refused.Length == 0 ? null
            : refused.FirstOrDefault(problem => problem.Reason == Reason.OutcomeUnknown)
                ?? (refused.Length == problems.Length ? refused[0]
                : new Problem(Reason.PartlyDone, $"{refused.Length} of {problems.Length} messages were refused"));
    }
}
