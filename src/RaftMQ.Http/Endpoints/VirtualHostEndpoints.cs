using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Virtual hosts separate queues and exchanges of the same name.</summary>
/// <param name="service">The node.</param>
internal sealed class VirtualHostEndpoints(HttpService service)
{
    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/vhosts", ListAsync);
        routes.MapPut("/v1/vhosts/{vhost}", PutAsync);
        routes.MapDelete("/v1/vhosts/{vhost}", DeleteAsync);
    }

    private async Task ListAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        ReadResult<(VirtualHostInfo Host, int Queues)[]> result = await service.Lists.ListAsync(
            context,
            queues => queues.VirtualHosts().Select(host => (host, (int)queues.Used(host.Number, Resource.Queues))).ToArray());
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        Caller caller = context.Caller();
        await JsonAnswer.SendAsync(context, result.Index, writer =>
        {
            writer.WriteStartArray("vhosts");
            foreach ((VirtualHostInfo host, int queues) in result.Value!.Where(each => caller.MaySee(each.Host.Number)))
            {
                writer.WriteStartObject();
                writer.WriteString("vhost", host.Name.ToString());
                writer.WriteNumber("queues", queues);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });
    }

    private async Task PutAsync(HttpContext context)
    {
        string name = NameOf(context);
        QueryFields.Read(context.Request);
        OperationResult result = await context.SubmitAsync(
            QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of(name)), RequestKey.Read(context.Request)));
        if (TryAccept(context, result, name))
        {
            JsonAnswer.WriteDeclared(context.Response, result, writer => writer.WriteString("vhost", name));
        }
    }

    private async Task DeleteAsync(HttpContext context)
    {
        string name = NameOf(context);
        bool ifEmpty = QueryFields.Read(context.Request, "ifEmpty").Flag("ifEmpty");
        OperationResult result = await context.SubmitAsync(
            QueueRequest.Of(new DeleteVirtualHost(Utf8Text.Of(name)) { IfEmpty = ifEmpty }, RequestKey.Read(context.Request)));
        if (TryAccept(context, result, name))
        {
            await new ClusterState(service).WhenRemovedAsync(context, result.Reply.Number);
            JsonAnswer.Write(
                context.Response, StatusCodes.Status200OK, result.Index, json => json.WriteNumber("queues", result.Reply.Count));
        }
    }

    private bool TryAccept(HttpContext context, in OperationResult result, string name)
    {
        Problem? problem = result.Outcome != RequestOutcome.Replied ? null : result.Reply.Refusal switch
        {
            Refusal.NoSuchVirtualHost => Outcomes.NoSuchVirtualHost(name),
            Refusal.NotEmpty => new Problem(Reason.VirtualHostNotEmpty, $"\"{name}\""),
            Refusal.Reserved => Refused($"the virtual host \"{name}\" always exists", "delete its queues instead"),
            _ => null,
        };
        return _results.TryAccept(context, result, problem ?? _results.ProblemOf(result, name));
    }

    private static string NameOf(HttpContext context)
    {
        string name = ExactPaths.TextOf(context, VirtualHost.Parameter);
        return QueueName.Of(name).IsValid ? name : throw new ProblemException(Refused(
            "the name of the virtual host is not allowed",
            $"use 1 to {QueueName.MaxBytes} bytes of UTF-8 without control characters"));
    }

    private static Problem Refused(string what, string advice) =>
        Problem.Of(Reason.BadValue, what, advice) with { Field = VirtualHost.Parameter };
}
