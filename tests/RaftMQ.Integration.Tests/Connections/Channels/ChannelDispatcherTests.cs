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
        Cluster.Clients.Counts.Add(key, 0).OfUser.ShouldBe(0);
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

        protected override bool CopiesBeforeWaiting(in ChannelFrame frame) => true;

        protected override bool IsProtocolError(Exception error) => error is FormatException;

        protected override ValueTask HandleAsync(Channel channel, in ChannelFrame frame)
        {
            var kind = (Kind)frame.Type;
            channel.Collected++;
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
                await TryOpenAsync(MaxChannels, () => new Channel(frame.Channel, Close));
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

        public bool HasSentSettlements { get; private set; }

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

        public void Dispose()
        {
        }
    }
}
