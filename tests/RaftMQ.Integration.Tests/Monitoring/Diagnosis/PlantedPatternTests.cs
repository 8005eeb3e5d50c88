using System.Text.Json;
using MQTTnet;
using MQTTnet.Protocol;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Integration.Tests.Embedded;

namespace RaftMQ.Integration.Tests.Monitoring.Diagnosis;

/// <summary>
/// The faults and the healthy patterns that trials have planted, side by side in one broker for 15 minutes of a fake clock. The
/// names of all queues and exchanges of a pattern begin with the name of the pattern.
/// </summary>
public sealed class PlantedPatternTests : MqttScene
{
    private const int Start = 300;
    private const int End = 900;

    /// <summary>The state that each pattern must warn with; null for a healthy pattern.</summary>
    private readonly Dictionary<string, string?> _expected = [];

    private Company _company = null!;

    [Fact]
    public async Task Each_fault_warns_and_no_healthy_pattern_ever_does()
    {
        await using Company company = _company = new Company(Broker.AmqpUri);
        await PlantStoppedFlowsAsync();
        await PlantWaitsAsync();
        await PlantLossesAsync();
        await AddHealthyFlowsAsync();
        await AddHealthyWaitsAsync();
        await AddHealthyDropsAsync();
        AddDevices();

        HashSet<(string Pattern, string State)> warnings = [];
        for (int second = 0; second <= End; second += Company.TickSeconds)
        {
            await company.TickAsync(second);
            await Broker.AdvanceTimeAsync(TimeSpan.FromSeconds(Company.TickSeconds), waitForConsumers: false);
            warnings.UnionWith(second % 30 == 0 ? await WarningsAsync() : []);
        }

        ILookup<bool, string> patterns = _expected.ToLookup(each => each.Value is null, each => each.Key);
        string[] missed = [.. patterns[false].Where(fault => !warnings.Contains((fault, _expected[fault]!)))];
        (string Pattern, string State)[] wrong = [.. warnings.Where(each => _expected[each.Pattern] is null)];
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"faults that warn: {patterns[false].Count() - missed.Length} of {patterns[false].Count()}; healthy patterns that "
            + $"warn: {wrong.DistinctBy(each => each.Pattern).Count()} of {patterns[true].Count()}");
        ((string[])[.. missed.Select(fault => $"missed {fault}"), .. wrong.Select(each => $"wrong {each}")]).ShouldBeEmpty();
    }

    private string Pattern(string name, string? state = null)
    {
        _expected.Add(name, state);
        return name;
    }

    /// <summary>A queue with a publisher that sends two messages in each tick.</summary>
    private async Task<string> FedAsync(string name, string? state, Dictionary<string, object?>? arguments = null, int count = 2)
    {
        await _company.DeclareAsync(Pattern(name, state), arguments);
        _company.Publish($"{name}-publisher", "", name, count);
        return name;
    }

    /// <summary>A queue with a worker, behind an exchange of the same name.</summary>
    private async Task<string> BoundAsync(string name, string? state, string key, int until = Company.Never)
    {
        await _company.DeclareAsync(Pattern(name, state), exchange: name, keys: key);
        _company.Work(name, until: until);
        return name;
    }

    private async Task AuditAsync(string name)
    {
        await _company.DeclareAsync($"{name}.audit", exchange: name, keys: "#");
        _company.Work($"{name}.audit");
    }

    private async Task UnbindAsync(string name, string key) =>
        await (await _company.ChannelOfAsync("setup")).QueueUnbindAsync(name, name, key);

    private Task<JsonElement> LimitAsync(string pattern, int length) => SendAsync(
        $"PUT /api/policies/%2F/{length}", new { pattern, definition = new Dictionary<string, int> { ["max-length"] = length } });

    private async Task PlantStoppedFlowsAsync()
    {
        await AuditAsync(await BoundAsync("renamed", "stopped", "user.registered"));
        _company.Publish("accounts-1", "renamed", "user.registered", until: Start);
        _company.Publish("accounts-2", "renamed", "account.created", from: Start);

        await BoundAsync("unbound", "stopped", "order.paid");
        await _company.DeclareAsync("unbound.other", exchange: "unbound", keys: "order.paid");
        _company.Work("unbound.other");
        _company.Publish("shop", "unbound", "order.paid");
        _company.At(Start, () => UnbindAsync("unbound", "order.paid"));

        await AuditAsync(await BoundAsync("wildcard", "stopped", "parcel.*"));
        _company.Publish("depot", "wildcard", "parcel.eu.sent");

        await _company.DeclareAsync(Pattern("invoices", "stopped"), exchange: "invoices.events");
        _company.Work("invoices");
        _company.Publish("billing", "invoices.events", "invoice.created");

        await BoundAsync("typo", "unroutable", "bike.returned");
        _company.Publish("docks", "typo", "bike.returned", until: Start);
        _company.Publish("docks", "typo", "bike.retunred", from: Start);
    }

    private async Task PlantWaitsAsync()
    {
        _company.Work(await FedAsync("slowed", "growing", count: 4), pace: now => now < Start ? 100 : 1);
        _company.Work(await FedAsync("undersized", "growing", count: 4), pace: _ => 2, prefetch: 0);
        _company.Work(await FedAsync("departed", "no-consumer"), until: Start);
        _company.Work(await FedAsync("hung", "stalled-consumer"), pace: now => now < Start ? 100 : 0);
        _company.Work(await FedAsync("forgetful", "stalled-consumer"), pace: _ => 0, prefetch: 0);

        await FedAsync("receipts", "no-consumer");
        await _company.DeclareAsync("receipts_");
        _company.Work("receipts_");

        await FedAsync("refunds", "no-consumer");
        _company.Each(async now =>
        {
            IChannel channel = await _company.ChannelOfAsync("refunder");
            Dictionary<string, object?> other = new() { ["x-max-priority"] = 5 };
            await (now is >= Start and < Start + 30
                ? Should.ThrowAsync<OperationInterruptedException>(
                    channel.QueueDeclareAsync("refunds", true, false, false, other))
                : Task.CompletedTask);
        });
    }

    private async Task PlantLossesAsync()
    {
        await _company.DeclareAsync(Pattern("milliseconds", "losing"));
        _company.Publish("maps", "", "milliseconds", count: 4, expiration: "60");
        _company.Work("milliseconds", pace: _ => 1, prefetch: 1);

        _company.Work(await FedAsync("catalogs", "losing", count: 4), until: Start);
        await LimitAsync("alogs", 50);

        _company.Work(await FedAsync("rejecting", "losing"), rejects: number => number > 100 && number % 2 == 0);
        _company.Work(
            await FedAsync("overrun", "losing", new() { ["x-max-length"] = 30 }, count: 4), pace: now => now < Start ? 100 : 1);

        await _company.DeclareAsync("broken.failed");
        _company.Work(await FedAsync("broken", "dead-letters", Company.DeadLettersTo("broken.failed")), rejects: n => n > 120);
    }

    private async Task AddHealthyFlowsAsync()
    {
        await BoundAsync("moved", null, "bike.broken", until: Start + 60);
        _company.Publish("workshop", "moved", "bike.broken");
        _company.At(Start, () => _company.DeclareAsync("moved.new", exchange: "moved", keys: "bike.broken"));
        _company.Work("moved.new", from: Start);
        _company.At(Start + 10, () => UnbindAsync("moved", "bike.broken"));

        await BoundAsync("retired", null, "page.viewed", until: Start);
        _company.Publish("web", "retired", "page.viewed");
        _company.At(Start, async () => await (await _company.ChannelOfAsync("setup")).QueueDeleteAsync("retired"));

        await AuditAsync(await BoundAsync("campaign", null, "letter.sent"));
        _company.Publish("marketing", "campaign", "click.seen");
        _company.Publish("marketing", "campaign", "letter.sent", from: 120, until: Start);

        // A key that ends while its service goes on may be a fault, or the end of a promotion. So it is only a notice.
        await BoundAsync("promotion", null, "sale.offered");
        _company.Publish("offers", "promotion", "sale.offered", until: Start);
        _company.Publish("offers", "promotion", "price.changed");

        await BoundAsync("phases", null, "load.customers");
        await _company.DeclareAsync("phases.second", exchange: "phases", keys: "load.prices");
        _company.Work("phases.second");
        _company.Publish("importer", "phases", "load.customers", until: Start);
        _company.Publish("importer", "phases", "load.prices", from: Start, until: 2 * Start);

        await BoundAsync("rare", null, "lock.*.alarm");
        _company.Publish("locks", "rare", "lock.17.opened");

        await BoundAsync("versions", null, "tour.*");
        _company.Publish("tours", "versions", "tour.v1", until: Start);
        _company.Publish("tours", "versions", "tour.v2", from: Start);
    }

    private async Task AddHealthyWaitsAsync()
    {
        await FedAsync("nightly", null);

        await FedAsync("cron", null);
        foreach (int second in (int[])[240, 480, 720])
        {
            _company.Work("cron", second, until: second + 10, prefetch: 0);
        }

        await _company.DeclareAsync(Pattern("burst"));
        _company.Publish("reports", "", "burst", count: 100, from: 60, until: 70);
        _company.Publish("reports", "", "burst", count: 1);
        _company.Work("burst", pace: _ => 2);

        _company.Work(await FedAsync("deployed", null), until: Start);
        _company.Work("deployed", from: Start + 90);

        await _company.DeclareAsync(Pattern("videos"));
        _company.Publish("uploads", "", "videos", count: 3, until: 5);
        _company.Work("videos", pace: now => now is 420 or 840 ? 1 : 0, prefetch: 1);

        await FedAsync("maintenance", null);
        _company.Work("maintenance");
        _company.At(Start, () => SendAsync("POST /v1/queues/maintenance/pause"));
        _company.At(Start + 180, () => SendAsync("POST /v1/queues/maintenance/resume"));
    }

    private async Task AddHealthyDropsAsync()
    {
        await FedAsync("lastlines", null, new() { ["x-max-length"] = 200 }, count: 4);
        _company.Work(await FedAsync("positions", null, new() { ["x-message-ttl"] = 5_000 }), until: Start);
        _company.Work(await FedAsync("prices", null, new() { ["x-max-length"] = 20 }, count: 4), pace: _ => 1, prefetch: 1);
        _company.Work(await FedAsync("validated", null, count: 4), rejects: number => number % 50 == 25);

        await FedAsync("metrics", null);
        await LimitAsync("^metrics", 60);

        await _company.DeclareAsync("checked.failed");
        _company.Work(await FedAsync("checked", null, Company.DeadLettersTo("checked.failed"), 4), rejects: n => n % 50 == 25);

        await _company.DeclareAsync("later.due");
        _company.Work("later.due");
        await FedAsync("later", null, new(Company.DeadLettersTo("later.due")) { ["x-message-ttl"] = 180_000 });

        _company.Work(await FedAsync("muted", null, new() { ["x-mute-warnings"] = "growing, no-consumer" }), until: Start);
    }

    private void AddDevices()
    {
        Pattern("mqtt-subscription-sleeper");
        Pattern("mqtt-subscription-backend", "stopped");
        _company.At(0, async () => await (await ConnectAsync("backend", isClean: false)).SubscribeAsync("minibar/+/sale"));
        var minibar = new Lazy<Task<MqttDevice>>(() => ConnectAsync("minibar", isClean: true));
        Pattern("mqtt-subscription-minibar");
        _company.Each(async now => await (await minibar.Value).PublishAsync($"{(now < Start ? "" : "/")}minibar/7/sale", "cola"));
        Pattern("mqtt-subscription-ingest", "no-consumer");
        Pattern("mqtt-subscription-vehicle");
        SubscribeUntilStart("ingest", "meters/#");
        SubscribeUntilStart("vehicle", "commands/9");
        _company.Each(async now =>
        {
            MqttDevice device = await minibar.Value;
            for (int i = 0; i < 5; i++)
            {
                await device.PublishAsync("meters/3", "17");
                await (now < Start || i + (now % 100) == 0 ? device.PublishAsync("commands/9", "open") : Task.CompletedTask);
            }
        });
        Pattern("mqtt-subscription-twins", "shared-client-id");
        _company.Each(async now =>
        {
            foreach (string id in now is < Start or > Start + 90 ? [] : (string[])["twins", "twins", "sleeper"])
            {
                await (await ConnectAsync(id, isClean: true)).PublishAsync("doors/17", "closed");
            }
        });
    }

    private void SubscribeUntilStart(string id, string filter)
    {
        IMqttClient client = new MqttClientFactory().CreateMqttClient();
        _company.At(0, async () =>
        {
            await client.ConnectAsync(new MqttClientOptionsBuilder().WithTcpServer(Broker.MqttUri.Host, Broker.MqttUri.Port)
                .WithClientId(id).WithCleanStart(false).WithSessionExpiryInterval(86_400).WithNoKeepAlive().Build());
            await client.SubscribeAsync(filter, MqttQualityOfServiceLevel.AtLeastOnce);
        });
        _company.At(Start, async () =>
        {
            using (client)
            {
                await client.DisconnectAsync(new MqttClientDisconnectOptions { SessionExpiryInterval = 86_400 });
            }
        });
    }

    private async Task<IEnumerable<(string Pattern, string State)>> WarningsAsync()
    {
        JsonElement queues = await GetAsync("/v1/queues?diagnose=true&limit=100", "queues");
        JsonElement exchanges = await GetAsync("/v1/exchanges", "exchanges");
        return
            from subject in queues.EnumerateArray().Select(each => (each.GetProperty("queue"), each.GetProperty("diagnosis")))
                .Concat(exchanges.EnumerateArray().Select(each => (each.GetProperty("exchange"), each)))
            from finding in subject.Item2.GetProperty("findings").EnumerateArray()
            where $"{finding.GetProperty("severity")}" == "warning" && !finding.TryGetProperty("muted", out _)
            select (_expected.Keys.Single(name => $"{subject.Item1}".StartsWith(name, StringComparison.Ordinal)),
                $"{finding.GetProperty("state")}");
    }
}
