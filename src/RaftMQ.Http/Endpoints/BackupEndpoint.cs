using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Node;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// Sends everything that the node holds, for <c>raftmq restore</c>. An answer that is incomplete is
/// cut off, never ended.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class BackupEndpoint(HttpService service)
{
    public void Map(IEndpointRouteBuilder routes) => routes.MapGet("/v1/backup", SendAsync)
                                                         .Requires(Requirement.Admin with { IsAudited = true });

    private async Task SendAsync(HttpContext context)
    {
        try
        {
            context.Response.ContentType = "application/octet-stream";
            await foreach (ReadOnlyMemory<byte> piece in service.Queues.BackupAsync(context.RequestAborted))
            {
                await context.Response.Body.WriteAsync(piece, context.RequestAborted);
            }
        }
        catch (BackupEndedException) when (context.Response.HasStarted)
        {
            // The client must not mistake the incomplete data for a backup.
            context.Abort();
        }
        catch (BackupEndedException ended)
        {
            LimitReached limit = ended.Outcome == RequestOutcome.Overloaded ? new LimitReached(NodeLimit.Backups, 1) : default;
            var result = new OperationResult(ended.Outcome, null) { Limit = limit };
            ProblemAnswer.Write(
                context, Outcomes.ProblemOf(result, string.Empty, service.Queues.Status) ?? new Problem(Reason.Internal));
        }
    }
}
