using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Connections.Sending;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;

namespace RaftMQ.Integration.Tests.Connections.Sending;

[InTurns]
public sealed class OutboxTests : IDisposable
{
    private const int PieceBytes = 100;

    private readonly FakeTimeProvider _clock = new();
    private readonly ByteBudget _budget;
    private readonly ByteBudget.Holder _memory;
    private readonly Outbox _outbox;
    private readonly Pipe _socket = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
    private readonly ConcurrentQueue<string> _aborts = new();
    private readonly ConcurrentQueue<ulong> _loaded = new();
    private readonly ConcurrentQueue<(int Messages, long PaidBytes)> _loads = new();
    private volatile bool _areMessagesGone;

    public OutboxTests()
    {
        _budget = new ByteBudget(100_000_000, _clock);
        _memory = _budget.Open(64 * 1024, new MeteredClient());
        _memory.TryJoin(new Tenant(1));
        _outbox = new Outbox(_memory, PieceBytes, _clock);
    }

    private long UsedBytes => _memory.BytesOf(MemoryUse.Buffered) + _memory.BytesOf(MemoryUse.Outgoing);

    public void Dispose()
    {
        _outbox.Dispose();
        _memory.Dispose();
    }

    [Theory]
    [InlineData(1, 300)]
    [InlineData(PieceBytes, 5)]
    [InlineData(250, 5)]
    public async Task Replies_and_messages_keep_their_order_and_free_their_memory_in_each_round(int bytes, int count)
    {
        _ = RunAsync();
        int completions = 0;
        for (int round = 1; round <= 2; round++)
        {
            List<byte> expected = [];
            List<Message> messages = [];
            for (int i = 0; i < count; i++)
            {
                byte[] reply = [.. Enumerable.Range(i, bytes).Select(at => (byte)at)];
                messages.Add(new Message((ulong)i, bytes));
                _outbox.Send(reply, () => completions++);
                _outbox.Send(messages[^1], i % 2 == 0 ? default : new byte[1_000].AsMemory(0, 1 + (i % 4 * 330)));
                _outbox.CountUntilSent(1_000);
                expected.AddRange([.. reply, .. Enumerable.Repeat((byte)i, bytes)]);
            }

            (await ReadAsync(expected.Count)).ShouldBe(expected);
            await TestCluster.EventuallyAsync(() => UsedBytes == 0 && !_outbox.IsBlocked && messages[^1].Calls.Length == 2);
            messages.ShouldAllBe(message => message.Calls == "WA");
            (completions, _outbox.SentBytes).ShouldBe((round * count, (long)round * expected.Count));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_reader_goes_on_when_the_client_has_read_its_replies_or_the_outbox_is_disposed(bool isRead)
    {
        _outbox.CountUntilSent(4_000_000);
        _outbox.HasSpace.ShouldBeTrue();
        _outbox.CountUntilSent(200_000);
        Task space = _outbox.WhenSpaceAsync();
        space.IsCompleted.ShouldBeFalse();

        Action free = isRead ? () => _ = RunAsync() : _outbox.Dispose;
        free();

        await space.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public void A_reply_counts_with_its_whole_array_and_waiting_payloads_have_a_limit()
    {
        _outbox.Send(new byte[10_000].AsMemory(0, 1));
        UsedBytes.ShouldBeInRange(10_000, 10_200);
        byte[] payload = new byte[1_000_000];

        for (ulong i = 0; i < 10; i++)
        {
            _outbox.Send(new Message(i, 1), payload);
        }

        _memory.BytesOf(MemoryUse.Outgoing).ShouldBeInRange(4_000_000, 4_001_000);
        _outbox.HasSpace.ShouldBeTrue();
    }

    [Fact]
    public async Task A_completed_outbox_sends_the_earlier_replies_and_no_later_reply()
    {
        _outbox.Send(new byte[] { 1 });
        _outbox.Complete();
        _outbox.Send(new byte[] { 2 });

        Task sending = RunAsync();

        (await ReadAsync(1)).ShouldBe([(byte)1]);
        await sending.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task A_payload_is_loaded_only_if_it_is_missing_and_wanted_and_a_removed_message_is_skipped()
    {
        _areMessagesGone = true;
        _outbox.Send(new Message(1, 1, isWanted: false), default);
        _outbox.Send(new Message(2, 1), default);
        _outbox.Send(new Message(3, 1), new byte[1]);

        _ = RunAsync();

        (await ReadAsync(1)).ShouldBe([(byte)3]);
        _loaded.ShouldBe([2UL]);
        _aborts.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_dropped_payload_goes_on_where_it_stopped_or_aborts_the_connection_if_it_is_gone(bool isGone)
    {
        var begun = new Message(1, 250);
        _outbox.Send(begun, new byte[250]);
        _outbox.Send(new Message(2, 10), new byte[10]);
        Task sending = RunAsync();
        await TestCluster.EventuallyAsync(() => _outbox.IsBlocked);
        using Reservation others = _memory.Reserve(MemoryUse.Buffered);
        others.Add(60_000_000);
        await TestCluster.EventuallyAsync(() =>
        {
            _clock.Advance(TimeSpan.FromMilliseconds(500));
            return _memory.BytesOf(MemoryUse.Outgoing) == 0;
        });
        others.Resize(0);
        _areMessagesGone = isGone;
        begun.Wanted = false;

        _outbox.Complete();
        await ReadAsync(isGone ? PieceBytes : 260);

        await sending.WaitAsync(TestCluster.Patience);
        (_aborts.Count, _outbox.SentBytes).ShouldBe(isGone ? (1, PieceBytes) : (0, 260L));
        _loaded.ShouldBe([1UL, 2UL]);
    }

    [Fact]
    public async Task A_socket_that_the_client_has_closed_breaks_the_outbox()
    {
        _outbox.Send(new byte[1_000]);
        _ = RunAsync();
        await TestCluster.EventuallyAsync(() => _outbox.IsBlocked);

        await _socket.Reader.CompleteAsync();

        await TestCluster.EventuallyAsync(() => _outbox.IsBroken && UsedBytes == 0);
        _outbox.SentBytes.ShouldBe(PieceBytes);
    }

    [Fact]
    public async Task While_memory_is_scarce_only_few_replies_and_payloads_wait()
    {
        using Reservation others = MakeMemoryScarce();
        _outbox.Send(new Message(1, 1), new byte[100_000]);
        (_memory.BytesOf(MemoryUse.Outgoing), _outbox.HasUnsentReplies).ShouldBe((0L, false));
        _outbox.CountUntilSent((16 * 1024) - 96);
        (_outbox.HasSpace, _outbox.HasUnsentReplies).ShouldBe((true, true));

        _outbox.CountUntilSent(0);

        _outbox.HasSpace.ShouldBeFalse();
        others.Resize(0);
        await _outbox.WhenSpaceAsync().WaitAsync(TestCluster.Patience);
    }

    [Theory]
    [InlineData(300, 1, -1, new[] { 256, 44 })]
    [InlineData(5, 512 * 1024, -1, new[] { 2, 2, 1 })]
    [InlineData(5, 1, 1, new[] { 2, 3 })]
    public async Task One_batch_ends_at_256_items_at_one_MiB_or_with_an_awaited_message(
        int count, int bytes, int awaited, int[] batches)
    {
        _areMessagesGone = true;
        for (int i = 0; i < count; i++)
        {
            _outbox.Send(new Message((ulong)i, bytes) { Awaited = i == awaited }, default);
        }

        _outbox.Complete();
        await RunAsync().WaitAsync(TestCluster.Patience);

        _loads.Select(load => load.Messages).ShouldBe(batches);
        _loads.Select(load => load.PaidBytes).ShouldBe(batches.Select(messages => messages * (bytes + 192L)));
    }

    [Fact]
    public async Task While_memory_is_scarce_a_load_drops_the_other_payloads_and_takes_few_bytes_or_one_message()
    {
        _areMessagesGone = true;
        foreach (int bytes in (int[])[1_800, 1_800, 1_800, 100_000])
        {
            _outbox.Send(new Message(1, bytes), default);
        }

        _outbox.Send(new Message(2, 10), new byte[10]);
        using Reservation others = MakeMemoryScarce();
        _ = RunAsync();

        await TestCluster.EventuallyAsync(() => _loaded.Count == 5 && _memory.BytesOf(MemoryUse.Outgoing) == 0);
        _loads.ShouldBe([(2, 3_984L), (1, 1_992L), (1, 100_192L), (1, 202L)]);
    }

    [Fact]
    public async Task A_load_that_waits_for_memory_holds_back_no_earlier_reply_and_ends_with_the_outbox()
    {
        using Reservation others = MakeMemoryScarce();
        others.Resize(100_000_000);
        using ByteBudget.Holder neighbour = _budget.Open(0, new MeteredClient());
        neighbour.TryJoin(new Tenant(1));
        using Reservation permit = neighbour.Reserve(MemoryUse.Outgoing);
        permit.TryAdd(1_000).ShouldBeTrue();
        _outbox.Send(new byte[] { 7 });
        _outbox.Send(new Message(1, 100_000), default);
        Task sending = RunAsync();
        (await ReadAsync(1)).ShouldBe([(byte)7]);

        _outbox.Complete();

        await sending.WaitAsync(TestCluster.Patience);
        _loaded.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false, 5_000, true)]
    [InlineData(true, 499, true)]
    [InlineData(true, 500, false)]
    public void A_slow_client_keeps_its_payloads_while_memory_is_ample_and_else_for_one_turn(bool isScarce, int ms, bool keeps)
    {
        _clock.Advance(TimeSpan.FromMinutes(1));
        _outbox.Send(new Message(1, 250) { Awaited = true }, new byte[250]);
        _outbox.Send(new Message(2, 250), new byte[250]);
        using Reservation others = MakeMemoryScarce();
        others.Resize(isScarce ? others.Bytes : 0);
        _ = RunAsync();
        _memory.BytesOf(MemoryUse.Buffered).ShouldBe((2 * 144) + PieceBytes);

        _clock.Advance(TimeSpan.FromMilliseconds(ms));

        _memory.BytesOf(MemoryUse.Outgoing).ShouldBe(keeps ? 2 * (250 + 32) : 0);
    }

    [Theory]
    [InlineData(false, false, "WA")]
    [InlineData(false, true, "WA")]
    [InlineData(true, false, "WA")]
    [InlineData(true, true, "A")]
    public async Task An_evicted_client_that_does_not_read_is_aborted_and_its_lost_messages_do_not_count_as_written(
        bool isEvicted, bool isBroken, string calls)
    {
        var message = new Message(1, 10);
        _outbox.Send(message, new byte[10]);
        _budget.EndLargestHolders(isEvicted ? 1 : 0);
        _outbox.Complete();
        Task sending = RunAsync();

        await (isBroken ? _socket.Reader.CompleteAsync().AsTask() : ReadAsync(10));

        await sending.WaitAsync(TestCluster.Patience);
        message.Calls.ShouldBe(calls);
        _aborts.ShouldBe(isEvicted ? [Outbox.NotRead] : []);
    }

    [Theory]
    [InlineData(800, 900, false)]
    [InlineData(800, 901, true)]
    [InlineData(65_536, 200_000, true)]
    [InlineData(65_537, 200_000, false)]
    public async Task A_small_part_of_a_log_entry_is_copied_and_any_other_payload_counts_with_its_whole_entry(
        int bytes, int entryBytes, bool isCopied)
    {
        _outbox.Send(new Message(1, 1), new byte[entryBytes].AsMemory(0, bytes));

        _memory.BytesOf(MemoryUse.Outgoing).ShouldBe(32 + (isCopied ? bytes : entryBytes));
        _ = RunAsync();
        await ReadAsync(1);
        await TestCluster.EventuallyAsync(() => UsedBytes == 0 && !_outbox.IsBlocked);
        _outbox.IsBroken.ShouldBeFalse();
    }

    [Theory]
    [InlineData(900, false)]
    [InlineData(901, true)]
    public void A_loaded_payload_is_copied_if_it_would_keep_a_much_larger_array(int entryBytes, bool isCopied)
    {
        var message = new Message(1, 800);
        ReadOnlyMemory<byte> body = new byte[entryBytes].AsMemory(0, 800);

        message.SetPayload(new MessageContent(default, default, body));

        message.Body.Equals(body).ShouldBe(!isCopied);
    }

    [Fact]
    public void An_origin_counts_once_for_the_waiting_messages_in_a_row_that_share_it()
    {
        Origin origin = Origin.Of(Utf8Text.Of("orders"), Utf8Text.Of("eu"));
        Origin other = origin.After(Utf8Text.Of("q"), DeathReason.Rejected, 0, new(Utf8Text.Of("dead"), null));
        Origin?[] origins = [origin, origin, null, other, origin];
        Message[] messages = [.. origins.Select(each => new Message(1, 1, isWanted: false, each))];

        Array.ForEach(messages, message => _outbox.Send(message, default));

        messages.Select(message => message.ObjectBytes - 144).ShouldBe([200, 0, 0, 192 + 6 + 96 + 9, 200]);
        _memory.BytesOf(MemoryUse.Buffered).ShouldBe(messages.Sum(message => message.ObjectBytes));
        _ = RunAsync();
        UsedBytes.ShouldBe(0);
        var later = new Message(1, 1, isWanted: false, origin);
        _outbox.Send(later, default);
        later.ObjectBytes.ShouldBe(messages[0].ObjectBytes);
    }

    [Fact]
    public void The_turn_of_a_slow_client_begins_when_its_payload_is_loaded()
    {
        using Reservation others = MakeMemoryScarce();
        _outbox.Send(new Message(1, 250), default);

        _ = _outbox.RunAsync(_socket.Writer, (wanted, _) => LoadSlowlyAsync(wanted), _aborts.Enqueue);

        _memory.BytesOf(MemoryUse.Outgoing).ShouldBe(250 + 192);
        _clock.Advance(TimeSpan.FromMilliseconds(500));
        _memory.BytesOf(MemoryUse.Outgoing).ShouldBe(0);

        Task<MessageContent?[]> LoadSlowlyAsync(Delivery[] deliveries)
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            return LoadAsync(deliveries);
        }
    }

    private Reservation MakeMemoryScarce()
    {
        Reservation others = _memory.Reserve(MemoryUse.Paused);
        others.Add(60_000_000);
        return others;
    }

    private Task RunAsync() => _outbox.RunAsync(_socket.Writer, (wanted, _) => LoadAsync(wanted), _aborts.Enqueue);

    private Task<MessageContent?[]> LoadAsync(Delivery[] deliveries)
    {
        _loads.Enqueue((deliveries.Length, _memory.BytesOf(MemoryUse.Outgoing)));
        Array.ForEach(deliveries, delivery => _loaded.Enqueue(delivery.Position));
        MessageContent? content = _areMessagesGone ? null : new MessageContent(default, default, new byte[1]);
        return Task.FromResult<MessageContent?[]>([.. deliveries.Select(_ => content)]);
    }

    private async Task<List<byte>> ReadAsync(int minBytes)
    {
        List<byte> bytes = [];
        while (bytes.Count < minBytes)
        {
            ReadResult read = await _socket.Reader.ReadAsync().AsTask().WaitAsync(TestCluster.Patience);
            bytes.AddRange(read.Buffer.ToArray());
            _socket.Reader.AdvanceTo(read.Buffer.End);
        }

        return bytes;
    }

    /// <summary>Each byte of the message is its position.</summary>
    private sealed class Message(ulong position, int length, bool isWanted = true, Origin? origin = null)
        : OutgoingMessage(new Delivery(0, 0, position, new(1, 0, (uint)length, (uint)length, null, 0)) { Origin = origin })
    {
        public bool Wanted { get; set; } = isWanted;

        public bool Awaited { get; init; }

        public ReadOnlyMemory<byte> Body => Content.Body;

        /// <summary>W for each call of <see cref="OnWritten"/>, and A for each call of <see cref="OnAllWritten"/>.</summary>
        public string Calls { get; private set; } = "";

        protected internal override bool IsWanted => Wanted;

        protected internal override bool IsAwaited => Awaited;

        protected internal override bool WriteHead(SendBuffer output) => HasPayload;

        protected internal override bool WriteBody(SendBuffer output, ref int offset, int maxBytes)
        {
            int bytes = Math.Min(maxBytes, length - offset);
            output.Write([.. Enumerable.Repeat((byte)Delivery.Position, bytes)]);
            offset += bytes;
            return offset == length;
        }

        protected internal override void OnWritten() => Calls += "W";

        protected internal override void OnAllWritten() => Calls += "A";
    }
}
