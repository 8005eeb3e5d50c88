using System.Text;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Connections;

/// <summary>A draining node closes each connection after a response, so that clients lose no request.</summary>
public sealed class DrainingNodeTests
{
    [Fact]
    public async Task A_long_poll_ends_so_that_its_client_asks_another_node()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/jobs");
        Task<Reply> polling = service.Post("/v1/queues/jobs/receive", """{"waitMs":60000}""");
        await service.Node.Polled.WaitAsync(TimeSpan.FromSeconds(20), TestContext.Current.CancellationToken);

        service.Connections.BeginDraining();

        Reply ended = await polling;
        (ended.Reason, ended.Header("Connection")).ShouldBe(("stopping", "close"));
        (await service.Post("/v1/queues/jobs/receive", """{"waitMs":60000}""")).Body.ShouldBe("""{"messages":[]}""");
    }

    [Theory]
    [InlineData("/topic", 200)]
    [InlineData("/nothing-of-the-kind", 404)]
    public async Task Each_response_is_the_last_on_its_connection(string path, int status)
    {
        await using Service service = await Service.StartAsync();
        (await service.Get(path)).Headers.ShouldNotContainKey("Connection");

        service.Connections.BeginDraining();

        // The client does not ask to close the connection. It reads until the server closes it.
        Reply last = await RawRequest.SendAsync(
            service.Address,
            Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: test\r\n\r\n"));
        last.Status.ShouldBe(status);
        last.Headers["Connection"].ShouldBe("close");
    }
}
