using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Tests.Migration;
using RaftMQ.Queues.Tests.Mqtt;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Entries;

/// <summary>Every written log entry can be read. Invalid entries are refused.</summary>
public sealed class EntryFormatTests
{
    private static readonly QueueName Name = QueueName.Of("orders");

    private static readonly IOperation[] Operations =
    [
        new Publish(MessageContent.For(Name, Encoding.UTF8.GetBytes("body"))),
        new Publish(new MessageContent(new byte[3], new byte[255], new byte[1_000]) { Properties = new byte[200] })
        {
            Priority = 15,
            TimeToLiveMs = 0,
            DelayMs = EngineLimits.MaxDelayMs,
            Id = new byte[255],
            MustRoute = true,
            VirtualHost = 7,
        },
        new Receive(Name, 1_000, 1)
        {
            MaxBytes = long.MaxValue,
            RemoveAtDeadline = true,
            Session = uint.MaxValue,
        },
        new Settle(
            9,
            SettleOutcome.Fail,
            ReceiptList.Of(new Receipt(Position.Of(0, 5), 1), new Receipt(Position.Of(15, 1), Message.MaxDeliveryCount)))
        {
            DelayMs = 0,
        },
        new Subscribe(Name, 1, 2, Subscribe.MaxPrefetch) { Priority = 255, Exclusive = true, User = 3 },
        new Subscribe(Name, 1, 2, 3) { Mode = PrefetchMode.Metered, Pool = uint.MaxValue, PoolLimit = Subscribe.MaxPrefetch },
        new SetPrefetch(3, 4),
        new SharePrefetch(3, 4) { Consumer = 5 },
        new Cancel(5, true),
        new EndSession(6),
        new DeclareQueue(
            Name, QueueSettings.Default with { TimeToLiveMs = 0, AutoDelete = true, MaxFailures = 0, RetryFactor = 3 }, 8),
        new ChangeQueue(Name, new SettingChanges().Set(QueueSetting.TimeToLiveMs, null).Set(QueueSetting.MaxFailures, 1), 9),
        new DeleteQueue(Name, 10) { IfEmpty = true },
        new PurgeQueue(Name, 11) { QueueId = 12, Below = 13 },
        new RedriveQueue(Name, 14) { QueueId = 15, Below = 16 },
        new ChangeMessage(Name, new MessageHandle(21, ulong.MaxValue), MessageAction.Move, Utf8Text.Of("other")),
        new PauseQueue(Name, IsPaused: true),
        new MuteWarnings(Name with { IsOfExchange = true }, uint.MaxValue, IsMuted: true),
        new ChangeLimits(LimitChanges.To(new EngineLimits { MaxQueues = 17, MaxBytes = 18 })),
        new ChangeVirtualHostLimits(19, ResourceLimits.None.With(Resource.Queues, 0).With(Resource.Connections, null)),
        new DeleteVirtualHost(Utf8Text.Of("shop")) { IfEmpty = true },
        new Receive(Name, 1, 0) { Consumer = 20, User = ulong.MaxValue },
        new Publish(MessageContent.For(Name, default)) { Key = new(Utf8Text.Of("key"), ulong.MaxValue), Cancels = true },
        MqttRequests.Retained("a/b", "body") with { Id = new byte[3], Session = 21, PacketId = ushort.MaxValue },
        MqttRequests.Connect("device", 22) with
        {
            StartsClean = true,
            Will = MqttRequests.Retained("a", "will"),
            WillDelayMs = 23,
        },
        new ChangeFilter(Name, 24, new(Utf8Text.Of("$share/g/#"), 1) { NoLocal = true, Identifier = 25 }) { Removes = true },
        new CopyRetained(26, Utf8Text.Of("a/+"), 27) { From = Utf8Text.Of("a/b") },
        new ScanRetained(34) { IsForFullDisk = true },
        new ChangeFilter(Name, 35, new(Utf8Text.Of("#"), 0)) { Retained = RetainHandling.Always },
        MqttRequests.Connect("device", 36) with { ArrivedMs = 37 },
        new SettlePackets(28) { Released = [1, 2], Received = [new(3, 4)], Completed = [5], WithdrawsWill = true, ExpiryMs = 0 },
        new ImportMessages(Name, [ImportsTests.Parked, ImportsTests.Delayed("m", 29)]) { Bookmark = Utf8Text.Of("b") },
        new RemoveExported(Name with { IsOfExchange = true }, [new(30, 31), new(32, 33)]),
        new LeaseMessages(Name, [new(34, 35)], 36),
        new ImportSession(Name, SessionStep.Add, Utf8Text.Of("b"), SessionMovesTests.Exported with { UncompletedIds = [37] }),
        new RemoveSession(Name, new(38, 39), [new(40, 41)]) { Deletes = true },
        new ReportLostResults(38, 39),
    ];

