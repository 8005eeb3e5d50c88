using System.Collections.Concurrent;
using RaftMQ.Broker.Cluster;
using RaftMQ.Connections;
using RaftMQ.Connections.Channels;
using RaftMQ.Connections.Listening;
using RaftMQ.Queues.Limits;

namespace RaftMQ.Integration.Tests.Connections.Channels;

/// <summary>The dispatcher with a small protocol whose frames open, close, hold or fail a channel.</summary>
public sealed class ChannelDispatcherTests : ConnectionTest
{
    private const int MaxChannels = 2;

    private enum Kind : byte
    {
        Open,
        Close,
        Data,
        Hold,
        Invalid,
        Settle,
    }

    private Protocol Channels => field ??= Own(new Protocol(Connection, Handler));

    [Fact]
    public async Task Closed_channels_free_their_places_in_the_limit_of_the_connection()
    {
        for (ushort number = 1; number <= 5; number++)
        {
            await RunAsync(number, Kind.Open, Kind.Close);
        }

        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        await RunAsync(3, Kind.Open);

        Channels.Open.Select(channel => (int)channel.Number).Order().ShouldBe([1, 2]);
    }

    [Fact]
    public async Task A_request_closes_each_named_channel_once_and_not_the_next_channel_of_that_number()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Channels.RequestClose(65_537, new("late")).ShouldBeFalse();
        Channels.RequestClose(3, new("late")).ShouldBeFalse();

        Channels.RequestClose(1, new("late")).ShouldBeTrue();
        Channels.RequestClose(2, new("late")).ShouldBeTrue();

