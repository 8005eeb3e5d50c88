using RaftMQ.Http.Tests.Management.Statistics;
using RaftMQ.Testing.Http;

namespace RaftMQ.Http.Tests.Status;

/// <summary>The diagnosis of a queue with one held message. The test sets the time of the log.</summary>
public sealed class QueueConditionTests : IAsyncLifetime
{
    private const string Jobs = "/v1/queues/jobs";

    private Service _service = null!;

    public async ValueTask InitializeAsync() => _service = await Service.StartAsync();

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Theory]
    [InlineData(29_000, "idle no message is ready; 1 held, 0 delayed")]
    [InlineData(30_000, "holding the consumers hold 1 message, and have not accepted one lately")]
    public async Task A_held_message_is_reported_after_half_a_minute(int heldMs, string expected)
    {
        await FillAsync();
        await ReceiveAsync();

        await _service.SkipTimeAsync(heldMs);

        (await DiagnoseAsync()).ShouldBe(expected);
    }

    [Theory]
    [InlineData("release", "; the outcome release counts no failure, so use fail")]
    [InlineData("fail", "")]
    public async Task Only_returns_that_are_not_counted_get_the_advice_to_count_them(string outcome, string advice)
    {
        await FillAsync();
        for (int i = 0; i < 3; i++)
        {
            await _service.Post($"{Jobs}/settle", $$"""{"outcome":"{{outcome}}","receipts":["{{await ReceiveAsync()}}"]}""");
        }

        await ReceiveAsync();

        (await DiagnoseAsync()).ShouldEndWith($"was delivered 4 times, and none is accepted{advice}");
    }

    private async Task FillAsync()
    {
        await _service.Put(Jobs, """{"maxFailures":9,"retryDelayMs":0}""");
        await _service.Post($"{Jobs}/messages", """{"messages":[{"body":"a"}]}""");
    }

    private async Task<string> ReceiveAsync() =>
        (await _service.Post($"{Jobs}/receive", """{"visibilityTimeoutMs":600000}"""))
            .Json.GetProperty("messages")[0].Show("receipt");

    private async Task<string> DiagnoseAsync() =>
        (await _service.Get($"{Jobs}?diagnose=true")).Json.Show("diagnosis.state", "diagnosis.text");
}
