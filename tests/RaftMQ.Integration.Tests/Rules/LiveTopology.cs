using System.Text.Json.Nodes;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Http;
using static RaftMQ.Integration.Tests.Rules.RawChannel;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>Declares a <see cref="RandomTopology"/> on a broker, and remembers what a copy must show.</summary>
internal sealed class LiveTopology(Service service, FreshHost host, RawChannel channel, RandomTopology topology)
    : IAsyncDisposable
{
    private const string Password = "correct horse";

    private readonly HashSet<string> _exclusive = [];
    private readonly HashSet<string> _bindings = [];

    public FreshHost Host => host;

    /// <summary>Paths of the management API, with the fields that the item, or one item of the list, must have.</summary>
    public List<(string Path, JsonNode Fields)> Asked { get; } = [];

    /// <summary>The paths of <c>/v1</c> that must show the same for a copy.</summary>
    public List<string> Views { get; } = ["/v1/exchanges", "/v1/policies"];

    public int ExportedQueues => topology.Queues.Length - _exclusive.Count;

    public int ExportedBindings => _bindings.Count;

    private IEnumerable<string> Users => topology.Users.Select((_, place) => $"user-{place}-{host.Name}");

    public static async Task<LiveTopology> BuildAsync(Service service, RandomTopology topology)
    {
        FreshHost host = await FreshHost.CreateAsync(service);
        var live = new LiveTopology(service, host, await host.ConnectAsync(), topology);
        await live.SetHostAsync();
        await ForEachAsync(topology.Queues, live.DeclareQueueAsync);
        await ForEachAsync(topology.Exchanges, live.DeclareExchangeAsync);
        await ForEachAsync(topology.Bindings, (binding, _) => live.BindAsync(binding));
        await ForEachAsync(topology.Policies, live.SetPolicyAsync);
        await ForEachAsync(topology.Users, live.AddUserAsync);
        return live;
    }

    /// <summary>Requires that each user logs in to another broker with the same password and role.</summary>
    public async Task CheckLoginsAsync(Service copy)
    {
        foreach (string user in Users)
        {
            (await WhoAmIAsync(copy, user)).ShouldBe(await WhoAmIAsync(service, user));
        }
    }

    public async Task DeleteFromAsync(Service broker)
    {
        var doomed = new FreshHost(broker, host.Name);
        await doomed.PostAsync("/api/users/bulk-delete", new { users = Users });
        await doomed.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        channel.Dispose();
        await DeleteFromAsync(service);
    }

    private static async Task ForEachAsync<T>(T[] items, Func<T, int, Task> create)
    {
        for (int place = 0; place < items.Length; place++)
        {
            await create(items[place], place);
        }
    }

    private static async Task<string> WhoAmIAsync(Service broker, string user)
    {
        broker.Login = $"{user}:{Password}";
        Reply reply = await broker.Get("/v1/whoami");
        broker.Login = FreshHost.Guest;
        reply.Status.ShouldBe(200);
        return reply.Body;
    }

    private static Dictionary<string, object?> TableOf(IEnumerable<Setting> settings, string queueType = "") => settings
        .Where(setting => setting.Types?.Contains(queueType, StringComparison.Ordinal) != false)
        .ToDictionary(setting => setting.Name, setting => setting.Value);

    private void Expect(string path, object fields) => Asked.Add((path, JsonNode.Parse(FreshHost.JsonOf(fields))!));

    private async Task PutAndExpectAsync(string path, object fields)
    {
        await host.PutAsync(path, fields);
        Expect(path, fields);
    }

    private async Task SetHostAsync()
    {
        await PutAndExpectAsync(
            "/api/vhosts/~", new { description = "Zoë's", tags = topology.Tags, default_queue_type = topology.DefaultQueueType });
        foreach (Setting limit in topology.Limits)
        {
            await host.PutAsync($"/api/vhost-limits/~/{limit.Name}", new { value = limit.Value });
            Expect("/api/vhost-limits/~", new { value = TableOf(topology.Limits) });
        }
    }

    private async Task DeclareQueueAsync(RandomQueue queue, int place)
    {
        string name = $"item{place}";
        Lifetime lifetime = queue switch
        {
            { Api: MadeWith.V1 } or { Type: "quorum" or "stream" } => Lifetime.Durable,
            { Api: MadeWith.Management, Lifetime: Lifetime.Exclusive } => Lifetime.Durable,
            _ => queue.Lifetime,
        };
        string type = queue.Type ?? (lifetime == Lifetime.Durable ? topology.DefaultQueueType : "classic");
        Dictionary<string, object?> arguments = TableOf(queue.Api == MadeWith.V1 ? [] : queue.Arguments, type);
        if (queue.Type is not null)
        {
            arguments["x-queue-type"] = type;
        }

        var fields = new { durable = lifetime != Lifetime.Transient, auto_delete = lifetime == Lifetime.AutoDelete, arguments };
        byte flags = Bits(false, fields.durable, lifetime == Lifetime.Exclusive, fields.auto_delete);
        await (queue.Api switch
        {
            MadeWith.Amqp => (Task)channel.CallAsync(AmqpMethod.QueueDeclare, Ticket, name, flags, FieldTable.Of(arguments)),
            MadeWith.Management => host.PutAsync($"/api/queues/~/{name}", fields),
            _ => host.PutAsync($"/v1/queues/{name}", new { type = queue.Type }),
        });
        if (lifetime == Lifetime.Exclusive)
        {
            _exclusive.Add(name);
            return;
        }

        if (TableOf(queue.Overrides, type) is { Count: > 0 } overrides)
        {
            await host.SendAsync(HttpMethod.Patch, $"/v1/queues/{name}", overrides);
        }

        arguments["x-queue-type"] = type;
        Expect($"/api/queues/~/{name}", fields);
        Views.Add($"/v1/queues/{name}");
    }

    private async Task DeclareExchangeAsync(RandomExchange exchange, int place)
    {
        string name = $"item{place}";
        bool delayed = exchange.Features.Contains(ExchangeFeature.Delayed);
        string? alternateExchange = exchange.Features.Contains(ExchangeFeature.Alternate) ? "item1" : null;
        string? hashHeader =
            exchange.Type == "x-consistent-hash" && exchange.Features.Contains(ExchangeFeature.HashHeader) ? "customer" : null;
        Setting[] arguments =
        [
            new("x-delayed-type", delayed ? exchange.Type : null), new("alternate-exchange", alternateExchange),
            new("hash-header", hashHeader),
        ];
        var fields = new
        {
            type = delayed ? "x-delayed-message" : exchange.Type,
            durable = exchange.Api == MadeWith.V1 || !exchange.Features.Contains(ExchangeFeature.Transient),
            auto_delete = exchange.Features.Contains(ExchangeFeature.AutoDelete),
            @internal = exchange.Features.Contains(ExchangeFeature.Internal),
            arguments = TableOf(arguments.Where(argument => argument.Value is not null)),
        };
        byte flags = Bits(false, fields.durable, fields.auto_delete, fields.@internal);
        string type = exchange.Type.Replace("x-", "", StringComparison.Ordinal);
        await (exchange.Api switch
        {
            MadeWith.Amqp => (Task)channel.CallAsync(
                AmqpMethod.ExchangeDeclare, Ticket, name, fields.type, flags, FieldTable.Of(fields.arguments)),
            MadeWith.Management => host.PutAsync($"/api/exchanges/~/{name}", fields),
            _ => host.PutAsync(
                $"/v1/exchanges/{name}",
                new { type, delayed, alternateExchange, hashHeader, autoDelete = fields.auto_delete, fields.@internal }),
        });
        Expect($"/api/exchanges/~/{name}", fields);
    }

    private async Task BindAsync(RandomBinding binding)
    {
        RandomExchange? exchange = topology.Exchanges.ElementAtOrDefault(binding.Source);
        string source = exchange is null ? "amq.headers" : $"item{binding.Source}";
        string target = $"item{binding.Target % (binding.ToExchange ? topology.Exchanges.Length : topology.Queues.Length)}";
        string key = exchange?.Type == "x-consistent-hash" ? "7" : binding.Key;
        Dictionary<string, object?>? headers = binding.Match is null ? null : TableOf(binding.Headers);
        Setting[] arguments = headers is null ? [] : [.. binding.Headers, new("x-match", binding.Match)];
        var fields = new { routing_key = key, arguments = TableOf(arguments) };
        string path = $"/api/bindings/~/e/{source}/{(binding.ToExchange ? 'e' : 'q')}/{target}";

        // Only its own connection may bind an exclusive queue.
        bool isExclusive = !binding.ToExchange && _exclusive.Contains(target);
        AmqpMethod method = binding.ToExchange ? AmqpMethod.ExchangeBind : AmqpMethod.QueueBind;
        await ((isExclusive ? MadeWith.Amqp : binding.Api) switch
        {
            MadeWith.Amqp =>
                (Task)channel.CallAsync(method, Ticket, target, source, key, Bits(false), FieldTable.Of(fields.arguments)),
            MadeWith.Management => host.PostAsync(path, fields),
            _ => host.PostAsync($"/v1/exchanges/{source}/bindings", new
            {
                queue = binding.ToExchange ? null : target,
                toExchange = binding.ToExchange ? target : null,
                routingKey = key,
                match = binding.Match,
                headers,
            }),
        });
        if (!isExclusive && _bindings.Add(path + FreshHost.JsonOf(fields)))
        {
            Expect(path, fields);
        }
    }

    /// <summary>A policy and an operator policy may have the same name.</summary>
    private Task SetPolicyAsync(RandomPolicy policy, int place)
    {
        int number = topology.Policies.Take(place).Count(earlier => earlier.IsOperator == policy.IsOperator);
        var fields = new Dictionary<string, object>
        {
            ["pattern"] = policy.Pattern,
            ["apply-to"] = policy is { IsOperator: true, ApplyTo: "all" } ? "queues" : policy.ApplyTo,
            ["priority"] = place - 1,
            ["definition"] = TableOf(policy.Keys),
        };
        return PutAndExpectAsync($"/api/{(policy.IsOperator ? "operator-policies" : "policies")}/~/policy{number}", fields);
    }

    private async Task AddUserAsync(RandomUser user, int place)
    {
        string name = Uri.EscapeDataString(Users.ElementAt(place));
        if (user.Role is null)
        {
            await host.PutAsync($"/api/users/{name}", new { password = Password, tags = user.Tags });
            Expect($"/api/users/{name}", new { tags = user.Tags });
        }
        else
        {
            await host.PutAsync($"/v1/users/{name}", new { password = Password, role = user.Role });
        }

        var permission = new { configure = user.Patterns[0], write = user.Patterns[1], read = user.Patterns[2] };
        await PutAndExpectAsync($"/api/permissions/~/{name}", permission);
        if (user.HasTopics)
        {
            await PutAndExpectAsync(
                $"/api/topic-permissions/~/{name}", new { exchange = "amq.topic", write = "^{username}", permission.read });
        }

        if (user.HasLimit)
        {
            await host.PutAsync($"/api/user-limits/{name}/max-channels", new { value = 3 });
            Expect($"/api/users/{name}", new { limits = TableOf([new("max-channels", 3)]) });
        }
    }
}