    [Fact]
    public void Each_operation_is_read_as_it_was_written()
    {
        Batch.TryRead(AllOperations(), out Batch batch).ShouldBeTrue();

        (batch.Run, batch.Number, batch.Count).ShouldBe((3U, 4UL, Operations.Length));
        foreach (Request request in batch)
        {
            IOperation read = request.ReadOperation();
            read.Kind.ShouldBe(Operations[request.Place].Kind);
            Request
                .Encode(read)
                .ShouldBe(Request.Encode(Operations[request.Place]), "reading and writing again gives the same bytes");
        }
    }

    [Fact]
    public void The_content_of_a_message_is_found_in_its_entry()
    {
        var engine = new TestEngine();
        engine.Declare("a");
        engine.DoTogether(
            Request.Encode(TestEngine.Message("a", "first")),
            Request.Encode(TestEngine.Message("a", "second"), "key"u8));

        engine.Receive("a", max: 2);

        engine.Delivered().ShouldBe(["first", "second"]);
    }

    [Fact]
    public void Damaged_entries_are_refused_and_never_throw()
    {
        byte[] payload = AllOperations();
        Enumerable.Range(0, payload.Length).Count(length => Batch.TryRead(payload.AsMemory(0, length), out _))
            .ShouldBe(Operations.Length - 1, "only a cut between two requests leaves a batch");

        var random = new Random(1);
        for (int i = 0; i < 20_000; i++)
        {
            byte[] damaged = [.. payload];
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            damaged[random.Next(damaged.Length)] ^= (byte)(1 << random.Next(8));
            if (Batch.TryRead(damaged, out Batch batch))
            {
                foreach (Request request in batch)
                {
                    request.ReadOperation().ShouldNotBeNull();
                }
            }
        }
    }

    [Fact]
    public void Fields_outside_their_limits_are_not_written()
    {
        Should.Throw<ArgumentException>(() => Request.Encode(new Receive(Name, 0, 1)));
        Should.Throw<ArgumentException>(
            () => Request.Encode(new Receive(Name, 1, 0)), "a take without a deadline needs a consumer");
        Should.Throw<ArgumentException>(() =>
            Request.Encode(new Settle(1, SettleOutcome.Extend, ReceiptList.Of(new Receipt(1, 1)))));
        Should.Throw<ArgumentException>(() => Request.Encode(new SetPrefetch(1, 1), "key"u8));
        Should.Throw<ArgumentException>(() => BatchWriter.Alone(new SetPrefetch(1, 1)));
    }

    [Fact]
    public void A_batch_takes_requests_up_to_its_limits_and_a_larger_one_alone()
    {
        byte[] large = Request.Encode(new Publish(MessageContent.For(Name, new byte[BatchWriter.DefaultMaxBytes])));
        byte[] small = Request.Encode(new SetPrefetch(1, 1));
        var writer = new BatchWriter();

        writer.TryAdd(large).ShouldBeTrue();
        writer.TryAdd(small).ShouldBeFalse();
        Batch.TryRead(writer.Complete(1, 1), out _).ShouldBeTrue();

        for (int i = 0; i < BatchWriter.MaxRequests; i++)
        {
            writer.TryAdd(small).ShouldBeTrue();
        }

        writer.TryAdd(small).ShouldBeFalse();
        Batch.TryRead(writer.Complete(1, 2), out Batch full).ShouldBeTrue();
        full.Count.ShouldBe(BatchWriter.MaxRequests);
    }

    [Fact]
    public void Small_and_large_requests_keep_their_order_and_bytes_in_any_mix()
    {
        var random = new Random(97);
        var writer = new BatchWriter();
        for (ulong number = 1; number <= 100; number++)
        {
            List<byte[]> bodies = [];
            for (byte[] body = NextBody(); TryAdd(body); body = NextBody())
            {
                bodies.Add(body);
            }

            byte[] payload = writer.Complete(1, number);

            payload.Length.ShouldBeInRange(BatchWriter.DefaultMaxBytes - 71_000, BatchWriter.DefaultMaxBytes);
            Batch.TryRead(payload, out Batch batch).ShouldBeTrue();
            Assert.Equal(
                bodies.Select(Convert.ToHexString),
                batch.WithUsers().Select(sent => Convert.ToHexString(((Publish)sent.Request.ReadOperation()).Content.Body.Span)),
                StringComparer.Ordinal);
        }

        bool TryAdd(byte[] body) =>
            writer.TryAdd(Request.Encode(new Publish(MessageContent.For(Name, body))), $"user {random.Next(2)}");

        byte[] NextBody()
        {
            byte[] body = new byte[random.Next(2) == 0 ? random.Next(100) : random.Next(30_000, 70_000)];
            random.NextBytes(body);
            return body;
        }
    }

