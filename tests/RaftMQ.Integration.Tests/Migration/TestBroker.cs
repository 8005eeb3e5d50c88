using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RabbitMQ.Client;
using RaftMQ.Cli.Migrate;
using RaftMQ.Client.Login;
using RaftMQ.Migration;
using RaftMQ.Migration.Brokers;

namespace RaftMQ.Integration.Tests.Migration;

/// <summary>A cluster of one node in this process, with an AMQP port and an HTTP port.</summary>
internal sealed class TestBroker(TestCluster cluster) : IAsyncDisposable
{
    private readonly HttpClient _http = new()
    {
        BaseAddress = cluster.Urls[0],
        DefaultRequestHeaders = { Authorization = ClientCredentials.Basic("guest", "guest") },
    };

    private readonly List<IConnection> _connections = [];

    public TestCluster Cluster => cluster;

    public string AmqpUrl => $"amqp://127.0.0.1:{cluster.PortOf(1)}";

    public string HttpUrl => $"{cluster.Urls[0]}";

    /// <summary>Changes the JSON of a response of the management API. It gets the path and the query of the request.</summary>
    public Action<string, JsonNode> EditResponse { get; set; } = (_, _) => { };

    /// <param name="posesAsRabbitMq">Whether the management API calls itself RabbitMQ, so that messages move over AMQP.</param>
    public static async Task<TestBroker> StartAsync(bool posesAsRabbitMq = false)
    {
        var broker = new TestBroker(await TestCluster.StartAsync());
        if (posesAsRabbitMq)
        {
            broker.Cluster.Intercept = broker.RespondAsRabbitMqAsync;
        }

        return broker;
    }

