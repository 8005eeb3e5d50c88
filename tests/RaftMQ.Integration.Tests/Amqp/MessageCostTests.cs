using System.Buffers.Binary;
using System.Collections.Concurrent;
using RaftMQ.Amqp.Wire;
using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Properties;
using RaftMQ.Replica.Peers;
using RaftMQ.Server.Hosting;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>
/// What a message costs three nodes, from its publish to its acknowledgement. These counts do not depend on the speed of the
/// machine. If a feature needs a higher bound, measure it with the benchmark first (docs/performance.md). No other test
/// may run meanwhile, because the allocations are those of the whole process.
/// </summary>
[Collection(nameof(MessageCostTests))]
[CollectionDefinition(nameof(MessageCostTests), DisableParallelization = true)]
public sealed class MessageCostTests : IDisposable
{
    /// <summary>Each entry names its client: a marker, two lengths, and the address 127.0.0.1.</summary>
    private const int LabelBytes = 12;

    /// <summary>These rounds fill the pools of buffers, and are not measured.</summary>
    private const int FirstRounds = 5;

    /// <summary>A disk in memory would add its own allocations.</summary>
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("raftmq-costs-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Small_messages_that_arrive_together_share_their_syncs_and_objects()
    {
        Costs costs = await MeasureAsync(size: 100, together: 200, rounds: 100, autoAck: false);

        costs.ShouldBeWithin(new(Syncs: 0.05, LogBytes: 122, AllocatedBytes: 1_300));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_single_message_and_its_acknowledgement_need_one_sync(bool autoAck)
    {
        Costs costs = await MeasureAsync(size: 100, together: 1, rounds: 300, autoAck);

        costs.ShouldBeWithin(new(Syncs: 1.05, LogBytes: 160 + LabelBytes, AllocatedBytes: 23_000));
    }

    /// <summary>The body is allocated for the request, and for the log entry of each node.</summary>
    [Theory]
    [InlineData(64 * 1024, 100)]
    [InlineData(1024 * 1024, 8)]
    public async Task A_large_body_is_allocated_four_times_and_logged_once(int size, int rounds)
    {
        Costs costs = await MeasureAsync(size, together: 1, rounds, autoAck: false);

        costs.ShouldBeWithin(new(Syncs: 1.3, LogBytes: size + 100 + LabelBytes, AllocatedBytes: 4.9 * size));
    }

    [Fact]
    public async Task Small_messages_of_AMQP_1_0_that_arrive_together_share_their_syncs_and_objects()
    {
        Costs costs = await MeasureAmqp10Async(together: 200, rounds: 100);

        costs.ShouldBeWithin(new(Syncs: 0.05, LogBytes: 122, AllocatedBytes: 1_400));
    }

    /// <summary>The consumer renews its credit with each message, so the credit shares that sync, too.</summary>
    [Fact]
    public async Task A_single_message_of_AMQP_1_0_and_its_settlement_need_one_sync()
    {
        Costs costs = await MeasureAmqp10Async(together: 1, rounds: 300);

        costs.ShouldBeWithin(new(Syncs: 1.05, LogBytes: 160 + LabelBytes, AllocatedBytes: 23_000));
    }

    /// <summary>With a prefetch of 1, AMQP 0-9-1 has one entry for each message, too: its acknowledgement.</summary>
    [Fact]
    public async Task A_worker_with_a_credit_of_1_needs_one_entry_for_each_message()
    {
        const int Messages = 200;
        await using TestCluster cluster = await TestCluster.StartWithAsync(3, WithoutTimeouts, _folder.FullName);
        using RawAmqp10Client client = await OpenAmqp10Async(cluster);
        RawSession session = await client.BeginAsync();
        RawLink sender = await session.SenderAsync("/queues/q");
        await client.SendAsync(Transfers(sender, Messages + 1));
        await sender.OutcomeAsync(Messages);
        RawLink worker = await session.ReceiverAsync("/queues/q", credit: 1);
        await worker.ReceiveAsync();
        ConcurrentDictionary<LogIndex, int> entries = WatchEntries(cluster);

        for (uint received = 1; received <= Messages; received++)
        {
            await client.SendAsync(Accepting(worker, received - 1, received, credit: 1));
            await worker.ReceiveAsync();
        }

        entries.Count.ShouldBe(Messages);
    }

    /// <summary>Only a link with credit must be stopped before its messages return, or it would get them again.</summary>
    [Fact]
    public async Task The_detach_of_a_link_without_credit_needs_one_entry()
    {
        await using TestCluster cluster = await TestCluster.StartWithAsync(3, WithoutTimeouts, _folder.FullName);
        using RawAmqp10Client client = await OpenAmqp10Async(cluster);
        RawSession session = await client.BeginAsync();
        RawLink unused = await session.AttachReceiverAsync("/queues/q");
        RawLink drained = await session.ReceiverAsync("/queues/q", credit: 5);
        RawLink waiting = await session.ReceiverAsync("/queues/q", credit: 5);
        await drained.FlowAsync(5, ("drain", true));
        await drained.ExpectAsync("flow");
        await session.AttachReceiverAsync("/queues/q");
        ConcurrentDictionary<LogIndex, int> entries = WatchEntries(cluster);

        await unused.DetachAsync();
        await drained.DetachAsync();
        entries.Count.ShouldBe(2);
        await waiting.DetachAsync();
        entries.Count.ShouldBe(4);
    }

    [Fact]
    public async Task Declarations_of_what_exists_need_no_entry_and_an_acknowledgement_shares_that_of_the_next_get()
    {
        // Many gets, because two requests that follow each other closely may also share an entry by chance.
        const int Gets = 200;
        await using TestCluster cluster = await TestCluster.StartWithAsync(3, WithoutTimeouts, _folder.FullName);
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        AddDeclarations();
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.QueueBindOk);
        await client.SendAsync(Publishing(size: 1, Gets, acknowledges: false));
        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.MessageCount == Gets);
        ConcurrentDictionary<LogIndex, int> entries = WatchEntries(cluster);
        frames.Clear();

        AddDeclarations();
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "q", (byte)0);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicGetOk);
        for (ulong tag = 1; tag < Gets; tag++)
        {
            frames.Clear();
            frames.Add(1, AmqpMethod.BasicAck, tag, (byte)0);
            frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "q", (byte)0);
            await client.SendAsync(frames.Written);
            await client.ReadAsync(AmqpMethod.BasicGetOk);
        }

        entries.Count.ShouldBe(Gets);

        void AddDeclarations()
        {
            frames.Add(1, AmqpMethod.ExchangeDeclare, (ushort)0, "x", "direct", (byte)2, default(FieldTable));
            frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "q", (byte)2, default(FieldTable));
            frames.Add(1, AmqpMethod.QueueBind, (ushort)0, "q", "x", "key", (byte)0, default(FieldTable));
        }
    }

    private async Task<Costs> MeasureAsync(int size, int together, int rounds, bool autoAck)
    {
        await using TestCluster cluster = await TestCluster.StartWithAsync(3, WithoutTimeouts, _folder.FullName);
        using var client = new RawConnection(cluster);
        using var patience = new CancellationTokenSource(TestCluster.Patience);
        await client.SendAsync(Consuming(autoAck));
        await client.ReadAsync(AmqpMethod.BasicConsumeOk);
        await client.SendAsync(Publishing(size, 1, acknowledges: false));
        byte[] deliveries = new byte[together * await ReadDeliveryAsync(client, size)];
        ReadOnlyMemory<byte> publishes = Publishing(size, together, acknowledges: !autoAck);

        return await MeasureAsync(cluster, together, rounds, async () =>
        {
            await client.SendAsync(publishes);
            await client.ReadAsync(deliveries, patience.Token);
        });
    }

    /// <summary>The client encodes its frames in advance, and decodes none. So it allocates next to nothing.</summary>
    private async Task<Costs> MeasureAmqp10Async(uint together, int rounds)
    {
        const uint Credit = 2_000;
        await using TestCluster cluster = await TestCluster.StartWithAsync(3, WithoutTimeouts, _folder.FullName);
        using RawAmqp10Client client = await OpenAmqp10Async(cluster);
        using var patience = new CancellationTokenSource(TestCluster.Patience);
        RawSession session = await client.BeginAsync();
        RawLink sender = await session.SenderAsync("/queues/q");
        RawLink receiver = await session.ReceiverAsync("/queues/q", Credit);
        var requests = new Queue<byte[]>([Transfers(sender, together)]);
        for (uint received = together; requests.Count < rounds + FirstRounds; received += together)
        {
            requests.Enqueue([.. Accepting(receiver, received - together, received, Credit), .. Transfers(sender, together)]);
        }

        byte[] input = new byte[64 * 1024];
        int kept = 0;
        return await MeasureAsync(cluster, (int)together, rounds, async () =>
        {
            await client.Stream.WriteAsync(requests.Dequeue());
            for (long missing = together; missing > 0;)
            {
                kept += await client.Stream.ReadAtLeastAsync(input.AsMemory(kept), 1, cancellationToken: patience.Token);
                missing -= RemoveFrames(input, ref kept);
            }
        });
    }

    /// <summary>Removes the whole frames of AMQP 1.0 from a buffer, and returns the number of transfers among them.</summary>
    private static int RemoveFrames(byte[] buffer, ref int length)
    {
        const int DescriptorAt = 10, Transfer = 0x14;
        int transfers = 0;
        Span<byte> rest = buffer.AsSpan(0, length);
        while (BinaryPrimitives.TryReadInt32BigEndian(rest, out int size) && size <= rest.Length)
        {
            transfers += size > DescriptorAt && rest[DescriptorAt] == Transfer ? 1 : 0;
            rest = rest[size..];
        }

        rest.CopyTo(buffer);
        length = rest.Length;
        return transfers;
    }

    private static async Task<RawAmqp10Client> OpenAmqp10Async(TestCluster cluster)
    {
        await cluster.Embedded.Client.CreateQueueAsync("q");
        return await RawAmqp10Client.OpenAsync(cluster.PortOf(1), ("container-id", ""));
    }

    /// <summary>Each has a data section of 100 bytes in its shortest encoding, as libraries send it.</summary>
    private static byte[] Transfers(RawLink sender, uint count) =>
    [
        .. Enumerable.Range(0, (int)count).SelectMany(_ => RawAmqp10Client.Frame(
            0,
            new Composite(
                "transfer", ("handle", sender.Handle), ("delivery-id", sender.Session.NextDeliveryId++),
                ("delivery-tag", new byte[1])),
            [0, 0x53, 0x75, 0xA0, 100, .. new byte[100]])),
    ];

    /// <summary>Accepts the deliveries from the id <paramref name="first"/> on, and renews the credit.</summary>
    private static byte[] Accepting(RawLink receiver, uint first, uint received, uint credit) =>
    [
        .. RawAmqp10Client.Frame(0, new Composite(
            "disposition", ("role", true), ("first", first), ("last", received - 1), ("settled", true),
            ("state", new Composite("accepted")))),
        .. RawAmqp10Client.Frame(0, new Composite(
            "flow", ("next-incoming-id", received), ("incoming-window", int.MaxValue),
            ("next-outgoing-id", receiver.Session.NextDeliveryId), ("outgoing-window", int.MaxValue),
            ("handle", receiver.Handle), ("delivery-count", received), ("link-credit", credit))),
    ];

    private static async Task<Costs> MeasureAsync(TestCluster cluster, int together, int rounds, Func<ValueTask> runRound)
    {
        await RunAsync(FirstRounds);
        ConcurrentDictionary<LogIndex, int> entries = WatchEntries(cluster);
        long syncs = cluster.QueuesOf(1).Status.LogSyncs;

        // The nodes also allocate for their periodic work, and a slow disk puts more of that into a run. The median of short
        // parts leaves that work out.
        const int RoundsOfPart = 10;
        int parts = rounds % RoundsOfPart == 0 ? rounds / RoundsOfPart : 1;
        long[] allocated = new long[parts];
        for (int part = 0; part < parts; part++)
        {
            long before = GC.GetTotalAllocatedBytes(precise: true);
            await RunAsync(rounds / parts);
            allocated[part] = GC.GetTotalAllocatedBytes(precise: true) - before;
        }

        double messages = rounds * together;
        return new Costs(
            (cluster.QueuesOf(1).Status.LogSyncs - syncs) / messages,
            entries.Values.Sum() / messages,
            allocated.Order().ElementAt(parts / 2) * parts / messages);

        async Task RunAsync(int count)
        {
            for (int round = 0; round < count; round++)
            {
                await runRound();
            }
        }
    }

    /// <summary>However slow the machine is, no acknowledgement gets an entry of its own, and node 1 stays the leader.</summary>
    private static NodePlan WithoutTimeouts(NodePlan plan)
    {
        RaftOptions raft = plan.Node.Replica.Raft with { ElectionTimeoutTicks = plan.Node.Replica.Raft.TicksOf(3_000) };
        return plan with
        {
            Node = plan.Node with { Replica = plan.Node.Replica with { LingerMilliseconds = 3_600_000, Raft = raft } },
        };
    }

    /// <summary>Records the size of each entry that the leader sends from now on.</summary>
    private static ConcurrentDictionary<LogIndex, int> WatchEntries(TestCluster cluster)
    {
        var sizes = new ConcurrentDictionary<LogIndex, int>();
        cluster.Lose(1, message =>
        {
            foreach (LogEntry entry in message is RaftPeerMessage { Message: AppendEntries append } ? append.Entries.Span : [])
            {
                sizes[entry.Index] = entry.Payload.Length;
            }

            return false;
        });
        return sizes;
    }

    private static ReadOnlyMemory<byte> Consuming(bool autoAck)
    {
        const byte Durable = 2, NoAck = 2;
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "q", Durable, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)2_000, (byte)0);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "q", "c", autoAck ? NoAck : (byte)0, default(FieldTable));
        return frames.Written;
    }

    /// <param name="acknowledges">Whether the frames first acknowledge all earlier deliveries.</param>
    private static ReadOnlyMemory<byte> Publishing(int size, int count, bool acknowledges)
    {
        var frames = new FrameWriter();
        if (acknowledges)
        {
            frames.Add(1, AmqpMethod.BasicAck, 0UL, (byte)1);
        }

        for (int i = 0; i < count; i++)
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "q", (byte)0);
            frames.Content(1, [], new byte[size], maxFrameBytes: 131_072);
        }

        return frames.Written;
    }

    /// <returns>The size of all frames of the delivery.</returns>
    private static async Task<int> ReadDeliveryAsync(RawConnection client, int size)
    {
        int bytes = (await client.ReadFrameAsync()).Length + (await client.ReadFrameAsync()).Length + size;
        for (; size > 0; bytes += Frame.OverheadBytes)
        {
            size -= (await client.ReadFrameAsync()).Length - Frame.OverheadBytes;
        }

        return bytes;
    }

    /// <summary>For each message: the syncs of the leader, the bytes of log entries, and the allocations of all nodes.</summary>
    private sealed record Costs(double Syncs, double LogBytes, double AllocatedBytes)
    {
        public void ShouldBeWithin(Costs bounds)
        {
            Syncs.ShouldBeInRange(double.Epsilon, bounds.Syncs, $"{this}");
            LogBytes.ShouldBeInRange(double.Epsilon, bounds.LogBytes, $"{this}");
            AllocatedBytes.ShouldBeLessThanOrEqualTo(bounds.AllocatedBytes, $"{this}");
        }
    }
}
