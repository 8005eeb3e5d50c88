// Each client for .NET publishes and consumes at the leader, which is killed. The client must recover by itself, and no confirmed
// message may be lost. scripts/client-tests adds the packages.
using System.Collections.Concurrent;
using System.Diagnostics;
using EasyNetQ;
using MassTransit;
using Microsoft.Extensions.DependencyInjection;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using WithDotnet;

const int Count = 200;
string killLeader = args[0];
string[] urls = Environment.GetEnvironmentVariable("RAFTMQ_URLS")!.Split(' ');
string[] ports = Environment.GetEnvironmentVariable("TEST_AMQP_PORTS")!.Split(' ');
string leader = $"127.0.0.1:{ports[await FindLeaderAsync()]}";
string[] others = [.. ports.Select(port => $"127.0.0.1:{port}").Where(node => node != leader)];
var received = new ConcurrentDictionary<(string Client, int Number), bool>();
var failures = new ConcurrentDictionary<int, string>();
using var watchdog = new Timer(_ => GiveUp(), null, TimeSpan.FromSeconds(90), Timeout.InfiniteTimeSpan);
Func<int, Task>[] publishers = [await StartClientAsync(), await StartMassTransitAsync(), await StartEasyNetQAsync()];

for (int number = 0; number < Count; number++)
{
    Task confirms = Task.WhenAll(publishers.Select((publish, client) => RepeatAsync(publish, client, number)));
    if (number == Count / 2)
    {
        using Process kill = Process.Start(killLeader);
        await kill.WaitForExitAsync();
        Trace.Assert(kill.ExitCode == 0, "the leader was not killed");
    }

    await confirms;
}

using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
while (received.Count < publishers.Length * Count)
{
    await poll.WaitForNextTickAsync();
}

Console.WriteLine($"dotnet: {Count} confirmed messages each came with RabbitMQ.Client, MassTransit and EasyNetQ");

async Task<int> FindLeaderAsync()
{
    using var http = new HttpClient();
    int node = 0;
    while (!(await http.GetStringAsync($"{urls[node]}/v1/node")).Contains("\"role\":\"leader\""))
    {
        node = (node + 1) % urls.Length;
    }

    return node;
}

// A publish fails while its client has no connection. With MassTransit, a publish that begins just when the connection breaks can
// also wait for ever.
async Task RepeatAsync(Func<int, Task> publish, int client, int number)
{
    using var retry = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
    failures[client] = $"message {number}: no answer";
    while (await Task.WhenAny(publish(number).WaitAsync(TimeSpan.FromSeconds(15))) is { IsCompletedSuccessfully: false } failed)
    {
        failures[client] = $"message {number}: {failed.Exception?.InnerException?.Message}";
        await retry.WaitForNextTickAsync();
    }

    failures.TryRemove(client, out _);
}

void GiveUp()
{
    foreach ((string name, int client) in ((string[])["RabbitMQ.Client", "MassTransit", "EasyNetQ"]).Select((n, i) => (n, i)))
    {
        int[] missing = [.. Enumerable.Range(0, Count).Where(number => !received.ContainsKey((name, number)))];
        Console.Error.WriteLine(
            $"{name}: {missing.Length} messages have not come ({string.Join(", ", missing.Take(5))}); "
            + $"publishes: {failures.GetValueOrDefault(client, "all confirmed")}");
    }

    Environment.Exit(1);
}

// This client reconnects to another node, and declares its server-named queue and the binding again.
async Task<Func<int, Task>> StartClientAsync()
{
    List<AmqpTcpEndpoint> nodes = [AmqpTcpEndpoint.Parse(leader)];
    IConnection connection = await new ConnectionFactory().CreateConnectionAsync(new Nodes(nodes), "with-dotnet");
    nodes[0] = AmqpTcpEndpoint.Parse(others[0]);
    IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
    await channel.QueueDeclareAsync("with-dotnet", durable: true, exclusive: false, autoDelete: false);
    await channel.QueueBindAsync(await channel.QueueDeclareAsync(), "amq.direct", "with-dotnet");
    var consumer = new AsyncEventingBasicConsumer(channel);
    consumer.ReceivedAsync += async (_, message) =>
    {
        received[("RabbitMQ.Client", BitConverter.ToInt32(message.Body.Span))] = true;
        await channel.BasicAckAsync(message.DeliveryTag, multiple: false);
    };
    await channel.BasicConsumeAsync("with-dotnet", autoAck: false, consumer);
    return async number =>
    {
        await channel.BasicPublishAsync("amq.direct", "with-dotnet", mandatory: true, BitConverter.GetBytes(number));
        await channel.BasicPublishAsync("", "with-dotnet", BitConverter.GetBytes(number));
    };
}

async Task<Func<int, Task>> StartMassTransitAsync()
{
    IBusControl bus = Bus.Factory.CreateUsingRabbitMq(configurator =>
    {
        configurator.Host("raftmq", "/", host => host.UseCluster(nodes => Array.ForEach([leader, .. others], nodes.Node)));
        configurator.ReceiveEndpoint("with-masstransit", endpoint => endpoint.Handler<Order>(
            order => Task.FromResult(received[("MassTransit", order.Message.Number)] = true)));
    });
    await bus.StartAsync();
    return number => bus.Publish(new Order(number));
}

// EasyNetQ chooses among nodes at random. So it gets only the address of the leader, and waits for its restart.
async Task<Func<int, Task>> StartEasyNetQAsync()
{
    IServiceCollection services = new ServiceCollection().AddLogging();
    services.AddEasyNetQ($"host={leader};publisherConfirms=true").UseSystemTextJson();
    IPubSub bus = services.BuildServiceProvider().GetRequiredService<EasyNetQ.IBus>().PubSub;
    await bus.SubscribeAsync<Order>("with-easynetq", order => received[("EasyNetQ", order.Number)] = true);
    return number => bus.PublishAsync(new Order(number));
}

namespace WithDotnet
{
    public sealed record Order(int Number);

    internal sealed class Nodes(List<AmqpTcpEndpoint> nodes) : IEndpointResolver
    {
        public IEnumerable<AmqpTcpEndpoint> All() => nodes;
    }
}
