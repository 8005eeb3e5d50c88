using System.Text.RegularExpressions;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>
/// An operator opens the overview, and learns where messages went (docs/troubleshooting.md#messages-are-missing).
/// </summary>
[Collection(nameof(SharedCluster))]
public sealed class LostMessageTests(Chromium chromium, SharedCluster shared) : IAsyncLifetime
{
    private ConsoleCluster _cluster = null!;
    private IConnection _client = null!;
    private IChannel _channel = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await shared.GetAsync();
        _client = await _cluster.ConnectAsync("planter");
        _channel = await _client.CreateChannelAsync(new CreateChannelOptions(true, true), Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _channel.QueueDeleteAsync("planted", cancellationToken: Token);
        await _channel.ExchangeDeleteAsync("planted", cancellationToken: Token);
        await _client.DisposeAsync();
    }

    [BrowserFact]
    public async Task A_worker_rejects_everything_and_the_dead_letter_exchange_has_a_typo()
    {
        await _channel.ExchangeDeclareAsync("planted", "fanout", cancellationToken: Token);
        await DeclareAsync(new() { ["x-dead-letter-exchange"] = "plantde" });
        await ConsumeAsync(delivery => _channel.BasicRejectAsync(delivery.DeliveryTag, requeue: false, Token));
        await PublishAsync("", "planted", 25);
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(1));

        await Expect(Problem(tab, "planted: " + Wording.Of("dead letters have nowhere to go")))
            .ToContainTextAsync(new Regex("\"plantde\".*\"planted\""));
        ILocator links = Problem(tab, "planted: 25 ").GetByRole(AriaRole.Link);
        await Expect(links).ToHaveTextAsync(["Open the trash", "Open the queue"]);
        await links.Last.ClickAsync();

        await Expect(tab.Card("Diagnosis").Locator(".badge")).ToHaveTextAsync(["losing", "no dead-letter route"]);
        await Expect(tab.Card("Recent drops")).ToContainTextAsync(Wording.Of("a consumer rejected the message"));
        await Expect(Fact(tab, "Dropped: rejected")).ToHaveTextAsync("25");
        await tab.ShouldLookRightAsync("losing");
    }

    [BrowserFact]
    public async Task A_typo_in_a_routing_key_is_shown_with_the_closest_binding_and_can_be_muted()
    {
        await DeclareAsync([]);
        await _channel.ExchangeDeclareAsync("planted", "topic", cancellationToken: Token);
        await _channel.QueueBindAsync("planted", "planted", "order.created", cancellationToken: Token);
        await PublishAsync("planted", "order.creatd", 85);
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(1));
        const string Hint = "\"order.created\"?";

        await Expect(Problem(tab, "planted: 85 ")).ToContainTextAsync(Hint);
        await Expect(tab.Card("Recent drops")).ToContainTextAsync(Hint);
        await tab.ShouldLookRightAsync("overview-drops");
        await Problem(tab, "exchange planted").GetByRole(AriaRole.Link).ClickAsync();
        await Expect(tab.Card("Recent drops").Locator("td .hint")).ToHaveTextAsync(["id m84", "4 B"]);
        await Expect(Fact(tab, "No route: dropped")).ToContainTextAsync("85 (");
        await tab.ShouldLookRightAsync("unroutable");
        await tab.ActAsync("Mute unroutable", "Muted");

        await Expect(tab.Card("Diagnosis").Locator(".badge")).ToHaveTextAsync("unroutable, muted");
        await tab.LoadAsync("overview");
        await Expect(tab.Card("Recent drops")).ToContainTextAsync(Hint);
        await Expect(Problem(tab, "exchange planted")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task Expired_messages_are_a_warning_although_some_are_ready()
    {
        await DeclareAsync([]);
        await PublishAsync("", "planted", 79, expiration: "1");
        await PublishAsync("", "planted", 3);
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(1));

        await Expect(Problem(tab, "planted: 79 ")).ToContainTextAsync(Wording.Of("the time to live ended"));
        await tab.Link("Queues").ClickAsync();

        await Expect(tab.Page.Locator("th[aria-sort=descending]")).ToHaveTextAsync("State");
        await Expect(tab.Page.Locator("tbody tr").First).ToContainTextAsync("losing");
        await tab.Link("planted").ClickAsync();
        await Expect(tab.Card("Diagnosis")).ToContainTextAsync(Wording.Of("nobody is receiving, with") + " 3 ");
        await Expect(Fact(tab, "Dropped: expired")).ToHaveTextAsync("79");
    }

    [BrowserFact]
    public async Task One_poison_message_is_reported_while_good_ones_are_acked()
    {
        await DeclareAsync([]);
        await ConsumeAsync(delivery => delivery.BasicProperties.MessageId == "m7"
            ? _channel.BasicNackAsync(delivery.DeliveryTag, multiple: false, requeue: true, Token)
            : _channel.BasicAckAsync(delivery.DeliveryTag, multiple: false, Token));
        await PublishAsync("", "planted", 50);
        await using Tab tab = await chromium.OpenConsoleAsync(_cluster.Url(1));

        await Expect(Problem(tab, "planted: message ")).ToContainTextAsync(Wording.Of("the queue has no failure limit"));
        await Expect(Problem(tab, "planted: message ").GetByText("Trace the message"))
            .ToHaveAttributeAsync("href", new Regex("^#/trace/[0-9]+-[0-9]+$"));
        await Problem(tab, "planted: message ").GetByText("Open the queue").ClickAsync();

        await Expect(tab.Card("Diagnosis").Locator(".badge.warning")).ToHaveTextAsync("failing");
        await Expect(Fact(tab, "Acked")).ToHaveTextAsync("49");
        await Expect(tab.Figure("Redelivered")).ToHaveTextAsync(new Regex("[1-9]"));
        await tab.Link("Trace the message").ClickAsync();
        await Expect(tab.Card("Message m7").Locator(".repeats").First).ToContainTextAsync(" times");
    }

    private static ILocator Problem(Tab tab, string text) => tab.Page.Locator(".health li.warning", new() { HasText = text });

    private static ILocator Fact(Tab tab, string name) =>
        tab.Card("Where the messages went").Locator("dl > div", new() { HasText = name }).Locator("dd");

    private async Task DeclareAsync(Dictionary<string, object?> arguments) =>
        await _channel.QueueDeclareAsync("planted", true, false, false, arguments, cancellationToken: Token);

    private async Task ConsumeAsync(Func<BasicDeliverEventArgs, ValueTask> settle)
    {
        var consumer = new AsyncEventingBasicConsumer(_channel);
        consumer.ReceivedAsync += (_, delivery) => settle(delivery).AsTask();
        await _channel.BasicConsumeAsync("planted", autoAck: false, consumer, Token);
    }

    private async Task PublishAsync(string exchange, string key, int count, string? expiration = null)
    {
        for (int i = 0; i < count; i++)
        {
            var properties = new BasicProperties { MessageId = $"m{i}", Expiration = expiration };
            await _channel.BasicPublishAsync(exchange, key, false, properties, new byte[4], Token);
        }
    }
}
