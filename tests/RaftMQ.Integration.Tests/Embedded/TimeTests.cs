using System.Text.Json;
using System.Threading.Channels;
using RabbitMQ.Client;
using RaftMQ.Client;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

public sealed class TimeTests
{
    [Theory]
    [InlineData("10Y", 0)]
    [InlineData("20Y", 1)]
    public async Task An_age_above_ten_years_is_accepted_and_not_cut(string age, uint left)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("log", new() { ["x-queue-type"] = "stream", ["x-max-age"] = age });
        await channel.PublishAsync("log", "old");

        await broker.AdvanceTimeAsync(TimeSpan.FromDays(2_000));
        await broker.AdvanceTimeAsync(TimeSpan.FromDays(2_000));

        (await channel.MessageCountAsync("log")).ShouldBe(left);
    }

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Each_delay_ends_at_its_time(int nodes)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = nodes });
        await broker.Client.CreateQueueAsync("orders");
        foreach (int hours in (int[])[5, 1, 4, 2, 3, 9])
        {
            await broker.PublishAsync("orders", $"{hours}", hours * Hour);
        }

        await broker.AdvanceTimeAsync(0.9 * Hour);
        (await broker.DrainAsync("orders")).ShouldBeEmpty();
        await broker.AdvanceTimeAsync(0.1 * Hour);
        (await broker.DrainAsync("orders")).ShouldBe(["1"]);
        await Task.WhenAll(broker.AdvanceTimeAsync(2 * Hour), broker.AdvanceTimeAsync(2 * Hour));
        (await broker.DrainAsync("orders")).ShouldBe(["2", "3", "4", "5"], ignoreOrder: true);
        (await broker.Client.GetQueueAsync("orders")).Delayed.ShouldBe(1);
    }

    [Fact]
    public async Task A_lease_and_a_retry_end()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        await broker.Client.CreateQueueAsync("orders");
        await broker.Client.PublishAsync("orders", "forgotten");
        await broker.Client.PublishAsync("orders", "failed");
        IReadOnlyList<ReceivedMessage> held = await broker.Client.ReceiveAsync("orders", 2, visibilityTimeout: 2 * Hour);
        await broker.Client.FailAsync(held[1], Hour);

        await broker.AdvanceTimeAsync(Hour, waitForConsumers: false);
        (await broker.DrainAsync("orders")).ShouldBe(["failed"]);
        await broker.AdvanceTimeAsync(1.1 * Hour, waitForConsumers: false);
        (await broker.DrainAsync("orders")).ShouldBe(["forgotten"]);
    }

    [Fact]
    public async Task A_dead_letter_starts_its_next_wait_when_the_last_one_ends()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("wait4");
        for (int i = 3; i >= 0; i--)
        {
            await channel.DeclareAsync($"wait{i}", new()
            {
                ["x-message-ttl"] = 3_600_000,
                ["x-dead-letter-exchange"] = "",
                ["x-dead-letter-routing-key"] = $"wait{i + 1}",
            });
        }

        await Task.WhenAll(Enumerable.Range(0, 500).Select(i => channel.PublishAsync("wait0", $"{i}").AsTask()));
        await broker.AdvanceTimeAsync(3.5 * Hour);
        (await channel.MessageCountAsync("wait3")).ShouldBe(500u);
        await broker.AdvanceTimeAsync(0.6 * Hour);
        (await channel.MessageCountAsync("wait4")).ShouldBe(500u);
    }

    [Fact]
    public async Task A_running_consumer_sees_each_retry_once_within_one_advance()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { IdleTimeout = Eventually.Patience });
        await broker.Client.CreateQueueAsync("orders", new() { RetryDelay = TimeSpan.FromMinutes(10), RetryFactor = 1 });
        await broker.Client.CreateQueueAsync("work");
        var seen = Channel.CreateUnbounded<long>();
        using var stop = new CancellationTokenSource();
        Task loop = broker.Client.ConsumeAsync("orders", HandleAsync, new() { Concurrency = 4 }, stop.Token);
        await broker.Client.PublishAsync("orders", "never works");
        (await seen.Reader.ReadAsync()).ShouldBe(0);

        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(30));

        await stop.CancelAsync();
        await loop;
        seen.Writer.Complete();
        (await seen.Reader.ReadAllAsync().ToListAsync()).ShouldBe([1, 2, 3]);

        async Task HandleAsync(ReceivedMessage message, CancellationToken cancellation)
        {
            // This work needs more log entries than a step of the advance.
            for (int i = 0; i < 100; i++)
            {
                await broker.Client.PublishAsync("work", message.Text, null, cancellation);
            }

            seen.Writer.TryWrite(message.Failures);
            throw new InvalidOperationException(message.Text);
        }
    }

    [Fact]
    public async Task A_year_causes_no_election_and_closes_nothing()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        await using IConnection connection = await Clients.ConnectAsync(broker.Nodes.First(n => n != broker.Leader).AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        string exclusive = await channel.QueueDeclareAsync();
        await channel.PublishAsync(exclusive, "held");
        BasicGetResult held = (await channel.BasicGetAsync(exclusive, autoAck: false))!;
        await channel.DeclareAsync("unused", new() { ["x-expires"] = 3_600_000 });
        long term = await TermAsync(broker);

        await broker.AdvanceTimeAsync(TimeSpan.FromDays(365), waitForConsumers: false);

        (await channel.MessageCountAsync(exclusive)).ShouldBe(0u, "the client still holds the message");
        await channel.BasicAckAsync(held.DeliveryTag, multiple: false);
        await channel.PublishAsync(exclusive, "still open");
        (await TermAsync(broker)).ShouldBe(term);
        await Should.ThrowAsync<RaftMQException>(broker.Client.GetQueueAsync("unused"));
    }

    [Fact]
    public async Task Dates_and_delays_keep_the_advanced_time_after_a_fail_over_and_a_restart()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        await broker.Client.CreateQueueAsync("orders");
        await broker.PublishAsync("orders", "late", 25 * Hour);
        await broker.AdvanceTimeAsync(24 * Hour);
        await broker.Leader.KillAsync();
        await Task.WhenAll(broker.Nodes.Select(node => node.KillAsync()));
        foreach (EmbeddedNode node in broker.Nodes)
        {
            await node.RestartAsync();
        }

        await broker.Client.PublishAsync("orders", "now");
        ReceivedMessage message = (await broker.Client.ReceiveAsync("orders", 10)).ShouldHaveSingleItem();
        message.PublishedAt.ShouldBe(DateTimeOffset.UtcNow + (24 * Hour), tolerance: Eventually.Patience);
        await broker.Client.AcceptAsync(message);
        await broker.AdvanceTimeAsync(Hour);
        (await broker.DrainAsync("orders")).ShouldBe(["late"]);
    }

    /// <summary>Otherwise the calendar of the log would go back to the real date half a minute later.</summary>
    [Fact]
    public async Task The_wall_clock_of_the_nodes_advances_too()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        using var http = new HttpClient { BaseAddress = broker.HttpUri };

        await broker.AdvanceTimeAsync(24 * Hour);

        long timeMs = (long)System.Text.Json.Nodes.JsonNode.Parse(await http.GetStringAsync("v1/overview"))!["timeMs"]!;
        DateTimeOffset.FromUnixTimeMilliseconds(timeMs).ShouldBe(DateTimeOffset.UtcNow + (24 * Hour), tolerance: Hour);
    }

    [Fact]
    public async Task Time_does_not_go_back_and_needs_a_leader()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        await Should.ThrowAsync<ArgumentOutOfRangeException>(broker.AdvanceTimeAsync(-Hour));
        await Should.ThrowAsync<ArgumentOutOfRangeException>(broker.AdvanceTimeAsync(TimeSpan.MaxValue));
        await broker.Leader.KillAsync();
        (await Should.ThrowAsync<InvalidOperationException>(broker.AdvanceTimeAsync(Hour))).Message.ShouldContain("0 of 1");
    }

    private static async Task<long> TermAsync(EmbeddedBroker broker)
    {
        using var http = new HttpClient();
        return JsonElement.Parse(await http.GetStringAsync(new Uri(broker.HttpUri, "/status"))).GetProperty("term").GetInt64();
    }
}
