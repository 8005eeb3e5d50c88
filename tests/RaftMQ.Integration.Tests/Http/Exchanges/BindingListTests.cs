using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Exchanges;

/// <summary><c>GET /v1/bindings</c>.</summary>
public sealed class BindingListTests
{
    [Theory]
    [InlineData("", "a b c", 3)]
    [InlineData("?offset=1&limit=1", "b", 3)]
    [InlineData("?search=topic", "c", 1)]
    [InlineData("?search=jobs", "a b c", 3)]
    [InlineData("?search=a&limit=1", "a", 3)]
    [InlineData("?vhost=other", "", 0)]
    public async Task Bindings_are_searched_and_paged_within_their_virtual_host(string query, string keys, int total)
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/vhosts/other");
        await service.Put("/v1/queues/jobs");
        await service.Post("/v1/exchanges/amq.direct/bindings", """{"queue": "jobs", "routingKey": "a"}""");
        await service.Post("/v1/exchanges/amq.direct/bindings", """{"queue": "jobs", "routingKey": "b"}""");
        await service.Post("/v1/exchanges/amq.topic/bindings", """{"queue": "jobs", "routingKey": "c"}""");

        Reply list = await service.Get($"/v1/bindings{query}");

        string.Join(' ', list.Json.GetProperty("bindings").EnumerateArray().Select(each => each.GetProperty("routingKey")))
            .ShouldBe(keys);
        list.Json.GetProperty("total").GetInt32().ShouldBe(total);
    }
}
