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

        if (!isConfirmed)
        {
            _ = SubmitAsync(requests, CancellationToken.None);
            JsonAnswer.Write(context.Response, StatusCodes.Status202Accepted, "{}"u8);
            return;
        }

        _answer.Write(context, target, await SubmitAsync(requests, context.RequestAborted));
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