    [Fact]
    public void A_list_of_requests_is_written_like_single_ones()
    {
        var single = new BatchWriter();
        var list = new RequestList();
        foreach (Publish publish in Operations.OfType<Publish>())
        {
            single.TryAdd(Request.Encode(publish)).ShouldBeTrue();
            list.Add(publish);
        }

        var writer = new BatchWriter();
        int count = list.Count;
        byte[] requests = list.Complete();
        writer.TryAddList(requests, count).ShouldBeTrue();

        writer.Complete(1, 1).ShouldBe(single.Complete(1, 1));
        RequestList.Read(requests).Count().ShouldBe(count);
        list.Count.ShouldBe(0);
        writer.TryAddList(requests, BatchWriter.MaxRequests).ShouldBeTrue();
        writer.TryAddList(requests, 1).ShouldBeFalse("the batch is full");
    }

    [Fact]
    public void A_batch_stores_the_name_of_a_user_only_where_the_user_changes()
    {
        byte[] request = Request.Encode(new EndSession(1));
        string[] users = ["", "zoë", "zoë", new string('x', BatchWriter.MaxUserBytes), "", "zoë"];
        var writer = new BatchWriter();
        Array.ForEach(users, user => writer.TryAdd(request, user).ShouldBeTrue());

        byte[] payload = writer.Complete(1, 1);
        writer.TryAdd(request, "zoë");

        Batch.TryRead(payload, out Batch batch).ShouldBeTrue();
        batch.WithUsers().Select(sent => sent.User.ToString()).ShouldBe(users);
        batch.WithUsers().Select(sent => sent.Request.Place).ShouldBe([0, 1, 2, 3, 4, 5]);
        payload.Length.ShouldBe(Batch.HeaderBytes + (6 * (1 + request.Length)) + (2 + 4) + (2 + 255) + 2 + (2 + 4));
        Batch.TryRead(writer.Complete(1, 2), out Batch next).ShouldBeTrue();
        next.WithUsers().Single().User.ToString().ShouldBe("zoë", "each batch can be read alone");
        Batch.TryRead(payload.AsMemory(..^(1 + request.Length)), out _).ShouldBeFalse("a name without a request");
    }

    [Fact]
    public void A_completed_list_does_not_keep_the_memory_of_a_large_request()
    {
        const int BodyBytes = 100_000;
        var large = new Publish(MessageContent.For(Name, new byte[BodyBytes]));
        var list = new RequestList();
        list.Add(large);
        list.Complete();

        long before = GC.GetAllocatedBytesForCurrentThread();
        list.Add(large);

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeGreaterThan(BodyBytes, "the buffer grows again");
    }

    [Theory]
    [InlineData(64 * 1024)]
    [InlineData(1024 * 1024)]
    [InlineData(3 * 1024 * 1024)]
    public void A_large_message_is_allocated_once_for_its_request_and_once_for_its_batch(int bodyBytes)
    {
        var large = new Publish(MessageContent.For(Name, new byte[bodyBytes]));
        (var list, var writer) = (new RequestList(), new BatchWriter());
        long before = GC.GetAllocatedBytesForCurrentThread();

        list.Add(large);
        writer.TryAddList(list.Complete(), 1);
        writer.Complete(1, 1);

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan((2L * bodyBytes) + 16_384);
    }

    /// <summary>The length of a request needs one more byte from 2⁷, 2¹⁴ and 2²¹ on.</summary>
    [Theory]
    [InlineData(1 << 7)]
    [InlineData(1 << 14)]
    [InlineData(1 << 21)]
    public void A_list_has_the_right_length_before_requests_of_any_size_and_nothing_of_a_refused_request(int limit)
    {
        for (int bytes = limit - 24; bytes < limit; bytes++)
        {
            byte[] body = [.. Enumerable.Repeat((byte)bytes, bytes - 1), 7];
            var publish = new Publish(MessageContent.For(Name, body));
            var list = new RequestList();
            Should.Throw<ArgumentException>(() => list.Add(publish with { DelayMs = long.MaxValue }));
            list.Add(publish);
            (var single, var listed) = (new BatchWriter(), new BatchWriter());

            single.TryAdd(Request.Encode(publish));
            listed.TryAddList(list.Complete(), 1);

            listed.Complete(1, 1).AsSpan().SequenceEqual(single.Complete(1, 1)).ShouldBeTrue($"{bytes} bytes");
        }
    }

    [Fact]
    public void Operations_without_a_run_have_their_own_entry()
    {
        var writer = new BatchWriter();
        writer.TryAdd(Request.Encode(new EndRun(1)));
        Batch.TryRead(writer.Complete(1, 1), out _).ShouldBeFalse();
        Batch.TryRead(BatchWriter.Alone(new EndRun(1)), out _).ShouldBeTrue();
    }

    private static byte[] AllOperations()
    {
        var writer = new BatchWriter();
        foreach (IOperation operation in Operations)
        {
            writer.TryAdd(Request.Encode(operation)).ShouldBeTrue();
        }

        return writer.Complete(run: 3, number: 4);
    }
}
