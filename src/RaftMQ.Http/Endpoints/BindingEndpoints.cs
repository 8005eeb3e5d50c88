using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using RaftMQ.Broker;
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

/// <summary>Bindings lead messages from an exchange to queues and other exchanges.</summary>
/// <param name="service">The node.</param>
internal sealed class BindingEndpoints(HttpService service)
{
    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/exchanges/{exchange}/bindings", context =>
        {
            string exchange = ExactPaths.ExistingNameOf(context, "exchange");
            var name = Utf8Text.Of(exchange);
            uint host = VirtualHost.NumberOf(context);
            return ListAsync(
                context,
                queues => queues.FindExchange(host, name) is not null,
                binding => binding.Exchange == name,
                Outcomes.NoSuchExchange(exchange));
        });
        routes.MapRead("/v1/queues/{queue}/bindings", context =>
        {
            string queue = ExactPaths.ExistingNameOf(context, "queue");
            var name = VirtualHost.QueueOf(context, queue);
            return ListAsync(
                context,
                queues => queues.FindQueue(name) is not null,
                binding => !binding.ToExchange && binding.Target == new Utf8Text(name.Utf8),
                Outcomes.NoSuchQueue(queue));
        });
        routes.MapPost("/v1/exchanges/{exchange}/bindings", AddAsync);
        routes.MapDelete("/v1/bindings/{binding}", RemoveAsync);
    }

    private async Task ListAsync(
        HttpContext context, Func<QueueEngine, bool> exists, Func<BindingInfo, bool> isWanted, Problem missing)
    {
        QueryFields.Read(context.Request);
        uint host = VirtualHost.NumberOf(context);
        ReadResult<BindingInfo[]?> result = await service.Lists.ListAsync<BindingInfo[]?>(
            context,
            queues => !exists(queues) ? null
                : [.. queues.Bindings().Where(binding => binding.VirtualHost == host && isWanted(binding))]);
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        if (result.Value is not { } found)
        {
            ProblemAnswer.Write(context, missing, result.Index);
            return;
        }

        await JsonAnswer.SendListAsync(context, result.Index, "bindings", found, BindingFields.Write);
    }

    private async Task AddAsync(HttpContext context)
    {
        string exchange = ExactPaths.ExistingNameOf(context, "exchange");
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, BindingFields.Example, BindingFields.Names);
        Bind bind = BindingFields.Read(fields, VirtualHost.NumberOf(context), exchange);
        QueueRequest request = QueueRequest.Of(bind, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        Problem? problem = result.Reply.Refusal != Refusal.NoSuchExchange ? _results.ProblemOf(result, bind.Target.ToString())
            : bind.ToExchange ? new Problem(Reason.NoSuchExchange, $"\"{exchange}\" or \"{bind.Target}\"")
            {
                Advice = "create the missing one with PUT /v1/exchanges/NAME",
            }
            : Outcomes.NoSuchExchange(exchange);
        if (_results.TryAccept(context, result, problem))
        {
            JsonAnswer.WriteDeclared(context.Response, result, writer => writer.WriteNumber("id", result.Reply.Number));
        }
    }

    private async Task RemoveAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        uint host = VirtualHost.NumberOf(context);
        string text = (string)context.Request.RouteValues["binding"]!;
        bool isNumber = uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number);
        byte[] clientKey = RequestKey.Read(context.Request);
        byte[] key = KeyOfRemoval(clientKey, host, number);
        ReadResult<(BindingInfo? Binding, bool IsRepeated, bool IsReused)> found = await service.Lists.SearchAsync(
            context,
            queues => (
                queues.Bindings().FirstOrDefault(binding => isNumber && binding.Number == number && binding.VirtualHost == host),
                queues.HasRequestKey(key),
                queues.HasRequestKey(clientKey)));
        if (!_results.TryAccept(context, found))
        {
            return;
        }

        if (found.Value.IsReused && !found.Value.IsRepeated)
        {
            ProblemAnswer.Write(context, new Problem(Reason.IdempotencyKeyReused), found.Index);
        }
        else if (found.Value.Binding is { } info)
        {
            await RemoveAsync(context, info, key);
        }
        else if (found.Value.IsRepeated)
        {
            JsonAnswer.Write(context.Response, StatusCodes.Status200OK, found.Index, _ => { });
        }
        else
        {
            ProblemAnswer.Write(context, new Problem(Reason.NoSuchBinding), found.Index);
        }
    }

    /// <summary>
    /// A removed binding is unknown, so a repeated request cannot be compared with the first one.
    /// Instead, the key includes the binding. It is hashed, because its length is limited.
    /// </summary>
    private static byte[] KeyOfRemoval(byte[] clientKey, uint host, uint binding)
    {
        byte[] combined = [.. clientKey, .. Encoding.ASCII.GetBytes($" binding {host} {binding}")];
        return clientKey.Length == 0 ? clientKey : SHA256.HashData(combined);
    }

    private async Task RemoveAsync(HttpContext context, BindingInfo info, byte[] key)
    {
        var remove = new Bind(info.VirtualHost, info.Exchange, info.Target, info.RoutingKey)
        {
            ToExchange = info.ToExchange,
            Arguments = info.Arguments,
            Removes = true,
        };
        OperationResult result = await context.SubmitAsync(QueueRequest.Of(remove, key));
        if (_results.TryAccept(context, result, info.Target.ToString()))
        {
            JsonAnswer.Write(context.Response, StatusCodes.Status200OK, result.Index, _ => { });
        }
    }
}
