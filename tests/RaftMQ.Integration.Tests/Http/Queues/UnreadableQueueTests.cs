using RaftMQ.Contracts;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Queues;

/// <summary>A node whose replica hangs, or refuses reads because it is starting.</summary>
public sealed class UnreadableQueueTests : IAsyncLifetime
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(200);

    private readonly TaskCompletionSource<bool> _serves = new();
    private Service _service = null!;

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync();
        await _service.Put("/v1/queues/jobs");
        _service.Node.ServesLocalReads = _serves.Task;
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task Parallel_scrapes_start_one_read_and_those_of_queues_fail()
    {
        string[] paths = ["/metrics", "/metrics", "/metrics?queue=*", "/metrics?queue=jobs"];

        Reply[] replies =
            await _service.Cluster.Clock.AdvanceUntilAsync(Task.WhenAll(paths.Select(path => _service.Get(path))), Step);

        _service.Node.LocalReads.ShouldBe(1);
        replies.Select(reply => reply.Status).ShouldBe([200, 200, 503, 503]);
        replies[2].Reason.ShouldBe(Reason.NotReady.Token);
        _serves.SetResult(true);
        (await _service.Get("/metrics?queue=*")).Body.ShouldContain("jobs");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_overview_goes_on_and_no_event_says_that_the_queue_is_gone(bool hangs)
    {
        _service.Node.ServesLocalReads = hangs ? _serves.Task : Task.FromResult(false);
        using EventReader events = await _service.Cluster.Clock.AdvanceUntilAsync(_service.Listen("?queue=jobs"), Step);

        (await _service.Cluster.Clock.AdvanceUntilAsync(events.NamesAsync(2), Step)).ShouldBe(["overview", "overview"]);

        _service.Node.ServesLocalReads = _serves.Task;
        _serves.SetResult(true);
        await _service.Cluster.Clock.AdvanceUntilAsync(events.NextAsync("queue"), Step);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_list_of_connections_needs_no_queues(bool hangs)
    {
        _service.Node.ServesLocalReads = hangs ? _serves.Task : Task.FromResult(false);

        (await _service.Cluster.Clock.AdvanceUntilAsync(_service.Get("/v1/connections"), Step))
            .ShouldRespond(200, """{"connections":[],"total":0,"unreachable":[]}""");
    }
}