        Incoming.Reader.TryRead(out _).ShouldBeTrue();
        await Channels.OnReadAsync();
        Channels.Open.ShouldBeEmpty();
        await RunAsync(1, Kind.Open, Kind.Data);
        await RunAsync(1, Kind.Data);
        Channels.Find(1).ShouldNotBeNull();
    }

    [Fact]
    public async Task A_busy_channel_is_closed_after_its_current_frame_and_before_its_queued_frames()
    {
        await RunAsync(1, Kind.Open);
        Send(1, Kind.Hold, Kind.Data);
        Channels.RequestClose(1, new("late"));
        await Channels.OnReadAsync();
        Channels.Find(1).ShouldNotBeNull();

        await ReleaseAsync();

        Channels.Executed.ShouldBe(["1 Hold", "1 late"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_close_request_is_not_replaced_by_one_with_another_reason(bool isBusy)
    {
        await RunAsync(1, Kind.Open);
        Send(1, isBusy ? Kind.Hold : Kind.Data);

        Channels.RequestClose(1, new("operator"));
        await (isBusy ? Channels.OnReadAsync() : ValueTask.CompletedTask);
        Channels.RequestClose(1, new("late"));
        await Channels.OnReadAsync();
        await ReleaseAsync();

        Channels.Executed.Last().ShouldBe("1 operator");
    }

    [Fact]
    public async Task A_close_request_for_a_busy_channel_spares_the_next_channel_of_that_number()
    {
        await RunAsync(1, Kind.Open);
        TaskCompletionSource first = Channels.Held;
        Send(1, Kind.Hold, Kind.Hold, Kind.Close, Kind.Open);
        Channels.Held = new TaskCompletionSource();
        first.SetResult();
        await TestCluster.EventuallyAsync(() => Channels.Executed.Count == 2);
        Channels.RequestClose(1, new("late"));
        await Channels.OnReadAsync();

        await ReleaseAsync();

        Channels.Find(1).ShouldNotBeNull();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(123)]
    [InlineData(20_000)]
    public async Task Queued_frames_count_as_memory_and_as_a_wait_for_the_node_until_they_are_executed(int bytes)
    {
        await RunAsync(1, Kind.Open);
        for (int round = 0; round < 2; round++)
        {
            Channels.Held = new TaskCompletionSource();
            Send(1, Kind.Hold);
            for (int i = 0; i < 30; i++)
            {
                Channels.Dispatch(new ChannelFrame((byte)Kind.Data, 1, new byte[bytes]));
            }

            BytesOf(MemoryUse.Incoming).ShouldBeGreaterThan(30 * bytes);
            Connection.WaitsForNode.ShouldBeTrue();

            await ReleaseAsync();

            (BytesOf(MemoryUse.Incoming), BytesOf(MemoryUse.Buffered), Connection.WaitsForNode).ShouldBe((0L, 0L, false));
            Channels.Find(1)!.Collected.ShouldBe(0);
        }

        Channels.Executed.Count.ShouldBe(62);
    }

    [Fact]
    public async Task Each_read_submits_what_the_idle_channels_have_collected_and_leaves_a_busy_channel_alone()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Data, Kind.Hold);
        for (int read = 0; read < 2; read++)
        {
            Send(2, Kind.Data);
            await Channels.OnReadAsync();
            (Channels.Find(1)!.Collected, Channels.Find(2)!.Collected).ShouldBe((2, 0));
        }

        Channels.Find(1)!.HasSentSettlements.ShouldBeTrue();
        await ReleaseAsync();
        Channels.Find(1)!.Collected.ShouldBe(0);
    }

    [Fact]
    public async Task An_error_of_a_busy_channel_discards_its_later_frames_and_reaches_the_reader()
    {
        await RunAsync(1, Kind.Open);
        Send(1, Kind.Hold, Kind.Invalid);
        Channels.Dispatch(new ChannelFrame((byte)Kind.Data, 1, new byte[20_000]));

        await ReleaseAsync();

        Incoming.Reader.TryRead(out _).ShouldBeTrue();
        Assert.Throws<FormatException>(() => Send(1, Kind.Data));
        await Assert.ThrowsAsync<FormatException>(() => Channels.OnReadAsync().AsTask());
        await Assert.ThrowsAsync<FormatException>(Channels.DrainAsync);
        await Assert.ThrowsAsync<FormatException>(Channels.DrainBeforeErrorAsync);
        Channels.Executed.ShouldBe(["1 Hold", "1 Invalid"]);
        BytesOf(MemoryUse.Incoming).ShouldBe(0);
    }

    [Fact]
    public async Task No_frame_is_executed_after_the_node_has_closed_the_connection()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold, Kind.Data);

        Connection.Dismiss(Dismissal.Shutdown);
        Send(2, Kind.Data);
        await ReleaseAsync();

        Channels.Executed.ShouldBe(["1 Hold"]);
    }

    [Fact]
    public async Task The_end_of_the_input_waits_for_busy_channels_and_submits_the_last_frames()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold, Kind.Data);
        Send(2, Kind.Data);

        Task drained = Channels.DrainAsync();

        drained.IsCompleted.ShouldBeFalse();
        await ReleaseAsync();
        await drained.WaitAsync(TestCluster.Patience);
        Channels.Open.Sum(channel => channel.Collected).ShouldBe(0);
    }

    [Fact]
    public async Task The_channels_of_an_ended_connection_free_their_quota()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);

        Channels.Dispose();
        Channels.Dispose();

        var key = new ClientKey(Resource.Channels, Connection.Session.VirtualHost.Id, Connection.Session.Caller.Login.User);
        Broker.Clients.Counts.Add(key, 0).OfUser.ShouldBe(0);
    }

    [Theory]
    [InlineData(false, 64)]
    [InlineData(true, 1)]
    public async Task The_reader_pauses_while_the_queued_frames_exceed_their_limit(bool isScarce, int maxBlocks)
    {
        MakeMemoryScarce(isScarce);
        var block = new ChannelFrame((byte)Kind.Data, 1, new byte[(16 * 1024) - 13]);
        await RunAsync(1, Kind.Open);
        Send(1, Kind.Hold);
        for (int i = 0; i < maxBlocks; i++)
        {
            Channels.Dispatch(block);
        }

        Channels.OnReadAsync().AsTask().IsCompleted.ShouldBeTrue();
        Send(1, Kind.Data);
        Task paused = Channels.OnReadAsync().AsTask();

        paused.IsCompleted.ShouldBeFalse();
        await ReleaseAsync();
        await paused.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task The_reader_pauses_while_the_outbox_is_full()
    {
        Connection.Outbox.CountUntilSent(5_000_000);
        Connection.IsClientsTurn.ShouldBeFalse();

        Task paused = Channels.OnReadAsync().AsTask();

        paused.IsCompleted.ShouldBeFalse();
        _ = Connection.RunAsync(default);
        await paused.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task An_error_of_one_channel_ends_the_waits_of_the_reader_for_another_channel()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold);
        Channels.Dispatch(new ChannelFrame((byte)Kind.Data, 1, new byte[2_000_000]));
        Channels.Held = new TaskCompletionSource();
        Send(2, Kind.Hold);
        Task[] waits = [Channels.OnReadAsync().AsTask(), Channels.DrainAsync()];

        Channels.Held.SetException(new FormatException());

        await Task.WhenAll(waits.Select(wait => Assert.ThrowsAsync<FormatException>(() => wait.WaitAsync(TestCluster.Patience))));
    }

    [Theory]
    [InlineData(typeof(InvalidOperationException), "internal error", null)]
    [InlineData(typeof(OperationCanceledException), "", typeof(OperationCanceledException))]
    public async Task A_busy_channel_reports_an_internal_error_itself_and_passes_a_disconnect_to_the_reader(
        Type error, string close, Type? ofReader)
    {
        await RunAsync(1, Kind.Open);
        Send(1, Kind.Hold, Kind.Data);

        Channels.Held.SetException((Exception)Activator.CreateInstance(error)!);

        await Channels.WhenIdleAsync().WaitAsync(TestCluster.Patience);
        Exception? thrown = await Record.ExceptionAsync(Channels.DrainAsync);
        (string.Concat(Connection.Closes), thrown?.GetType()).ShouldBe((close, ofReader));
        Channels.Executed.ShouldBe(["1 Hold"]);
    }

    [Fact]
    public async Task No_frame_of_a_channel_follows_a_settlement_that_is_discarded_for_the_error_of_another()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold, Kind.Invalid, Kind.Data);
        Send(2, Kind.Settle, Kind.Data);
        Channels.Dispatch(new ChannelFrame((byte)Kind.Data, 2, new byte[20_000]));

        await ReleaseAsync();

        Channels.Executed.ShouldBe(["1 Hold", "1 Invalid"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_waits_for_the_channels_of_its_transaction_and_fails_with_them(bool fails)
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold, fails ? Kind.Invalid : Kind.Data, Kind.Data);
        Send(2, Kind.Data);

        Task<bool> mayCommit = Channels.WaitToCommitAsync(2, [1]).AsTask();

        mayCommit.IsCompleted.ShouldBeFalse();
        await ReleaseAsync();
        (await mayCommit).ShouldBe(!fails);
    }

    [Fact]
    public async Task The_reader_goes_on_when_memory_is_no_longer_scarce()
    {
        await RunAsync(1, Kind.Open);
        Reservation ofNeighbour = MakeMemoryScarce();
        Send(1, Kind.Hold);
        Channels.Dispatch(new ChannelFrame((byte)Kind.Data, 1, new byte[20_000]));
        Task paused = Channels.OnReadAsync().AsTask();
        paused.IsCompleted.ShouldBeFalse();

        ofNeighbour.Resize(0);

        await AdvanceUntilAsync(() => paused.IsCompleted);
        await ReleaseAsync();
    }

    [Fact]
    public async Task The_reader_gets_the_first_of_two_errors()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold);

        // This frame is copied, so its channel is busy when it fails.
        Assert.Throws<FormatException>(() => Channels.Dispatch(new ChannelFrame((byte)Kind.Invalid, 2, "method"u8.ToArray())));
        Channels.Held.SetException(new IOException());

        await Channels.WhenIdleAsync().WaitAsync(TestCluster.Patience);
        await Assert.ThrowsAsync<FormatException>(Channels.DrainAsync);
    }

    [Fact]
    public async Task A_frame_that_needs_its_payload_after_a_wait_gets_a_copy()
    {
        await RunAsync(1, Kind.Open);
        byte[] received = "method"u8.ToArray();

        Channels.Dispatch(new ChannelFrame((byte)Kind.Hold, 1, received));
        Array.Clear(received);

        Channels.LastPayload.ToArray().ShouldBe("method"u8.ToArray());
        BytesOf(MemoryUse.Buffered).ShouldBe(1_024);
        await ReleaseAsync();
    }

    [Fact]
    public async Task The_frames_before_a_connection_error_are_submitted_and_get_a_limited_time()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold);
        Send(2, Kind.Data);

        Task drained = Channels.DrainBeforeErrorAsync();

        Channels.Find(2)!.Collected.ShouldBe(0);
        Clock.Advance(TimeSpan.FromMilliseconds(Handler.Options.LeaveMs - 1));
        drained.IsCompleted.ShouldBeFalse();
        Clock.Advance(TimeSpan.FromMilliseconds(1));
        await drained.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task The_frames_of_a_disconnected_client_are_awaited_but_not_those_of_a_closed_connection()
    {
        await RunAsync(1, Kind.Open);
        await RunAsync(2, Kind.Open);
        Send(1, Kind.Hold);
        Socket.Disconnect();
        Channels.DrainAsync().IsCompleted.ShouldBeFalse();

        Connection.End();

        await Channels.DrainAsync().WaitAsync(TestCluster.Patience);
        Channels.RequestClose(1, new("late"));
        Channels.RequestClose(2, new("late"));
        await Channels.OnReadAsync();
        await ReleaseAsync();
        Channels.Executed.ShouldBe(["1 Hold"]);
    }

    [Fact]
    public async Task A_close_request_reaches_a_busy_channel_without_queued_frames_and_frees_the_channel()
    {
        await RunAsync(1, Kind.Open);
        Channel channel = Channels.Find(1)!;
        Send(1, Kind.Hold);
        Channels.RequestClose(-65_535, new("negative")).ShouldBeFalse();
        Channels.RequestClose(1, new("late"));
        await Channels.OnReadAsync();

        await ReleaseAsync();

        Channels.Executed.ShouldBe(["1 Hold", "1 late"]);
        channel.IsDisposed.ShouldBeTrue();
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(100, false)]
    public async Task A_refusal_tells_a_shared_quota_from_the_limit_of_the_connection(int limitOfNode, bool isOfQuota)
    {
        Handler.Quotas.SetLimitOfNode(Resource.Channels, limitOfNode);

        for (ushort number = 1; Channels.Refusal is null && number <= 3; number++)
        {
            await RunAsync(number, Kind.Open);
        }

        (Channels.Refusal!.IsOfQuota, Channels.Open.Count).ShouldBe((isOfQuota, Math.Min(limitOfNode, MaxChannels)));
        Broker.Clients.Counts.OnThisNode(new(Resource.Channels, 0, "guest")).OfUser.ShouldBe(Channels.Open.Count);
    }

    [Fact]
    public async Task A_queued_frame_that_waits_submits_the_settlements_and_is_the_last_one_if_the_connection_ends()
    {
        await RunAsync(1, Kind.Open);
        TaskCompletionSource first = Channels.Held;
        Send(1, Kind.Hold, Kind.Hold, Kind.Data);
        Channels.Held = new TaskCompletionSource();
        Channels.Find(1)!.HasSentSettlements = false;
        first.SetResult();
        await TestCluster.EventuallyAsync(() => Channels.Find(1)!.HasSentSettlements);

        Connection.End();
        await ReleaseAsync();

        Channels.Executed.ShouldBe(["1 Hold", "1 Hold"]);
    }

    private void Send(ushort channel, params Kind[] frames)
    {
        foreach (Kind kind in frames)
        {
            Channels.Dispatch(new ChannelFrame((byte)kind, channel, default));
        }
    }

    private async Task RunAsync(ushort channel, params Kind[] frames)
    {
        Send(channel, frames);
        await Channels.OnReadAsync();
        await Channels.WhenIdleAsync().WaitAsync(TestCluster.Patience);
    }

    private Task ReleaseAsync()
    {
        Channels.Held.SetResult();
        return Channels.WhenIdleAsync().WaitAsync(TestCluster.Patience);
    }

    private sealed class Protocol(ClientConnection connection, ProtocolHandler handler)
        : ChannelDispatcher<Channel>(connection, handler)
    {
        public ConcurrentQueue<string> Executed { get; } = new();

        /// <summary>A frame of the kind <see cref="Kind.Hold"/> waits for this task.</summary>
        public TaskCompletionSource Held { get; set; } = new();

        public ReadOnlyMemory<byte> LastPayload { get; private set; }

        public ChannelRefusal? Refusal { get; private set; }

        protected override FrameKind KindOf(in ChannelFrame frame)
        {
            if ((Kind)frame.Type == Kind.Settle)
            {
                return FrameKind.Settlement;
            }

            return frame.Payload.Span.SequenceEqual("method"u8) ? FrameKind.Method : FrameKind.Publish;
        }

        protected internal override bool IsProtocolError(Exception error) => error is FormatException;

        protected override ValueTask HandleAsync(Channel channel, in ChannelFrame frame)
        {
            var kind = (Kind)frame.Type;
            channel.Collected++;
            LastPayload = frame.Payload;
            Executed.Enqueue($"{channel.Number} {kind}");
            if (kind == Kind.Close)
            {
                Remove(channel);
            }

            return kind == Kind.Invalid ? throw new FormatException() : new(kind == Kind.Hold ? Held.Task : Task.CompletedTask);
        }

        protected override async ValueTask OpenAsync(ChannelFrame frame)
        {
            if ((Kind)frame.Type == Kind.Open)
            {
                Refusal = await TryOpenAsync(MaxChannels, () => new Channel(frame.Channel, Close));
            }
        }

        private void Close(Channel channel, ChannelCloseReason reason)
        {
            Executed.Enqueue($"{channel.Number} {reason.Text}");
            Remove(channel);
        }
    }

    private sealed class Channel(ushort number, Action<Channel, ChannelCloseReason> close) : IClientChannel
    {
        public ushort Number => number;

        public UnsettledMessages Unsettled => throw new NotSupportedException();

        /// <summary>The frames that are executed and not submitted.</summary>
        public int Collected { get; set; }

        public bool HasSentSettlements { get; set; }

        public bool IsDisposed { get; private set; }

        public ValueTask SendCollectedAsync()
        {
            Collected = 0;
            return default;
        }

        public void SendSettlements() => HasSentSettlements = true;

        public void GrantWithheldPrefetch() => throw new NotSupportedException();

        public ValueTask CloseAsync(ChannelCloseReason reason)
        {
            close(this, reason);
            return default;
        }

        public void Dispose() => IsDisposed = true;
    }
}
