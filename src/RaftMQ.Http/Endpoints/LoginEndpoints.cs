using RaftMQ.Broker.Security;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Routing;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Endpoints;

/// <summary>Gives a token for a password, and revokes it.</summary>
/// <param name="service">The node.</param>
internal sealed class LoginEndpoints(HttpService service)
{
    private readonly LoginTokens _tokens = new(service.Access);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/v1/login", LogInAsync);
        routes.MapDelete("/v1/login", LogOutAsync);
    }

    private async Task LogInAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        (Token Stored, string Text)? token = await _tokens.CreateAsync(context.Caller(), context.RequestAborted);
        context.Response.Headers.CacheControl = "no-store";
        await JsonAnswer.SendAsync(context, 0, writer => writer.WriteString("token", token?.Text));
    }

    private async Task LogOutAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        await _tokens.RevokeAsync(context.Caller(), context.RequestAborted);
        await JsonAnswer.SendAsync(context, 0, _ => { });
    }
}
