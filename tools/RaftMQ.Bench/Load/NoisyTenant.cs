using System.Diagnostics;
using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Bench.Load;

/// <summary>A client that tries to overload the cluster from its own virtual host, with too much work or memory use.</summary>
internal sealed class NoisyTenant
{
    private const string VirtualHost = "noisy";

    private readonly int _httpPort;
    private readonly TimeSpan _duration;
    private readonly ConnectionFactory _factory;

    /// <summary>Creates the virtual host.</summary>
    /// <param name="httpPort">The HTTP port of a node.</param>
    /// <param name="amqpPort">The AMQP port of the same node.</param>
    /// <param name="duration">How long a load continues after the topology is declared.</param>
    public NoisyTenant(int httpPort, int amqpPort, TimeSpan duration)
    {
        (_httpPort, _duration) = (httpPort, duration);
        _factory = new ConnectionFactory
        {
            HostName = "127.0.0.1",
            Port = amqpPort,
            VirtualHost = VirtualHost,
            AutomaticRecoveryEnabled = false,
        };
        using var client = new QueueClient(httpPort);
        client.Send(HttpConnection.Request("PUT", $"/v1/vhosts/{VirtualHost}", "{}"));
    }

    /// <summary>The kinds of overload, by name. Each function runs the load and returns a description for the report.</summary>
    public static IReadOnlyDictionary<string, Func<NoisyTenant, Task<string>>> Loads { get; } =
        new OrderedDictionary<string, Func<NoisyTenant, Task<string>>>
        {
            ["fan-out"] = tenant => tenant.FanOutAsync(),
            ["dead-letters"] = tenant => tenant.MultiplyDeadLettersAsync(),
            ["leak"] = tenant => tenant.LeakQueuesAsync(),
            ["headers"] = tenant => tenant.CompareHeadersAsync(),
        };

    /// <summary>Publishes to a fanout exchange with 4,000 queues. Each request has 1,000 messages.</summary>
    private async Task<string> FanOutAsync()
    {
        await using IConnection connection = await _factory.CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await DeclareFanoutAsync(channel, "broadcast", 4_000, []);
        return PublishAgainAndAgain("broadcast", messages: 1_000);
    }

    /// <summary>Publishes one message. Each of seven layers of dead-letter queues multiplies the messages by 16.</summary>
    private async Task<string> MultiplyDeadLettersAsync()
    {
        const int Layers = 7;
        await using IConnection connection = await _factory.CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        for (int layer = 1; layer <= Layers; layer++)
        {
            await DeclareFanoutAsync(channel, $"layer-{layer}", 16, layer == Layers ? []
                : new() { ["x-message-ttl"] = 0, ["x-dead-letter-exchange"] = $"layer-{layer + 1}" });
        }

        await channel.BasicPublishAsync("layer-1", "", "x"u8.ToArray());
        await Task.Delay(_duration);
        using var client = new QueueClient(_httpPort);
        using var node = JsonDocument.Parse(client.Send(HttpConnection.Request("GET", "/v1/node")));
        return $"{node.RootElement.GetProperty("messages").GetInt64():N0} messages in the cluster";
    }

    /// <summary>Declares queues on twenty connections until the broker refuses the declarations.</summary>
    private async Task<string> LeakQueuesAsync()
    {
        int[] declared = await Task.WhenAll(Enumerable.Range(0, 20).Select(async part =>
        {
            await using IConnection connection = await _factory.CreateConnectionAsync();
            await using IChannel channel = await connection.CreateChannelAsync();
            var expires = new Dictionary<string, object?> { ["x-expires"] = 86_400_000 };
            int count = 0;
            try
            {
                for (; count < 2_500; count++)
                {
                    await channel.QueueDeclareAsync($"result-{part}-{count}", true, false, false, expires);
                }
            }
            catch (OperationInterruptedException refusal) when (refusal.ShutdownReason?.ReplyCode == Constants.PreconditionFailed)
            {
                // The virtual host has reached its quota.
            }

            return count;
        }));
        using var client = new QueueClient(_httpPort);
        client.Send(HttpConnection.Request("PUT", "/v1/queues/reply", "{}"));
        return $"{declared.Sum():N0} queues";
    }

    /// <summary>
    /// Publishes to a headers exchange that has up to 200 bindings with 1,500 arguments each. Each request has 200 messages.
    /// </summary>
    private async Task<string> CompareHeadersAsync()
    {
        await using IConnection connection = await _factory.CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.ExchangeDeclareAsync("picky", ExchangeType.Headers, durable: true);
        await channel.QueueDeclareAsync("picky", durable: true, exclusive: false, autoDelete: false);
        int bound = 0;
        try
        {
            for (; bound < 200; bound++)
            {
                var arguments = Enumerable.Range(0, 1_500).ToDictionary(number => $"h{number}", _ => (object?)bound);
                arguments["x-match"] = "any";
                await channel.QueueBindAsync("picky", "picky", "", arguments);
            }
        }
        catch (OperationInterruptedException refusal) when (refusal.ShutdownReason?.ReplyCode == Constants.PreconditionFailed)
        {
            // The virtual host has reached its quota.
        }

        return $"{bound} bindings, {PublishAgainAndAgain("picky", messages: 200)}";
    }

    private static async Task DeclareFanoutAsync(
        IChannel channel, string exchange, int queues, Dictionary<string, object?> arguments)
    {
        await channel.ExchangeDeclareAsync(exchange, ExchangeType.Fanout, durable: true);
        for (int number = 0; number < queues; number++)
        {
            await channel.QueueDeclareAsync($"{exchange}-{number}", true, false, false, arguments);
            await channel.QueueBindAsync($"{exchange}-{number}", exchange, "");
        }
    }

    private string PublishAgainAndAgain(string exchange, int messages)
    {
        string list = string.Join(',', Enumerable.Repeat("""{"body":"x","headers":{"a":1}}""", messages));
        byte[] request = HttpConnection.Request(
            "POST", $"/v1/exchanges/{exchange}/messages?vhost={VirtualHost}", $$"""{"messages":[{{list}}]}""");
        using var connection = new HttpConnection(_httpPort, AmqpClient.Patience);
        var statuses = new List<int>();
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < _duration;)
        {
            statuses.Add(connection.Exchange(request).Status);
        }

        return string.Join(", ", statuses.CountBy(status => status).Select(pair => $"{pair.Value:N0} × status {pair.Key}"));
    }
}
