using System.IO.Pipelines;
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

    [Fact]
    public async Task A_client_with_a_full_outbox_is_not_silent_in_a_tick_in_which_it_reads()
    {
        // The unsent heartbeats count the ticks. Each is much larger than the piece that the client reads.
        const int HeartbeatBytes = 500_000;
        var socket = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        Connection.Outbox.Send(new byte[5_000_000]);
        Task sending = Connection.Outbox.RunAsync(socket.Writer, _ => throw new NotSupportedException(), _ => { });
        await TestCluster.EventuallyAsync(() => Connection.Outbox.IsBlocked);
        var ticksToNextSilence = new TaskCompletionSource<double>(TaskCreationOptions.RunContinuationsAsynchronously);
        Connection.OnSilent = () =>
        {
            long bytes = BytesOf(MemoryUse.Buffered);
            long sentBytes = Connection.Outbox.SentBytes;
            Connection.OnSilent = () =>
                ticksToNextSilence.TrySetResult((BytesOf(MemoryUse.Buffered) - bytes) / (double)HeartbeatBytes);
            socket.Reader.TryRead(out ReadResult read);
            socket.Reader.AdvanceTo(read.Buffer.End);
            SpinWait.SpinUntil(() => Connection.Outbox.SentBytes > sentBytes, TestCluster.Patience);
        };

        await using (var timers = new ConnectionTimers(Connection))
        {
            timers.KeepAlive(TimeSpan.FromMilliseconds(25), maxSilentTicks: 0, new byte[HeartbeatBytes], "silent");
            await ticksToNextSilence.Task.WaitAsync(TestCluster.Patience);
        }

        Connection.Outbox.Complete();
        await socket.Reader.CompleteAsync();
        await sending.WaitAsync(TestCluster.Patience);
        (await ticksToNextSilence.Task).ShouldBe(2, tolerance: 0.5);
    }
}
