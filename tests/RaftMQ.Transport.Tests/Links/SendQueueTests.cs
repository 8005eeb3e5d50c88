using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;
using RaftMQ.Transport.Links;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests.Links;

/// <summary>The queue of an outgoing connection.</summary>
[Collection("loopback")]
public sealed class SendQueueTests
{
    private static readonly ServerIdentity One = new(new ClusterId(42), TestNode.Id(1));
    private static readonly ServerIdentity Two = new(new ClusterId(42), TestNode.Id(2));
    private static readonly StatusReport Small = new(One.Server, Two.Server, 1);
    private static readonly int SmallBytes = Frames.Of(One.Cluster, Small).Length;

    [Fact]
    public async Task All_queued_messages_are_sent_with_one_write()
    {
        var queue = new SendQueue(1024, 10_000);
        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.Queued);
        queue.TryEnqueue(One.Cluster, Small with { WallMs = 2 }).ShouldBe(EnqueueOutcome.Queued);

        (await queue.WaitAsync()).ShouldBeTrue();
        byte[] written = queue.Take().ToArray();

        byte[] expected = [.. Frames.Of(One.Cluster, Small), .. Frames.Of(One.Cluster, Small with { WallMs = 2 })];
        written.ShouldBe(expected);
    }

    [Fact]
    public async Task Messages_beyond_the_limit_are_dropped_and_the_write_in_progress_counts()
    {
        var queue = new SendQueue(1024, 2 * SmallBytes);
        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.Queued);
        await queue.WaitAsync();
        queue.Take().Length.ShouldBe(SmallBytes);

        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.Queued);
        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.QueueFull);
        queue.QueuedBytes.ShouldBe(2 * SmallBytes);

        queue.Written();
        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.Queued);
    }

    [Fact]
    public void A_single_message_may_exceed_the_limit()
    {
        var queue = new SendQueue(1024, SmallBytes - 1);

        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.Queued);
        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.QueueFull);
    }

    [Fact]
    public void All_links_share_the_limit_for_queued_bytes()
    {
        var options = new PeerNetworkOptions { Peers = new Dictionary<NodeId, string>(), MaxQueuedBytes = 9_000 };
        var context = new LinkContext(options, NullLogger.Instance, One, default, new RecordedEvents(), CancellationToken.None);
        context.MaxQueuedBytesPerLink.ShouldBe(9_000);

        context.Links = Enumerable.Range(2, 3).Select(id => new NodeId((uint)id))
            .ToDictionary(id => id, id => new PeerLink(context, id, new IPEndPoint(IPAddress.Loopback, 1)));

        context.MaxQueuedBytesPerLink.ShouldBe(3_000);
    }

    [Fact]
    public void A_message_larger_than_a_frame_is_refused()
    {
        var queue = new SendQueue(1024, 1_000_000);

        queue.TryEnqueue(One.Cluster, new BatchMessage(One.Server, Two.Server, new byte[1024]))
            .ShouldBe(EnqueueOutcome.TooLarge);
    }

    [Fact]
    public async Task A_waiting_writer_wakes_up_for_a_message_and_when_the_queue_closes()
    {
        var queue = new SendQueue(1024, 10_000);
        ValueTask<bool> waiting = queue.WaitAsync();
        waiting.IsCompleted.ShouldBeFalse();
        queue.TryEnqueue(One.Cluster, Small);
        (await waiting).ShouldBeTrue();
        queue.Take();
        queue.Written();

        waiting = queue.WaitAsync();
        waiting.IsCompleted.ShouldBeFalse();
        queue.Close();
        (await waiting).ShouldBeFalse();
        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.QueueFull);
    }

    [Fact]
    public void A_message_is_sent_at_once_if_the_queue_is_empty()
    {
        var left = new List<byte[]>();
        var queue = new SendQueue(1024, 10_000, frame =>
        {
            left.Add(frame.ToArray());
            return frame.Length;
        });

        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.Queued);

        left.ShouldHaveSingleItem().ShouldBe(Frames.Of(One.Cluster, Small));
        queue.QueuedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task Messages_in_quick_succession_are_collected()
    {
        int leftAtOnce = 0;
        var queue = new SendQueue(1024, 10_000_000, frame =>
        {
            leftAtOnce++;
            return frame.Length;
        });

        long sent = 0;
        while (queue.QueuedBytes == 0)
        {
            queue.TryEnqueue(One.Cluster, Small with { WallMs = sent++ });
            sent.ShouldBeLessThan(100_000);
        }

        queue.TryEnqueue(One.Cluster, Small with { WallMs = sent });
        (await queue.WaitAsync()).ShouldBeTrue();
        byte[] expected =
        [
            .. Frames.Of(One.Cluster, Small with { WallMs = sent - 1 }),
            .. Frames.Of(One.Cluster, Small with { WallMs = sent }),
        ];
        queue.Take().ToArray().ShouldBe(expected);
        leftAtOnce.ShouldBe((int)sent - 1);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(40)]
    public async Task The_writer_continues_a_partial_send(int taken)
    {
        byte[] first = Frames.Of(One.Cluster, Small);
        byte[] second = Frames.Of(One.Cluster, Small with { WallMs = 2 });
        taken.ShouldBeLessThan(first.Length);
        int calls = 0;
        var queue = new SendQueue(1024, 10_000, _ => calls++ == 0 ? taken : 0);
        queue.TryEnqueue(One.Cluster, Small).ShouldBe(EnqueueOutcome.Queued);
        queue.TryEnqueue(One.Cluster, Small with { WallMs = 2 }).ShouldBe(EnqueueOutcome.Queued);

        (await queue.WaitAsync()).ShouldBeTrue();
        byte[] expected = [.. first[taken..], .. second];
        queue.Take().ToArray().ShouldBe(expected);

        queue.Written();
        queue.TryEnqueue(One.Cluster, Small with { WallMs = 2 });
        (await queue.WaitAsync()).ShouldBeTrue();
        queue.Take().ToArray().ShouldBe(second);
    }

    [Fact]
    public void Sending_a_message_allocates_no_memory()
    {
        var queue = new SendQueue(1024 * 1024, 100_000_000);
        byte[][] payloads = [.. Enumerable.Range(0, 100).Select(_ => new byte[100])];
        var append = new RaftPeerMessage(Gens.AppendOf(One.Server, Two.Server, 3, LogPosition.Zero, payloads));

        // Twice, because there are two buffers.
        SendAndWrite(queue, append);
        SendAndWrite(queue, append);
        long before = GC.GetAllocatedBytesForCurrentThread();

        for (int i = 0; i < 100; i++)
        {
            SendAndWrite(queue, append);
        }

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
    }

    [Fact]
    public async Task The_connection_of_a_peer_that_does_not_read_is_closed_and_others_are_not_affected()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2, 3);
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, ports[2]));
        listener.Listen();
        var clock = new TestClock();
        await using TestNode node = TestNode.Start(One, ports, options => options with
        {
            MaxQueuedBytes = 4 * 1024 * 1024,
            Timeouts = new PeerTimeouts { Stall = TimeSpan.FromMilliseconds(500), Clock = clock },
        });
        await using TestNode third = TestNode.Start(
            new ServerIdentity(One.Cluster, TestNode.Id(3)), ports.Where(pair => pair.Key != 2).ToDictionary());
        await node.Events.UntilUp(third.Server);
        clock.Freeze();
        using RawPeer slow = await RawPeer.AcceptAsync(listener);
        await slow.ReadResponseAsync();
        await slow.SendAsync(HandshakeMessage.Welcome(Two, Frames.Version1).Encode(withPreamble: true));
        var large = new BatchMessage(One.Server, Two.Server, new byte[100_000]);

        // The buffers of the operating system hold some megabytes at first.
        Task closed = node.Log.UntilLine("to 2/66 ended", "nothing could be written for 0.5 s");
        int sent = 0;
        bool thirdIsReached = false;
        while (!closed.IsCompleted)
        {
            if (node.Network.TrySend(large))
            {
                (++sent).ShouldBeLessThan(1_000);
            }
            else if (sent > 0 && !thirdIsReached)
            {
                node.Network.TrySend(new StatusReport(One.Server, third.Server, 7)).ShouldBeTrue();
                await third.Events.UntilMessages(1);
                thirdIsReached = true;
            }
            else
            {
                clock.Advance(TimeSpan.FromMilliseconds(10));
                await Eventually.PauseAsync();
            }
        }

        await closed;
        thirdIsReached.ShouldBeTrue();

        // The node connects again.
        using RawPeer again = await clock.AdvanceUntilAsync(RawPeer.AcceptAsync(listener), TimeSpan.FromMilliseconds(10));
        var rest = new MemoryStream();
        try
        {
            await slow.Stream.CopyToAsync(rest, TestContext.Current.CancellationToken);
        }
        catch (IOException)
        {
            // The connection was reset, because unsent data was left.
        }

        rest.Length.ShouldBeLessThan(sent * 100_000L);
    }

    [Fact]
    public async Task A_slow_reader_receives_all_messages_in_order()
    {
        const int Count = 300;
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            ReceiveBufferSize = 8 * 1024,
        };
        listener.Bind(new IPEndPoint(IPAddress.Loopback, ports[2]));
        listener.Listen();
        await using TestNode node = TestNode.Start(One, ports);
        using RawPeer slow = await RawPeer.AcceptAsync(listener);
        await slow.ReadResponseAsync();
        await slow.SendAsync(HandshakeMessage.Welcome(Two, Frames.Version1).Encode(withPreamble: true));
        for (int i = 0; i < Count;)
        {
            byte[] entry = new byte[50_000];
            BinaryPrimitives.WriteInt32LittleEndian(entry, i);
            if (node.Network.TrySend(new BatchMessage(One.Server, Two.Server, entry)))
            {
                i++;
            }
            else
            {
                await Task.Yield();
            }
        }

        using var receiver = new FrameReceiver(slow.Stream, 1024 * 1024);
        var received = new List<int>();
        while (received.Count < Count && await receiver.FillAsync(TestContext.Current.CancellationToken))
        {
            while (receiver.TryTakeFrame(out FrameHeader header, out ReadOnlySpan<byte> body))
            {
                var batch = (BatchMessage)PeerMessageCodec.Read(header.Type, body);
                received.Add(BinaryPrimitives.ReadInt32LittleEndian(batch.Entry.Span));
            }
        }

        received.ShouldBe(Enumerable.Range(0, Count));
    }

    private static void SendAndWrite(SendQueue queue, PeerMessage message)
    {
        queue.TryEnqueue(One.Cluster, message);
        queue.TryEnqueue(One.Cluster, message);
        queue.WaitAsync().Result.ShouldBeTrue();
        queue.Take();
        queue.Written();
    }
}
