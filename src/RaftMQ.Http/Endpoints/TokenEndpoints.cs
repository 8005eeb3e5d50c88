using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Tokens, with which programs log in (<c>docs/reference/users.md</c>).</summary>
/// <param name="service">The node.</param>
internal sealed class TokenEndpoints(HttpService service)
{
    private const long DayMs = 24 * 3_600_000L;
    private const long DefaultMs = 90 * DayMs;
    private const long MaxMs = 3_653 * DayMs;
    private const string Example = """{"user": "shop", "description": "the web shop", "expiresInMs": 86400000}""";

    private readonly ClusterState _cluster = new(service);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/tokens", ListAsync);
        routes.MapPost("/v1/tokens", CreateAsync);
        routes.MapDelete("/v1/tokens/{id}", RevokeAsync);
    }

    private async Task ListAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        Accounts accounts = await service.Access.ReadAccountsAsync(context.RequestAborted);
        await JsonAnswer.SendAsync(context, 0, writer =>
        {
            writer.WriteStartArray("tokens");
            foreach (Token token in accounts.Tokens)
            {
                writer.WriteStartObject();
                Write(writer, token);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });
    }

    private async Task CreateAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, Example, ["user", "description", "expiresInMs"]);
        string user = Encoding.UTF8.GetString(fields.Text("user") ?? throw fields.Missing("user"));
        UserRules.RequireName(user);
        string description = Encoding.UTF8.GetString(fields.Text("description") ?? []);
        if (Encoding.UTF8.GetByteCount(description) > byte.MaxValue || description.Any(char.IsControl))
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the description is not allowed", "use at most 255 bytes without control characters") with
            {
                Field = "description",
            });
        }

        DateTimeOffset expiresAt =
            service.Access.Clock.GetUtcNow().AddMilliseconds(fields.Number("expiresInMs", 1, MaxMs) ?? DefaultMs);
        (Token token, string text) = TokenText.Create(user, expiresAt, description);
        OperationResult result = await _cluster.ChangeUserAsync(context, new AddToken(token), user);
        context.Response.Headers.CacheControl = "no-store";
        JsonAnswer.Write(context.Response, StatusCodes.Status201Created, result.Index, writer =>
        {
            Write(writer, token);
            writer.WriteString("token", text);
        });
    }

    private async Task RevokeAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        string id = ExactPaths.NameOf(context, "id");
        OperationResult result = await _cluster.ChangeUserAsync(context, new DeleteToken(id), "");
        await JsonAnswer.SendAsync(context, result.Index, _ => { });
    }

    private static void Write(Utf8JsonWriter writer, Token token)
    {
        writer.WriteString("id", token.Id);
        writer.WriteString("user", token.User);
        writer.WriteString("description", token.Description);
        writer.WriteNumber("expiresMs", token.ExpiresMs);
    }
}
