using System.Diagnostics;
using RaftMQ.Client;

namespace RaftMQ.Integration.Tests.Client.Messages;

public sealed class MessageTracingTests : ClientTest
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_handler_runs_in_the_trace_of_its_publisher(bool isBatch, bool hasListener)
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => hasListener && source.Name == "RaftMQ.Client",
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
        };
        ActivitySource.AddActivityListener(listener);
        using Activity publisher = new Activity("publisher") { TraceStateString = "a=b" }.Start();
        await (isBatch ? PublishAsync("jobs", "m") : Client.PublishAsync("jobs", "m"));
        publisher.Stop();

        (Activity activity, ReceivedMessage message) = await HandleAsync();

        (activity.TraceId, activity.TraceStateString).ShouldBe((publisher.TraceId, "a=b"));
        activity.ParentId.ShouldBe(message.Headers["traceparent"]);
        activity.Kind.ShouldBe(hasListener ? ActivityKind.Consumer : ActivityKind.Internal);
        activity.IsStopped.ShouldBeTrue();
    }

    [Fact]
    public async Task A_message_without_a_valid_trace_begins_its_own_trace()
    {
        await Client.PublishAsync("jobs", "m", new() { Headers = new Dictionary<string, object> { ["traceparent"] = "junk" } });
        using Activity caller = new Activity("start of the application").Start();

        (Activity activity, _) = await HandleAsync();

        activity.ParentId.ShouldBeNull();
        Activity.Current.ShouldBeSameAs(caller);
    }

    private async Task<(Activity Activity, ReceivedMessage Message)> HandleAsync()
    {
        (Activity? Activity, ReceivedMessage? Message) seen = default;
        await Client.ConsumeAsync(
            "jobs",
            async (message, _) =>
            {
                await Task.Yield();
                seen = (Activity.Current, message);
                await Stop.CancelAsync();
            },
            cancellationToken: Stop.Token);
        return (seen.Activity.ShouldNotBeNull(), seen.Message.ShouldNotBeNull());
    }
}
