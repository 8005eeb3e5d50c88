using System.Text.Json.Nodes;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Management;

/// <summary>
/// The requests of Terraform's provider for RabbitMQ. The provider creates a resource, reads it back, and plans a change for each
/// difference. For a queue or an exchange, that change deletes the resource.
/// </summary>
public sealed class TerraformRequestTests
{
    private const string Nested = """ "team":{"name":"é<","ids":[1,2.0,"3",{"on":true}]},"big":9007199254740993,"part":0.25 """;

    [Theory]
    [InlineData("vhosts/other", """{"description":"The shop","default_queue_type":"quorum","tracing":false}""")]
    [InlineData("users/eve", """{"tags":["policymaker","own"]}""", """{"name":"","password":"secret"}""")]
    [InlineData("permissions/shop/ann", """{"configure":"","write":"^(a|b)\\.","read":".*"}""")]
    [InlineData("queues/shop/a%2Fb%20c", """{"durable":false,"auto_delete":true,"arguments":{"x-queue-type":"classic"}}""")]
    [InlineData("queues/shop/lazy", """
        {"durable":true,"arguments":{"x-queue-type":"classic","x-queue-mode":"lazy","x-overflow":"drop-head","x-max-priority":5,
        "x-queue-master-locator":"min-masters","x-dead-letter-exchange":"",
        """ + Nested + "}}", """{"type":""}""")]
    [InlineData("queues/shop/safe", """
        {"durable":true,"arguments":{"x-queue-type":"quorum","x-quorum-initial-group-size":3,"x-overflow":"reject-publish",
        "x-dead-letter-strategy":"at-least-once","x-dead-letter-exchange":"dead","x-delivery-limit":-1}}
        """)]
    [InlineData("exchanges/shop/plain", """{"type":"fanout","durable":false,"auto_delete":false,"arguments":{}}""")]
    [InlineData("exchanges/shop/later", """{"type":"x-delayed-message","durable":true,"arguments":{"x-delayed-type":"topic"}}""")]
    [InlineData("exchanges/shop/inner", """
        {"type":"headers","durable":true,"auto_delete":true,"internal":true,"arguments":{"alternate-exchange":"rest",
        """ + Nested + "}}")]
    [InlineData("policies/shop/short", """
        {"vhost":"shop","name":"short","pattern":"^an.*","apply-to":"all","priority":-3,
        "definition":{"max-length":5,"queue-mode":"lazy","dead-letter-exchange":"dead"}}
        """)]
    [InlineData("operator-policies/shop/cap", """
        {"vhost":"shop","name":"cap","pattern":"^(?!amq\\.)","apply-to":"queues","priority":7,"definition":{"expires":60000}}
        """)]
    public async Task A_resource_reads_back_as_it_was_written(string path, string compared, string alsoSent = "{}")
    {
        await using Service service = await StartAsync();
        string body = alsoSent == "{}" ? compared : $"{alsoSent[..^1]},{compared[1..]}";

        (await service.Put("/api/" + path, body)).ShouldRespond(201, "");

        ShouldHave(JsonNode.Parse((await service.Get("/api/" + path)).Body)!, compared);
        (await service.Delete("/api/" + path)).Status.ShouldBe(204);
        (await service.Get("/api/" + path)).Status.ShouldBe(404);
    }

    [Fact]
    public async Task The_limits_of_a_virtual_host_are_a_list_even_if_there_are_none()
    {
        await using Service service = await StartAsync();
        (await service.Get("/api/vhost-limits/shop")).ShouldRespond(200, "[]");

        await service.Put("/api/vhost-limits/shop/max-queues", """{"value":10}""");
        await service.Put("/api/vhost-limits/shop/max-connections", """{"value":0}""");

        ShouldHave(
            JsonNode.Parse((await service.Get("/api/vhost-limits/shop")).Body)![0]!["value"]!,
            """{"max-queues":10,"max-connections":0}""");
    }