    /// <summary>
    /// Acts as if the command were killed: the brokers execute some requests of a move, but the response to the last one is lost.
    /// After that they refuse the login, which ends the command at once.
    /// </summary>
    /// <returns>Whether the command has sent that many requests.</returns>
    public async Task<bool> MigrateUntilKilledAsync(TestBroker to, int requests)
    {
        cluster.Intercept = to.Cluster.Intercept = async (context, next) =>
        {
            int left = context.Request.Path.StartsWithSegments("/v1/migration") ? Interlocked.Decrement(ref requests) : 1;
            if (left > 0)
            {
                await next(context);
                return;
            }

            IHttpResponseBodyFeature? body = context.Features.Get<IHttpResponseBodyFeature>();
            context.Features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(Stream.Null));
            await (left == 0 ? next(context) : Task.CompletedTask);
            context.Features.Set(body);
            context.Response.ContentLength = 0;
            context.Response.StatusCode = StatusCodes.Status401Unauthorized;
        };
        await MigrateAsync(to);
        cluster.Intercept = to.Cluster.Intercept = (context, next) => next(context);
        return requests <= 0;
    }

    /// <summary>Runs something before the next request of a move whose path has this end.</summary>
    public void Before(string action, Func<Task> disturb) => cluster.Intercept = async (context, next) =>
    {
        if (context.Request.Path.Value!.EndsWith($"/{action}", StringComparison.Ordinal))
        {
            cluster.Intercept = (context, next) => next(context);
            await disturb();
        }

        await next(context);
    };

    public async Task<IChannel> OpenAsync(string host = "/", string user = "guest", string password = "guest")
    {
        var factory = new ConnectionFactory { Uri = new(AmqpUrl), VirtualHost = host, UserName = user, Password = password };
        _connections.Add(await factory.CreateConnectionAsync());
        return await _connections[^1].CreateChannelAsync();
    }

    /// <summary>Declares a queue, and returns when it has a message for each body.</summary>
    public async Task FillAsync(
        string queue, IEnumerable<string> bodies, Dictionary<string, object?>? arguments = null, bool isAutoDelete = false)
    {
        IChannel channel = await OpenAsync();
        await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, isAutoDelete, arguments);
        foreach (string body in bodies)
        {
            await channel.BasicPublishAsync("", queue, Encoding.UTF8.GetBytes(body));
        }

        await channel.QueueDeclarePassiveAsync(queue);
    }

    public async Task<List<string>> TakeAllAsync(string queue)
    {
        IChannel channel = await OpenAsync();
        List<string> bodies = [];
        while (await channel.BasicGetAsync(queue, autoAck: true) is { } message)
        {
            bodies.Add(Encoding.UTF8.GetString(message.Body.Span));
        }

        return bodies;
    }

    public async Task<JsonNode?> SendAsync(string method, string path, string json = "{}")
    {
        (HttpStatusCode status, string text) = await RequestAsync(method, path, json);
        ((int)status).ShouldBeInRange(200, 299, text);
        return text.Length == 0 ? null : JsonNode.Parse(text);
    }

    /// <summary>Sends a bad request, and returns the text of the response.</summary>
    public async Task<string> RefusalOfAsync(string method, string path, string json = "{}")
    {
        (HttpStatusCode status, string text) = await RequestAsync(method, path, json);
        status.ShouldBe(HttpStatusCode.BadRequest, text);
        return text;
    }

    /// <summary>Runs the command with this broker as its source.</summary>
    /// <param name="urls">Other addresses of the target.</param>
    public async Task<MigrationReport> MigrateAsync(
        TestBroker to, MigrationOptions? options = null, string[]? urls = null, CancellationTokenSource? stop = null)
    {
        await using var source = new RemoteBroker(BrokerAddress.Parse("--from", [AmqpUrl, HttpUrl], user => user));
        await using var target = new RemoteBroker(BrokerAddress.Parse("--to", urls ?? [to.AmqpUrl, to.HttpUrl], user => user));
        var output = new MigrationOutput(TextWriter.Null, TextWriter.Null, isJson: false, isTerminal: false);
        return await new MigrationRun(source, target, (options ?? new()) with { StatisticsLag = TimeSpan.Zero }, output)
            .RunAsync(stop?.Token ?? TestContext.Current.CancellationToken);
    }

    /// <summary>Returns null for a refusal.</summary>
    public async Task<JsonNode?> GetAsync(string path)
    {
        using HttpResponseMessage response = await _http.GetAsync(path);
        return response.IsSuccessStatusCode ? JsonNode.Parse(await response.Content.ReadAsStringAsync()) : null;
    }

    /// <summary>A count of a queue, such as <c>ready</c>; null if the queue does not exist.</summary>
    public async Task<int?> CountAsync(string queue, string state) => (int?)(await GetAsync($"v1/queues/{queue}"))?[state];

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_connections.Select(connection => connection.AbortAsync()));
        _http.Dispose();
        await cluster.DisposeAsync();
    }

    private async Task RespondAsRabbitMqAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Method != "GET" || !context.Request.Path.StartsWithSegments("/api"))
        {
            await next(context);
            return;
        }

        IHttpResponseBodyFeature? body = context.Features.Get<IHttpResponseBodyFeature>();
        using var original = new MemoryStream();
        var buffer = new StreamResponseBodyFeature(original);
        context.Features.Set<IHttpResponseBodyFeature>(buffer);
        await next(context);
        await buffer.CompleteAsync();
        context.Features.Set(body);

        JsonNode json = JsonNode.Parse(original.ToArray())!;
        if (context.Request.Path == "/api/overview")
        {
            json["product_name"] = "RabbitMQ";
        }

        EditResponse($"{context.Request.Path}{context.Request.QueryString}", json);
        context.Response.ContentLength = null;
        await context.Response.WriteAsync(json.ToJsonString());
    }

    private async Task<(HttpStatusCode Status, string Text)> RequestAsync(string method, string path, string json)
    {
        using var request = new HttpRequestMessage(new(method), path) { Content = JsonContent.Create(JsonNode.Parse(json)) };
        using HttpResponseMessage response = await _http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
