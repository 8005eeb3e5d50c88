using System.Net;
using System.Text;
using RaftMQ.Broker;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Management;

/// <summary>
/// What all requests of the management API have in common: the login, and the form of errors.
/// </summary>
internal static class ManagementFrame
{
    private const string Scheme = "Basic ";
    private const string Login = "guest:guest";

    /// <summary>Answers a request.</summary>
    public static async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (WhyNot(context) is { } reason)
        {
            context.Response.Headers.WWWAuthenticate = "Basic realm=\"RaftMQ Management\"";
            Refuse(context, StatusCodes.Status401Unauthorized, "not_authorised", reason);
            return;
        }

        try
        {
            await next(context);
        }
        catch (ProblemException refused) when (!context.Response.HasStarted)
        {
            Refuse(context, refused.Problem);
        }
    }

    /// <summary>Answers a request for an unknown path.</summary>
    public static Task AnswerNotFound(HttpContext context) =>
        throw new ProblemException(Problem.Of(
            Reason.NotFound, $"{context.Request.Method} {context.Request.Path} is not a request that we know"));

    /// <summary>Why the client may not do this, or null.</summary>
    private static string? WhyNot(HttpContext context)
    {
        string login = context.Request.Headers.Authorization.ToString();
        return !login.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) || Decode(login[Scheme.Length..]) != Login
            ? "Login failed; use guest with the password guest"
            : context.Connection.RemoteIpAddress is { } client && !IPAddress.IsLoopback(client)
            ? "User can only log in via localhost"
            : null;
    }

    private static string Decode(string base64)
    {
        Span<byte> bytes = stackalloc byte[Login.Length + 3];
        return Convert.TryFromBase64String(base64.Trim(), bytes, out int length) ? Encoding.UTF8.GetString(bytes[..length]) : "";
    }

    /// <summary>
    /// RabbitMQ's clients know 400 and 404. Other statuses say when to try again.
    /// </summary>
    private static void Refuse(HttpContext context, Problem problem)
    {
        int status = problem.Reason.Status;
        (int known, string error) = status switch
        {
            StatusCodes.Status404NotFound => (status, "not_found"),
            _ when problem.Reason == Reason.CrossSite => (status, "not_authorised"),
            < StatusCodes.Status413PayloadTooLarge => (StatusCodes.Status400BadRequest, "bad_request"),
            _ => (status, problem.Reason.Token.Replace('-', '_')),
        };
        context.Response.Headers[Contracts.HeaderNames.Reason] = problem.Reason.Token;
        string queue = Uri.EscapeDataString(problem.Queue ?? "");
        Refuse(context, known, error, problem.Text.Replace("{queue}", queue, StringComparison.Ordinal));
    }

    private static void Refuse(HttpContext context, int status, string error, string reason)
    {
        var answer = new System.Text.Json.Nodes.JsonObject { ["error"] = error, ["reason"] = reason };
        ManagementAnswer.Write(context, answer, status);
    }
}