    [Fact]
    public async Task Topic_permissions_read_back_as_a_list()
    {
        await using Service service = await StartAsync();
        const string Permission = """{"exchange":"amq.topic","write":"^a\\.","read":".*"}""";

        (await service.Put("/api/topic-permissions/shop/ann", Permission)).Status.ShouldBe(201);

        JsonNode read = JsonNode.Parse((await service.Get("/api/topic-permissions/shop/ann")).Body)![0]!;
        ShouldHave(read, Permission);
        ShouldHave(read, """{"user":"ann","vhost":"shop"}""");
        (await service.Delete("/api/topic-permissions/shop/ann")).Status.ShouldBe(204);
    }

    /// <param name="expectedKey">RabbitMQ's key, which a state file keeps; null if RabbitMQ's key has a hash.</param>
    [Theory]
    [InlineData("q/jobs", """{"routing_key":"","arguments":{}}""", "~")]
    [InlineData("e/amq.fanout", """{"routing_key":"#","arguments":{}}""", "%23")]
    [InlineData("q/jobs", """{"routing_key":"a b/c~d%e+_-.*é","arguments":{}}""", "a+b%2Fc%7Ed%25e%2B_-.%2A%C3%A9")]
    [InlineData("q/jobs", """{"routing_key":"#","arguments":{"x-match":"any",""" + Nested + "}}", null)]
    public async Task A_binding_is_found_by_the_key_in_the_location(string target, string binding, string? expectedKey)
    {
        await using Service service = await StartAsync();
        await service.Put("/api/queues/shop/jobs");
        string between = "/api/bindings/shop/e/amq.headers/" + target;

        string key = Uri.UnescapeDataString((await service.Post(between, binding)).Header("Location")!.Split('/')[^1]);

        key.ShouldBe(expectedKey ?? key);
        ShouldHave(
            JsonNode.Parse((await service.Get(between)).Body)!.AsArray().Single(each => (string?)each!["properties_key"] == key)!,
            binding);
        (await service.Get($"{between}/{key}")).Status.ShouldBe(200, "Ansible does not encode the key again");
        (await service.Delete($"{between}/{Uri.EscapeDataString(key)}")).Status.ShouldBe(204);
        (await service.Get(between)).ShouldRespond(200, "[]");
    }

    [Theory]
    [InlineData("shovel", "raftmq migrate")]
    [InlineData("federation-upstream", "federation is not supported")]
    public async Task A_resource_that_cannot_work_is_refused_with_advice(string component, string advice)
    {
        await using Service service = await StartAsync();

        Reply refused = await service.Put($"/api/parameters/{component}/shop/old", """{"value":{}}""");

        refused.Status.ShouldBe(400);
        refused.Body.ShouldContain(advice);
        (await service.Get($"/api/parameters/{component}/shop/old")).Status.ShouldBe(404);
    }

    private static void ShouldHave(JsonNode read, string written)
    {
        foreach ((string name, JsonNode? value) in JsonNode.Parse(written)!.AsObject())
        {
            TextOf(read[name]).ShouldBe(TextOf(value), name);
        }
    }

    /// <summary>A text in which the order of fields does not matter, but 2 differs from 2.0.</summary>
    private static string TextOf(JsonNode? node) => node switch
    {
        JsonObject fields =>
            $"{{{string.Join(',', fields.Select(each => $"{each.Key}:{TextOf(each.Value)}").Order(StringComparer.Ordinal))}}}",
        JsonArray items => $"[{string.Join(',', items.Select(TextOf))}]",
        _ => node?.ToJsonString() ?? "null",
    };

    private static async Task<Service> StartAsync()
    {
        Service service = await Service.StartAsync(new EngineLimits());
        service.Login = "guest:guest";
        await service.Put("/api/vhosts/shop");
        await service.Put("/api/users/ann", """{"password":"","tags":""}""");
        return service;
    }
}
