using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Clients;

/// <summary>A command that gets a signal. The transcripts of Integration.Tests have the output of commands.</summary>
public sealed class QueueCommandTests
{
    [Fact, Slow]
    public async Task A_receiver_that_is_stopped_loses_no_message()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        await node.CreateAsync("jobs");
        using RaftMqProcess receiver = RaftMqProcess.Start("receive", "jobs", "--follow", "--url", node.Url.ToString());
        await node.PublishAsync("jobs", "one");
        await Eventually.TrueAsync(() => receiver.Output == "one\n", () => receiver.Output);

        Signals.Term(receiver.Process);
        (await receiver.ExitAsync()).ShouldBe(0);
        await node.PublishAsync("jobs", "two");

        QueueResponse jobs = (await node.SendAsync(HttpMethod.Get, "/v1/queues/jobs", null, null)).Body.As<QueueResponse>();
        (jobs.Ready, jobs.Unacked, jobs.Delayed, jobs.Parked).ShouldBe((1, 0, 0, 0));
        (await node.PopAsync("jobs")).Message.ShouldBe("two");
    }
}
