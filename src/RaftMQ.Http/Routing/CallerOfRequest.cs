using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Routing;

/// <summary>The client of a request, after its login.</summary>
internal static class CallerOfRequest
{
    /// <summary>Carries out a request to the queues, if the client may do that.</summary>
    /// <exception cref="ProblemException">It may not.</exception>
    public static ValueTask<OperationResult> SubmitAsync(this HttpContext context, QueueRequest request) =>
        context.Caller().SubmitAsync(context.FromConnection(request), context.RequestAborted);

    /// <summary>Marks a request as one of this connection, so that its work slows down no other connection.</summary>
    public static QueueRequest FromConnection(this HttpContext context, in QueueRequest request) => request with
    {
        Client = new RequestClient(
            request.Client.VirtualHost is not 0 and var named ? named : context.Session().VirtualHost.Number, context.Connection.Id),
    };
}
