using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Queues;

/// <summary><c>GET /v1/queues</c>, sorted by other fields than the name.</summary>
public sealed class SortedQueueTests
{
    [Fact]
    public async Task Queues_are_sorted_by_a_number_and_then_by_name_and_pages_begin_at_an_offset()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        foreach ((string queue, int count) in new[] { ("d", 1), ("ab", 1), ("c", 3), ("b", 2) })
        {
            await service.Put($"/v1/queues/{queue}");
            string messages = JsonSerializer.Serialize(new { messages = Enumerable.Repeat(new { body = "m" }, count) });
            await service.Post($"/v1/queues/{queue}/messages", messages);
        }

        (await ListAsync("sort=ready&order=desc")).ShouldBe("c b ab d of 4");
        (await ListAsync("sort=published&offset=1&limit=2")).ShouldBe("d b of 4");
        (await ListAsync("order=desc&search=b")).ShouldBe("b ab of 2");
        (await ListAsync("offset=2147483647")).ShouldBe(" of 4");
        (await service.Get("/v1/queues?sort=ready&after=b")).ShouldBeProblem(Reason.BadValue, "offset");

        async Task<string> ListAsync(string query)
        {
            JsonElement page = (await service.Get($"/v1/queues?{query}")).Json;
            page.GetProperty("next").ValueKind.ShouldBe(JsonValueKind.Null);
            return $"{string.Join(' ', page.GetProperty("queues").EnumerateArray().Select(each => each.GetProperty("queue")))} "
                + $"of {page.GetProperty("total")}";
        }
    }
}
