using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;

namespace RaftMQ.Cli;

/// <summary>One run of a command that sends requests to a node.</summary>
/// <param name="arguments">The command line.</param>
/// <param name="api">The node.</param>
/// <param name="isJson">Whether the output is JSON.</param>
/// <param name="cancellation">Ends the command.</param>
internal sealed class ApiCall(ParseResult arguments, ApiClient api, bool isJson, CancellationToken cancellation)
{
    public ParseResult Arguments { get; } = arguments;

    public ApiClient Api { get; } = api;

    public bool IsJson { get; } = isJson;

    public CancellationToken Cancellation { get; } = cancellation;

    /// <summary>A required value of the command line.</summary>
    public T Get<T>(Argument<T> argument) => Arguments.GetRequiredValue(argument);

    /// <inheritdoc cref="Get{T}(Argument{T})"/>
    public T? Get<T>(Option<T> option) => Arguments.GetValue(option);

    /// <inheritdoc cref="ApiClient.SendAsync"/>
    public Task<JsonElement> SendAsync(HttpMethod method, string path, JsonObject? body = null) =>
        Api.SendAsync(method, path, body, Cancellation);

    /// <summary>Sends a POST request with a key, so that repeating it does no harm.</summary>
    public async Task<JsonElement> PostOnceAsync(string path) =>
        (await Api.AskAsync(new ApiRequest(HttpMethod.Post, path) { Key = ApiRequest.NewKey() }, Cancellation)).Required();

    /// <summary>Reads something that may not exist; then this returns null.</summary>
    public async Task<JsonElement?> FindAsync(string path)
    {
        ApiReply reply = await Api.AskAsync(new ApiRequest(HttpMethod.Get, path), Cancellation);
        return reply.IsMissing ? null : reply.Required();
    }

    /// <summary>Prints an answer as JSON, or as one line of text.</summary>
    public void Print(JsonElement answer, string text) => Console.Out.WriteLine(IsJson ? answer.GetRawText() : text);

    /// <summary>Prints an answer as JSON, or as a table.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="table">The table.</param>
    /// <param name="nothing">What a person reads if the table is empty.</param>
    public void Print(JsonElement answer, Table table, string nothing)
    {
        bool isTerminal = !Console.IsOutputRedirected;
        if (IsJson || !table.IsEmpty)
        {
            Print(answer, table.Text(isTerminal));
        }
        else if (isTerminal)
        {
            Console.Out.WriteLine(nothing);
        }
    }
}
