using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Connections.Sending;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;

namespace RaftMQ.Integration.Tests.Connections.Sending;

public sealed class OutboxTests : IDisposable
{
    private const int PieceBytes = 100;

    private readonly FakeTimeProvider _clock = new();
    private readonly ByteBudget.Holder _memory;
    private readonly Outbox _outbox;
    private readonly Pipe _socket = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
    private readonly ConcurrentQueue<string> _aborts = new();
    private readonly ConcurrentQueue<ulong> _loaded = new();
    private volatile bool _areMessagesGone;

    public OutboxTests()
    {
        _memory = new ByteBudget(100_000_000, _clock).Open(64 * 1024, new MeteredClient());
        _memory.TryJoin(new Tenant(1));
        _outbox = new Outbox(_memory, PieceBytes, _clock);
    }

    private long UsedBytes => _memory.BytesOf(MemoryUse.Buffered) + _memory.BytesOf(MemoryUse.Consuming);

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

        _memory.BytesOf(MemoryUse.Consuming).ShouldBeInRange(4_000_000, 4_001_000);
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
        _outbox.Send(new Message(1, 250), new byte[250]);
        _outbox.Send(new Message(2, 10), new byte[10]);
        Task sending = RunAsync();
        await TestCluster.EventuallyAsync(() => _outbox.IsBlocked);
        using Reservation others = _memory.Reserve(MemoryUse.Buffered);
        others.Add(60_000_000);
        await TestCluster.EventuallyAsync(() =>
        {
            _clock.Advance(TimeSpan.FromMilliseconds(500));
            return _memory.BytesOf(MemoryUse.Consuming) == 0;
        });
        others.Resize(0);
        _areMessagesGone = isGone;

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

    private Task RunAsync() => _outbox.RunAsync(_socket.Writer, LoadAsync, _aborts.Enqueue);

    private Task<MessageContent?[]> LoadAsync(Delivery[] deliveries)
    {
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
    private sealed class Message(ulong position, int length, bool isWanted = true)
        : OutgoingMessage(new Delivery(0, 0, position, default))
    {
        /// <summary>W for each call of <see cref="OnWritten"/>, and A for each call of <see cref="OnAllWritten"/>.</summary>
        public string Calls { get; private set; } = "";

        protected internal override bool IsWanted => isWanted;

        protected internal override bool IsAwaited => false;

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
