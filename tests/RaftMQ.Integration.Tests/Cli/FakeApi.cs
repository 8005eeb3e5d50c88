using System.Collections.Concurrent;
using System.Net;
using System.Text;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>A node that sends prepared responses and records the requests.</summary>
internal sealed class FakeApi : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly ConcurrentDictionary<string, ConcurrentQueue<(int Status, string Json)>> _responses = new();
    private readonly ConcurrentQueue<string> _requests = new();

    public FakeApi()
    {
        Url = $"http://127.0.0.1:{FreePorts.Take()}/";
        _listener.Prefixes.Add(Url);
        _listener.Start();
        _ = RespondToAllAsync();
    }

    public string Url { get; }

    /// <summary>The requests as <c>METHOD /path body</c>.</summary>
    public IEnumerable<string> Requests => _requests;

    /// <summary>The <c>Idempotency-Key</c> of each request.</summary>
    public ConcurrentQueue<string?> Keys { get; } = new();

    /// <summary>The <c>Authorization</c> of each request.</summary>
    public ConcurrentQueue<string?> Logins { get; } = new();

    /// <summary>Gets the path of a request without a prepared response, and returns the JSON, or null for 404.</summary>
    public Func<string, Task<string?>> Fallback { get; set; } = _ => Task.FromResult<string?>(null);

    /// <summary>Prepares a response. The last response for a request is repeated.</summary>
    public FakeApi On(string request, string json, int status = 200)
    {
        _responses.GetOrAdd(request, _ => new()).Enqueue((status, json));
        return this;
    }

    /// <summary>Runs a command against this node.</summary>
    public Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments) =>
        Commands.RunAsync([.. arguments, "--url", Url]);

    public void Dispose() => _listener.Close();

    private async Task RespondToAllAsync()
    {
        while (_listener.IsListening)
        {
            try
            {
                await RespondAsync(await _listener.GetContextAsync());
            }
            catch (Exception closed) when (closed is HttpListenerException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private async Task RespondAsync(HttpListenerContext context)
    {
        using var reader = new StreamReader(context.Request.InputStream, Encoding.UTF8);
        string request = $"{context.Request.HttpMethod} {context.Request.RawUrl}";
        Keys.Enqueue(context.Request.Headers["Idempotency-Key"]);
        Logins.Enqueue(context.Request.Headers["Authorization"]);
        _requests.Enqueue($"{request} {await reader.ReadToEndAsync()}".TrimEnd());
        (int status, string json) = !_responses.TryGetValue(request, out var responses)
            ? await Fallback(context.Request.RawUrl!) is { } found ? (200, found)
                : (404, """{"title":"The path does not exist","status":404,"code":"not-found"}""")
            : responses.Count > 1 && responses.TryDequeue(out (int, string) next) ? next : responses.First();
        context.Response.StatusCode = status;
        if (status == 503)
        {
            context.Response.Headers["Retry-After"] = "1";
        }

        await context.Response.OutputStream.WriteAsync(Encoding.UTF8.GetBytes(json));
        context.Response.Close();
    }
}
