using Microsoft.AspNetCore.Http.Features;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Routing;

/// <summary>Writes requests to audited routes into the audit log.</summary>
/// <param name="service">The node.</param>
internal sealed class RouteAudit(HttpService service)
{
    /// <summary>Carries out a request, and records its outcome.</summary>
    public async Task RunAsync(HttpContext context, Caller caller, RequestDelegate next)
    {
        string outcome = "unknown";
        try
        {
            await next(context);
            outcome = context.RequestAborted.IsCancellationRequested ? outcome
                : context.Response.StatusCode < StatusCodes.Status300MultipleChoices ? "done"
                : context.Response.Headers[HeaderNames.Reason].FirstOrDefault() ?? Reason.NotLeader.Token;
        }
        catch (ProblemException refused)
        {
            outcome = refused.Problem.Reason.Token;
            throw;
        }
        finally
        {
            // Without the query, where a client might put a secret.
            string target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0];
            service.Access.Audit.Record(caller, context.Request.Method, target, outcome);
        }
    }
}
