using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Policies give settings to all queues whose names fit a pattern.</summary>
/// <param name="service">The node.</param>
internal sealed class PolicyEndpoints(HttpService service)
{
    private const string Example = """{"pattern": "orders.*", "settings": {"maxMessages": 100000}}""";
    private const string Pattern = "pattern";
    private const string Priority = "priority";
    private const string Settings = "settings";
    private const int MaxPatternBytes = 255;

    private readonly ResultWriter _results = new(service.Queues);

    /// <summary>The fields that <see cref="Read"/> knows.</summary>
    public static IReadOnlyList<string> Names { get; } = [Pattern, Priority, Settings];

    /// <summary>Reads a policy of <c>/v1</c>.</summary>
    /// <exception cref="ProblemException">A field is missing, or its value is not allowed.</exception>
    public static Policy Read(uint host, string name, JsonFields fields)
    {
        byte[] pattern = fields.Text(Pattern) ?? throw fields.Missing(Pattern);
        if (pattern.Length > MaxPatternBytes)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, $"the pattern has {pattern.Length} bytes", $"{MaxPatternBytes} are allowed") with
            {
                Field = Pattern,
            });
        }

        JsonFields settings = fields.Object(Settings, QueueFields.Names) ?? throw fields.Missing(Settings);
        return new Policy(
            host, Utf8Text.Of(name), new Utf8Text(pattern),
            (int)(fields.Number(Priority, 0, Policy.MaxPriority) ?? 0), QueueFields.Read(settings));
    }

    /// <summary>Writes all fields of a policy but its name.</summary>
    public static void WriteFields(Utf8JsonWriter writer, Policy policy)
    {
        writer.WriteString(Pattern, policy.Pattern.ToString());
        if (policy.Kind != PolicyKind.Native)
        {
            writer.WriteBoolean("isRegex", true);
        }

        writer.WriteNumber(Priority, policy.Priority);
        writer.WriteStartObject(Settings);
        QueueFields.Write(writer, policy);
        writer.WriteEndObject();
    }

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/policies", ListAsync);
        RouteGroupBuilder policy = routes.MapGroup("/v1/policies/{policy}");
        policy.MapPut("", PutAsync);
        policy.MapRead("", GetAsync);
        policy.MapDelete("", DeleteAsync);
    }

    private async Task ListAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        uint host = VirtualHost.NumberOf(context);
        ReadResult<Policy[]> result = await service.Lists.ListAsync<Policy[]>(
            context, queues => [.. queues.Policies().Where(policy => policy.VirtualHost == host && !policy.IsOperator)]);
        if (_results.TryAccept(context, result))
        {
            await JsonAnswer.SendAsync(context, result.Index, writer =>
            {
                writer.WriteStartArray("policies");
                foreach (Policy policy in result.Value!)
                {
                    writer.WriteStartObject();
                    Write(writer, policy);
                    writer.WriteEndObject();
                }

                writer.WriteEndArray();
            });
        }
    }

    /// <summary>Creates or replaces the policy.</summary>
    private async Task PutAsync(HttpContext context)
    {
        string name = ExactPaths.NameOf(context, "policy");
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, Example, Names);
        Policy policy = Read(VirtualHost.NumberOf(context), name, fields);
        QueueRequest request = QueueRequest.Of(new SetPolicy(policy), RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAccept(context, result, name))
        {
            JsonAnswer.Write(
                context.Response, StatusCodes.Status200OK, result.Index, writer => writer.WriteString("policy", name));
        }
    }

    private async Task GetAsync(HttpContext context)
    {
        string name = ExactPaths.NameOf(context, "policy");
        QueryFields.Read(context.Request);
        uint host = VirtualHost.NumberOf(context);
        ReadResult<Policy?> result = await service.Queues.ReadAsync(
            queues => queues.FindPolicy(host, Utf8Text.Of(name)), context.RequestAborted);
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        if (result.Value is { } policy)
        {
            JsonAnswer.Write(context.Response, StatusCodes.Status200OK, result.Index, writer => Write(writer, policy));
        }
        else
        {
            ProblemAnswer.Write(context, new Problem(Reason.NoSuchPolicy, $"\"{name}\""), result.Index);
        }
    }

    private async Task DeleteAsync(HttpContext context)
    {
        string name = ExactPaths.NameOf(context, "policy");
        QueryFields.Read(context.Request);
        var delete = new DeletePolicy(VirtualHost.NumberOf(context), Utf8Text.Of(name));
        QueueRequest request = QueueRequest.Of(delete, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAccept(context, result, name))
        {
            JsonAnswer.Write(context.Response, StatusCodes.Status200OK, result.Index, _ => { });
        }
    }

    private static void Write(Utf8JsonWriter writer, Policy policy)
    {
        writer.WriteString("policy", policy.Name.ToString());
        WriteFields(writer, policy);
    }
}
