using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>
/// The cluster of a small shop, for all tests that do not stop nodes. The tests must not change the queues of the shop. The
/// cluster starts on first use.
/// </summary>
public sealed class SharedCluster : IAsyncDisposable
{
    private static readonly string[] Queues =
        ["orders", "orders.failed", "invoices", "mails", "shipping", "statistics", "thumbnails", "unrouted"];

    private readonly List<IConnection> _clients = [];
    private ConsoleCluster? _cluster;
    private Task? _start;

    public async Task<ConsoleCluster> GetAsync()
    {
        _cluster ??= new ConsoleCluster();
        await (_start ??= StartAsync(_cluster));
        return _cluster;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(client => client.AbortAsync()));
        _cluster?.Dispose();
    }

    private async Task StartAsync(ConsoleCluster cluster)
    {
        await cluster.StartAsync();
        await Task.WhenAll(Queues.Select(queue => cluster.SendAsync($"PUT /v1/queues/{queue}")));
        await cluster.SendAsync("PATCH /v1/queues/orders", new { deadLetterQueue = "orders.failed", maxMessages = 100_000 });
        await Task.WhenAll(AddRoutesAsync(cluster), AddMessagesAsync(cluster), AddUsersAsync(cluster));
        await SubscribeAsync(await cluster.ConnectAsync("billing", node: 2, user: "shop"), "invoices", accepts: true);
        await SubscribeAsync(await cluster.ConnectAsync("warehouse", node: 3, user: "shop"), "orders", accepts: false);
    }

    private static async Task AddRoutesAsync(ConsoleCluster cluster)
    {
        await cluster.SendAsync("PUT /v1/exchanges/others", new { type = "fanout" });
        await cluster.SendAsync("PUT /v1/exchanges/events", new { type = "topic", alternateExchange = "others" });
        await cluster.SendAsync("PUT /v1/exchanges/media", new { type = "direct" });
        foreach (string binding in (string[])[
            "events orders order.created", "events invoices order.paid", "events shipping order.paid", "events mails user.*",
            "events statistics order.#", "media statistics uploaded", "media thumbnails uploaded", "others unrouted "])
        {
            string[] parts = binding.Split(' ');
            await cluster.SendAsync($"POST /v1/exchanges/{parts[0]}/bindings", new { queue = parts[1], routingKey = parts[2] });
        }
    }

    private static async Task AddMessagesAsync(ConsoleCluster cluster)
    {
        await cluster.SendAsync("POST /v1/queues/orders/messages", new
        {
            messages = Enumerable.Range(4_711, 240).Select(order => new
            {
                body = $$"""{"order": {{order}}, "items": [{"sku": "A-{{order % 97}}", "count": 2}], "total": 59.80}""",
                contentType = "application/json",
                headers = new { region = "eu" },
            }),
        });
        await cluster.SettleNextAsync("orders", "reject");
        await cluster.PublishAsync("mails", "to: nobody@example.com", "to: anna@example.com", "to: ben@example.com");
        await cluster.SettleNextAsync("mails", "reject");
        await cluster.SendAsync("POST /v1/queues/shipping/messages", new { body = "parcel 17", delayMs = 3_600_000 });
    }

    private static async Task AddUsersAsync(ConsoleCluster cluster)
    {
        await cluster.AddUserAsync("anna", "admin");
        await cluster.AddUserAsync("shop", "none");
        await cluster.SendAsync("PUT /v1/users/shop/permissions/%2F", new { write = "^events$", read = "^(orders|invoices)" });
        await cluster.SendAsync("POST /v1/tokens", new { user = "shop", description = "the web shop" });
    }

    private async Task SubscribeAsync(IConnection client, string queue, bool accepts)
    {
        _clients.Add(client);
        IChannel channel = await client.CreateChannelAsync();
        await channel.BasicQosAsync(0, 20, global: false);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, got) =>
            accepts ? channel.BasicAckAsync(got.DeliveryTag, false).AsTask() : Task.CompletedTask;
        await channel.BasicConsumeAsync(queue, autoAck: false, consumer);
    }
}

/// <summary>The tests that use the <see cref="SharedCluster"/>.</summary>
[CollectionDefinition(nameof(SharedCluster))]
public sealed class SharedClusterCollection : ICollectionFixture<SharedCluster>;
