using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Course;
using RaftMQ.Http.Reports;
using RaftMQ.Http.Routing;
using RaftMQ.Node;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// What the node knows about itself (<c>docs/reference/node.md</c>). It answers immediately.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class NodeEndpoints(HttpService service)
{
    /// <summary>Some load balancers check the health with <c>OPTIONS</c>.</summary>
    private static readonly string[] _healthMethods = [HttpMethods.Get, HttpMethods.Head, HttpMethods.Options];

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.Map("/", AnswerRoot).Requires(Requirement.Anyone);
        routes.MapMethods("/healthz/live", _healthMethods, context => AnswerHealth(context, null)).Requires(Requirement.Anyone);
        routes.MapMethods("/healthz/ready", _healthMethods, context => AnswerHealth(context, Health.ReasonNotReady(
            service.Queues.Status, service.Options.Replica.Forward, service.Connections.IsDraining, Environment.TickCount64)))
            .Requires(Requirement.Anyone);
        routes.MapRead("/v1/node", context => JsonAnswer.Write(context, Report(), NodeReportJson.Default.NodeReport))
            .Requires(Requirement.Monitor with { NeedsNoLeader = true });
    }

    /// <summary>Load balancers ask <c>OPTIONS /</c> or <c>OPTIONS *</c> by default.</summary>
    private static Task AnswerRoot(HttpContext context)
    {
        if (!HttpMethods.IsOptions(context.Request.Method))
        {
            throw new ProblemException(ErrorMiddleware.NotFound(context));
        }

        context.Response.Headers.Allow = "DELETE, GET, HEAD, OPTIONS, PATCH, POST, PUT";
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    private static Task AnswerHealth(HttpContext context, Problem? problem)
    {
        if (HttpMethods.IsOptions(context.Request.Method))
        {
            context.Response.Headers.Allow = string.Join(", ", _healthMethods);
        }

        if (problem is null)
        {
            CourseAnswer.Done(context.Response, StatusCodes.Status200OK);
        }
        else
        {
            ProblemAnswer.Write(context, problem);
        }

        return Task.CompletedTask;
    }

    private NodeReport Report()
    {
        NodeStatus status = service.Queues.Status;
        LimitReport[] limits = LimitReport.All(
            service.Limits, status, service.Options, service.Queues.RequestsUnderWay, service.Connections,
            service.Bodies.LargeBytes);
        return NodeReport.Of(service.Options.Node, status, service.Version, limits) with
        {
            CertificateDaysLeft = service.CertificateDaysLeft() is { } days ? (int)Math.Floor(days) : null,
        };
    }
}
