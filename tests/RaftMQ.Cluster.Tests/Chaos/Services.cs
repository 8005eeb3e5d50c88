using System.Collections.Concurrent;
using System.Diagnostics;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// Thirty AMQP services, each with its own user, one connection and several channels. A service stays with its node, and
/// connects again when it is closed. Each queue has a consumer at every node, and only one is active. So a sick node that keeps
/// its consumers stops queues. The consumer publishes each message again, so that the queue keeps a backlog on the disk.
/// </summary>
internal sealed class Services(TestBed testBed) : IDisposable
{
    public const string Prefix = "service-";

    private const int Count = 30;
    private const int PublishChannels = 7;
    private const int MessagesPerQueue = 20;

    private static readonly TimeSpan WorkTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan BetweenAttempts = TimeSpan.FromSeconds(1);
    private static readonly CreateChannelOptions WithConfirms = new(true, true);

    private readonly ConcurrentDictionary<int, IConnection> _consuming = [];
    private readonly ConcurrentDictionary<string, long> _movedAt = [];
    private readonly ConcurrentQueue<string> _refusedLogins = [];
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    /// <summary>When each queue last had a delivery whose processing was confirmed, as a timestamp of the stopwatch.</summary>
    public IReadOnlyDictionary<string, long> MovedAt => _movedAt;

    /// <summary>The logins that got an authentication error. All passwords are right, so no fault explains one.</summary>
    public IReadOnlyCollection<string> RefusedLogins => _refusedLogins;

    private int Nodes => testBed.InitialMembers;

    public async Task StartAsync(NodeClient node)
    {
        await using IConnection admin = await testBed.Connections.OpenPatientAsync(testBed.Connections.AddressOf(node.Id));
        await using IChannel channel = await admin.CreateChannelAsync(WithConfirms);
        for (int service = 0; service < Count; service++)
        {
            await PutAsync(node, $"/v1/users/{UserOf(service)}", new { password = PasswordOf(service) });
            await PutAsync(node, $"/v1/users/{UserOf(service)}/permissions/%2F", new { write = ".*", read = ".*" });
        }

        foreach (string queue in Enumerable.Range(0, Count).Select(QueueOf).Distinct())
        {
            // Every redelivery adds a message, so the length needs a limit.
            var arguments = new Dictionary<string, object?>
            {
                ["x-queue-type"] = "quorum",
                ["x-single-active-consumer"] = true,
                ["x-max-length"] = 2 * MessagesPerQueue,
            };
            await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, arguments);
            await Task.WhenAll(Enumerable.Range(0, MessagesPerQueue).Select(
                _ => channel.BasicPublishAsync("", queue, new byte[1_000]).AsTask()));
            _movedAt[queue] = Stopwatch.GetTimestamp();
        }

        _running = Task.WhenAll(Enumerable.Range(0, Count).Select(service => Task.Run(() => RunAsync(service))));
        await UntilAllConsumeAsync();
    }

    /// <summary>Breaks the connections of all services at once.</summary>
    public Task DisconnectAllAsync() => Task.WhenAll(_consuming.Values.Select(connection => connection.BreakAsync()));

    public Task UntilAllConsumeAsync() => Eventually.TrueAsync(
        () => _consuming.Values.Count(connection => connection.IsOpen) == Count,
        () => $"only {_consuming.Values.Count(connection => connection.IsOpen)} services consume\n{testBed.Cluster.Outputs()}");

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _running;
    }

    public void Dispose() => _stop.Cancel();

    private static string UserOf(int service) => $"{Prefix}{service}";

    private static string PasswordOf(int service) => $"chosen by team {service}";

    private static async Task PutAsync<T>(NodeClient node, string path, T body) => await Eventually.TrueAsync(
        async () =>
        {
            using var content = JsonContent.Create(body);
            try
            {
                return (await node.SendAsync(HttpMethod.Put, path, content, key: null)).IsDone;
            }
            catch (OperationCanceledException)
            {
                return false;
            }
        },
        () => $"PUT {path} fails");

    private string QueueOf(int service) => $"{Prefix}{service / Nodes}";

    private async Task RunAsync(int service)
    {
        int node = 1 + (service % Nodes);
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await using IConnection connection =
                    await testBed.Connections.OpenAsync(node, UserOf(service), PasswordOf(service));
                await ConsumeAsync(service, connection);
            }
            catch (Exception failure) when (failure is not ShouldAssertException)
            {
                // The client reports a lost connection with many types of exceptions.
                if (failure.GetBaseException() is AuthenticationFailureException refusal)
                {
                    _refusedLogins.Enqueue($"node {node} refused the password of {UserOf(service)}: {refusal.Message}");
                }

                await TestBed.WaitAsync(BetweenAttempts);
            }
        }
    }

    /// <summary>Returns when the connection is closed. The service itself never gives up on its node.</summary>
    private async Task ConsumeAsync(int service, IConnection connection)
    {
        string queue = QueueOf(service);
        IChannel[] publishers =
            await Task.WhenAll(Enumerable.Range(0, PublishChannels).Select(_ => connection.CreateChannelAsync(WithConfirms)));
        IChannel channel = await connection.CreateChannelAsync();
        await channel.BasicQosAsync(0, prefetchCount: 1, global: false);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, message) =>
        {
            await TestBed.WaitAsync(WorkTime);
            try
            {
                await publishers[message.DeliveryTag % PublishChannels].BasicPublishAsync("", queue, message.Body);
                await channel.BasicAckAsync(message.DeliveryTag, multiple: false);
                _movedAt[queue] = Stopwatch.GetTimestamp();
            }
            catch (PublishException)
            {
                await channel.BasicNackAsync(message.DeliveryTag, multiple: false, requeue: true);
            }
        };

        // Each node has the preferred consumer of some queues.
        bool isPreferred = service / Nodes % Nodes == service % Nodes;
        await channel.BasicConsumeAsync(
            queue, autoAck: false, consumerTag: "", new Dictionary<string, object?> { ["x-priority"] = isPreferred ? 1 : 0 },
            consumer);
        _consuming[service] = connection;
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (channel.IsOpen && Array.TrueForAll(publishers, publisher => publisher.IsOpen))
        {
            await timer.WaitForNextTickAsync(_stop.Token);
        }
    }
}
