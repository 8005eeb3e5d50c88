using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Node;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Publishes one message, or a list.</summary>
/// <param name="service">The node.</param>
internal sealed class PublishEndpoint(HttpService service)
{
    /// <summary>
    /// A list waits while its user has so many messages of lists in progress. Otherwise a few connections would fill the queues
    /// of the node's threads, in which the requests of all users wait.
    /// </summary>
    private const int MaxListedOfUser = 4_000;

    private readonly Turns _listed = new(int.MaxValue, MaxListedOfUser);
    private readonly PublishReader _reader = new(service);
    private readonly PublishAnswer _answer = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/v1/queues/{queue}/messages", context =>
            PublishAsync(context, new(
                VirtualHost.NumberOf(context), ExactPaths.ExistingNameOf(context, "queue"), isExchange: false)));
        routes.MapPost("/v1/exchanges/{exchange}/messages", context =>
            PublishAsync(context, new(
                VirtualHost.NumberOf(context), ExactPaths.ExistingNameOf(context, "exchange"), isExchange: true)));
    }

    private async Task PublishAsync(HttpContext context, PublishTarget target)
    {
        QueryFields query = PublishReader.ReadQuery(context.Request, target, out bool isConfirmed);
        QueueRequest[] requests = await _reader.ReadMessagesAsync(context.Request, target, query);
        Caller caller = context.Caller();
        for (int i = 0; i < requests.Length; i++)
        {
            // All are checked first, so that a refusal publishes none.
            await caller.RequireAsync(requests[i], context.RequestAborted);

            // Unconfirmed publishes count as one client, so that they keep their order over several connections.
            requests[i] = caller.AsSender(isConfirmed ? context.FromConnection(requests[i]) : requests[i]);
        }

        // Without a leader a list fails soon, and must not wait for the failures of other lists.
        string? user = requests.Length > 1 && service.Queues.Status.Leader is not null ? caller.Login.User : null;
        if (user is not null)
        {
            await _listed.EnterAsync(user, requests.Length, context.RequestAborted);
        }

        if (!isConfirmed)
        {
            _ = SubmitAndLeaveAsync(CancellationToken.None);
            JsonAnswer.Write(context.Response, StatusCodes.Status202Accepted, "{}"u8);
            return;
        }

        _answer.Write(context, target, await SubmitAndLeaveAsync(context.RequestAborted));

        async Task<OperationResult[]> SubmitAndLeaveAsync(CancellationToken clientGone)
        {
            try
            {
                return await SubmitAsync(requests, clientGone);
            }
            finally
            {
                if (user is not null)
                {
                    _listed.Leave(user, requests.Length);
                }
            }
        }
    }

    /// <summary>
    /// Submits messages in order. While the node reads its disk, requests that wait together may
    /// change their order, so the others follow after the first.
    /// </summary>
    private async Task<OperationResult[]> SubmitAsync(QueueRequest[] requests, CancellationToken clientGone)
    {
        var results = new Task<OperationResult>[requests.Length];
        for (int i = 0; i < requests.Length; i++)
        {
            results[i] = service.Queues.SubmitAsync(requests[i], clientGone).AsTask();
            if (service.Queues.Status.Phase == NodePhase.Recovering)
            {
                await results[i];
            }
        }

        return await Task.WhenAll(results);
    }
}
