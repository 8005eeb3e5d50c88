using System.Text.Json;
using Microsoft.Extensions.Logging;
using RaftMQ.Client;

namespace RaftMQ.Integration.Tests.Client;

/// <summary>One node with the queue "jobs", and a client whose log is recorded and whose JSON has snake case.</summary>
public abstract class ClientTest : IAsyncLifetime, ILoggerFactory
{
    protected static TimeSpan Hour => TimeSpan.FromHours(1);

    protected TestCluster Cluster { get; private set; } = null!;

    protected RaftMQClient Client { get; private set; } = null!;

    protected RecordedLog Log { get; } = new();

    /// <summary>Also stops a loop that would otherwise wait for ever.</summary>
    protected CancellationTokenSource Stop { get; } = new(2 * Eventually.Patience);

    public async ValueTask InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync();
        Client = new RaftMQClient(new()
        {
            Nodes = Cluster.Urls,
            LoggerFactory = this,
            JsonOptions = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower },
        });
        await Client.CreateQueueAsync("jobs", new() { MaxFailures = 1 });
    }

    public async ValueTask DisposeAsync()
    {
        await Stop.CancelAsync();
        Dispose();
        await Cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    public void Dispose()
    {
        Client.Dispose();
        Stop.Dispose();
        GC.SuppressFinalize(this);
    }

    public ILogger CreateLogger(string categoryName) => Log;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    protected static async Task<string?> RefusalAsync(Task request) => (await Should.ThrowAsync<RaftMQException>(request)).Code;

    protected Task<ReceivedMessage> NextAsync(string queue = "jobs") => Client.WaitForMessageAsync(queue, Eventually.Patience);

    protected async Task<string[]> PeekAsync(string queue = "jobs", QueuedState state = QueuedState.Ready) =>
        [.. (await Client.PeekAsync(queue, state, maxMessages: 1_000)).Select(message => message.Text)];

    protected Task PublishAsync(string queue, params IEnumerable<string> bodies) =>
        Client.PublishBatchAsync(bodies.Select(body => OutboundMessage.ToQueue(queue, body)));

    protected async Task UntilAsync(Func<QueueStatus, bool> condition)
    {
        QueueStatus? queue = null;
        await Eventually.TrueAsync(async () => condition(queue = await Client.GetQueueAsync("jobs")), () => $"{queue}");
    }

    /// <summary>The node executes the next request to a path, but the client gets the error of a load balancer.</summary>
    protected void LoseNextResponse(string pathEnd)
    {
        int requests = 0;
        Cluster.Intercept = async (context, next) =>
        {
            if (!context.Request.Path.Value!.EndsWith(pathEnd, StringComparison.Ordinal)
                || Interlocked.Increment(ref requests) > 1)
            {
                await next(context);
                return;
            }

            context.Response.Body = Stream.Null;
            await next(context);
            (context.Response.StatusCode, context.Response.ContentLength) = (502, 0);
        };
    }

    protected sealed record Order(int OrderId);
}
