using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Users;

/// <summary>
/// Changes users and tokens. These requests have no key. So each method says what happens if the
/// outcome of an attempt is unknown.
/// </summary>
/// <param name="api">The node.</param>
/// <param name="cancellation">Ends the wait.</param>
internal sealed class AccountClient(ApiClient api, CancellationToken cancellation)
{
    /// <summary>The path of a user.</summary>
    public static string PathOf(string user) => $"users/{ApiCommand.SegmentOf(user)}";

    /// <summary>
    /// Creates a user. The caller has seen that there is none of this name. So if a repeated
    /// request finds one, the first attempt has created it.
    /// </summary>
    public async Task<ApiReply> CreateUserAsync(string user, JsonObject fields)
    {
        ApiReply reply = await AskAsync(HttpMethod.Put, PathOf(user), fields);

        // Another administrator may have been faster. This makes sure that the password is ours.
        return reply.FollowsUnknown && reply.Code == Reason.UserExists.Token
            ? await ChangeUserAsync(user, fields) with { FollowsUnknown = true }
            : reply;
    }

    /// <summary>Changes the role or the password. Repeating it does no harm.</summary>
    public Task<ApiReply> ChangeUserAsync(string user, JsonObject fields) => AskAsync(HttpMethod.Patch, PathOf(user), fields);

    /// <summary>Sets the patterns of a virtual host, or removes them if they are null.</summary>
    public Task<ApiReply> PermitAsync(string user, string host, JsonObject? patterns) => AskAsync(
        patterns is null ? HttpMethod.Delete : HttpMethod.Put, $"{PathOf(user)}/permissions/{ApiCommand.SegmentOf(host)}",
        patterns);

    /// <summary>Deletes a user or a token. A repeated request may find nothing.</summary>
    /// <exception cref="CommandFailedException">It was not deleted, or that is unknown.</exception>
    public async Task<JsonElement> DeleteAsync(string path)
    {
        ApiReply reply = await AskAsync(HttpMethod.Delete, path, null);
        return reply is { FollowsUnknown: true, IsMissing: true } ? ApiJson.ElementOf([])
            : Required(reply, "it may have been done; look at the list");
    }

    /// <summary>Creates a token. A repeated request would create a second one.</summary>
    /// <exception cref="CommandFailedException">It was not created, or that is unknown.</exception>
    public async Task<JsonElement> CreateTokenAsync(JsonObject fields)
    {
        api.RequirePrivate();
        var request = new ApiRequest(HttpMethod.Post, "tokens") { Body = ApiJson.Utf8(fields), IsRepeatable = false };
        return Required(
            await api.AskAsync(request, cancellation),
            "a token may have been created that nobody has seen; look for it with raftmq token list, revoke it, and repeat the "
            + "command");
    }

    /// <summary>The body of a success.</summary>
    /// <param name="reply">The answer.</param>
    /// <param name="advice">What to add to the error if the outcome is unknown.</param>
    /// <exception cref="CommandFailedException">It is not a success.</exception>
    public static JsonElement Required(ApiReply reply, string advice) =>
        reply.IsUncertain ? throw new CommandFailedException(reply.ExitCode, $"{reply.Problem}; {advice}") : reply.Required();

    private Task<ApiReply> AskAsync(HttpMethod method, string path, JsonObject? body)
    {
        // If a connection ends, HttpClient repeats a request without content and does not say so.
        ReadOnlyMemory<byte> content = body is null ? ReadOnlyMemory<byte>.Empty : ApiJson.Utf8(body);
        return api.AskAsync(new ApiRequest(method, path) { Key = null, Body = content }, cancellation);
    }
}
