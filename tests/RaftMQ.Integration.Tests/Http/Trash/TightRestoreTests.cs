using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Trash;

/// <summary>A restore that runs out of memory stops, and can be repeated.</summary>
public sealed class TightRestoreTests
{
    /// <summary>The trash has room while less than three quarters are in use. A queue takes about 4 kB.</summary>
    private const int MemoryBytes = 1_000_000;

    [Fact]
    public async Task The_queues_of_a_restored_virtual_host_do_not_evict_its_messages()
    {
        await using Service service = await Service.StartAsync(new EngineLimits { MaxMemoryBytes = MemoryBytes });
        service.Login = "guest:guest";
        await CreateHostAsync(service, "shop", queues: 100);
        await SucceedsAsync(service.Post("/v1/queues/q0/messages?vhost=shop", """{"body": "paid"}"""));
        uint entry = (await SucceedsAsync(service.Delete("/v1/vhosts/shop"))).Json.GetProperty("trash").GetUInt32();
        await CreateHostAsync(service, "other", queues: 110);

        Reply stopped = await service.Post($"/v1/trash/{entry}/restore");

        stopped.Body.ShouldContain("the restore has stopped");
        stopped.Body.ShouldContain("memory that the trash needs");
        await SucceedsAsync(service.Delete("/v1/vhosts/other"));
        Reply restored = await SucceedsAsync(service.Post($"/v1/trash/{entry}/restore"));
        restored.Json.GetProperty("messages").GetInt32().ShouldBe(1);
    }

    private static async Task CreateHostAsync(Service service, string name, int queues)
    {
        IEnumerable<string> declarations = Enumerable.Range(0, queues)
            .Select(number => $$"""{"vhost": "{{name}}", "name": "q{{number}}", "durable": true}""");
        await SucceedsAsync(service.Post("/api/definitions", $$"""
            {"vhosts": [{"name": "{{name}}"}],
             "permissions": [{"user": "guest", "vhost": "{{name}}", "configure": ".*", "write": ".*", "read": ".*"}],
             "queues": [{{string.Join(',', declarations)}}]}
            """));
    }

    private static async Task<Reply> SucceedsAsync(Task<Reply> request)
    {
        Reply reply = await request;
        reply.Status.ShouldBeInRange(200, 299, reply.Body);
        return reply;
    }
}
