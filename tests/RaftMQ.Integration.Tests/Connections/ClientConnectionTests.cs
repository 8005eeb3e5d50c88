using RaftMQ.Connections;

namespace RaftMQ.Integration.Tests.Connections;

public sealed class ClientConnectionTests : ConnectionTest
{
    [Fact]
    public void The_client_waits_for_the_node_until_the_last_of_several_waits_ends()
    {
        Connection.BeginWaitingForNode();
        Connection.BeginWaitingForNode();

        Connection.EndWaitingForNode();
        Connection.IsClientsTurn.ShouldBeFalse();
        Connection.EndWaitingForNode();
        Connection.IsClientsTurn.ShouldBeTrue();
    }

    [Fact]
    public async Task Work_of_the_node_that_fails_ends_the_wait_for_the_node()
    {
        var work = new TaskCompletionSource<int>();
        Task both = Task.WhenAll(
            Connection.WaitForNodeAsync(() => work.Task), Connection.WaitForNodeAsync(new ValueTask(work.Task)).AsTask());
        Connection.WaitsForNode.ShouldBeTrue();

        work.SetException(new IOException());

        await Assert.ThrowsAsync<IOException>(() => both);
        Connection.WaitsForNode.ShouldBeFalse();
    }

    [Fact]
    public void A_connection_shows_as_blocked_only_until_it_is_unblocked()
    {
        Connection.OnBlocked("full");
        Connection.IsBlocked.ShouldBeTrue();
        Connection.OnUnblocked();
        Connection.IsBlocked.ShouldBeFalse();
    }

    [Fact]
    public void A_client_can_stall_only_in_the_middle_of_a_message_and_on_its_own_turn()
    {
        IMeteredClient client = Connection;
        using Reservation message = Connection.Memory.Reserve(MemoryUse.Incoming);
        client.WaitsForClient.ShouldBeFalse();
        message.Add(1);
        client.WaitsForClient.ShouldBeTrue();
        Connection.BeginWaitingForNode();
        client.WaitsForClient.ShouldBeFalse();
    }

    [Fact]
    public async Task A_client_that_has_waited_for_the_node_gets_its_whole_time_of_silence_afterwards()
    {
        const int MaxSilentTicks = 3;
        Connection.Outbox.Send(new byte[1]);
        long heartbeatBytes = BytesOf(MemoryUse.Buffered);
        var closedAt = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        Connection.OnSilent = () => closedAt.TrySetResult(Ticks());
        await using var timers = new ConnectionTimers(Connection);
        Connection.BeginWaitingForNode();
        timers.KeepAlive(TimeSpan.FromMilliseconds(25), MaxSilentTicks, new byte[1], "silent");
        await TestCluster.EventuallyAsync(() => Ticks() > MaxSilentTicks + 2);

        long waitedUntil = Ticks();
        Connection.EndWaitingForNode();

        (await closedAt.Task.WaitAsync(TestCluster.Patience)).ShouldBeGreaterThanOrEqualTo(waitedUntil + MaxSilentTicks);

        long Ticks() => (BytesOf(MemoryUse.Buffered) / heartbeatBytes) - 1;
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task A_silent_client_is_closed_at_the_first_tick_beyond_the_limit(int maxSilentTicks)
    {
        Connection.Outbox.Send(new byte[1]);
        long heartbeatBytes = BytesOf(MemoryUse.Buffered);
        var heartbeats = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        Connection.OnSilent = () => heartbeats.TrySetResult((BytesOf(MemoryUse.Buffered) / heartbeatBytes) - 1);
        await using var timers = new ConnectionTimers(Connection);

        timers.KeepAlive(TimeSpan.FromMilliseconds(25), maxSilentTicks, new byte[1], "silent");

        (await heartbeats.Task.WaitAsync(TestCluster.Patience)).ShouldBe(maxSilentTicks + 1);
    }
}
