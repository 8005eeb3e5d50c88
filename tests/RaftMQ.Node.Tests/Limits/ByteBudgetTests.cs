using System.Runtime.CompilerServices;
using RaftMQ.Consensus;
using RaftMQ.Node.Limits;

namespace RaftMQ.Node.Tests.Limits;

/// <summary>The limit is 1,000 bytes, so a virtual host that is alone has a share of 900.</summary>
public sealed class ByteBudgetTests
{
    private const long Limit = 1_000;

    private readonly ManualClock _clock = new();
    private readonly ByteBudget _memory;

    public ByteBudgetTests() => _memory = new ByteBudget(Limit, _clock);

    [Fact]
    public void A_small_message_passes_while_large_uploads_wait()
    {
        Upload[] large = FillWithUploads(host: 1, count: 8);

        Begin(1).TryGrow(20).ShouldBeTrue();

        large.Count(upload => upload.IsWaiting).ShouldBe(7, "one has the permit");
        _memory.UsedBytes.ShouldBeGreaterThan(Limit);
    }

    [Fact]
    public void Large_uploads_that_come_one_after_the_other_leave_space_for_a_small_message()
    {
        for (int i = 0; i < 100; i++)
        {
            Upload upload = Begin(1);
            upload.Memory.AnnouncedBytes = 200;
            while (upload.Memory.Bytes < 190 && upload.TryGrow(1))
            {
                // The upload takes what it can get, and then goes on slowly.
            }
        }

        Begin(1).TryGrow(50).ShouldBeTrue();
    }

    [Fact]
    public void The_uploads_of_one_virtual_host_do_not_stop_a_large_message_of_another()
    {
        FillWithUploads(host: 1, count: 8);
        Upload other = Begin(2);

        Enumerable.Range(0, 300).ShouldAllBe(_ => other.TryGrow(10));
    }

    [Fact]
    public void Slow_uploads_that_fill_the_share_do_not_stop_deliveries()
    {
        FillWithUploads(host: 1, count: 8);

        Begin(1, MemoryUse.Outgoing).TryGrow(5_000).ShouldBeTrue();
    }

    /// <summary>Half-received messages never wait for each other forever, and the memory stays bounded meanwhile.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void All_moving_uploads_complete_whatever_their_sizes_and_tenants(int seed)
    {
        const int Largest = 700;
        var random = new Random(seed);
        List<(Upload Upload, int Bytes)> open =
            [.. Enumerable.Range(0, 200).Select(_ => (Begin((uint)random.Next(seed * 3)), random.Next(1, Largest)))];
        for (int step = 0; open.Count > 0; step++)
        {
            _memory.IsUnderPressure = seed == 4 && step / 500 % 2 == 1;
            (Upload Upload, int Bytes)[] ready = [.. open.Where(each => !each.Upload.IsWaiting)];
            ready.ShouldNotBeEmpty("deadlock");
            (Upload upload, int bytes) = ready[random.Next(ready.Length)];
            upload.Holder.IsEvicted.ShouldBeFalse();
            if (upload.Memory.Bytes < bytes)
            {
                upload.TryGrow(Math.Min(random.Next(1, 30), bytes - upload.Memory.Bytes));
                upload.Client.TransferredBytes += 10_000;
            }
            else
            {
                open.Remove((upload, bytes));
                upload.End();
            }

            _memory.UsedBytes.ShouldBeLessThan(Limit + (Limit / 4) + (4 * Largest));
        }

        _memory.IsEmpty.ShouldBeTrue();
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(500, true)]
    [InlineData(1_000, false)]
    public void An_upload_with_the_permit_is_evicted_for_a_waiter_only_if_it_has_stalled(int bytesPerSecond, bool isEvicted)
    {
        Upload[] uploads = FillWithUploads(host: 1, count: 3);
        Upload admitted = uploads.Single(upload => !upload.IsWaiting);

        Pass(ByteBudget.StallTime * 1.1, () => admitted.Client.TransferredBytes += bytesPerSecond / 10);

        uploads.Where(upload => upload.Holder.IsEvicted).ShouldBe(isEvicted ? [admitted] : []);
    }

    [Fact]
    public void Time_in_which_a_client_waits_for_the_node_does_not_count()
    {
        Upload[] uploads = FillWithUploads(host: 1, count: 3);
        Upload admitted = uploads.Single(upload => !upload.IsWaiting);

        admitted.Client.WaitsForClient = false;
        Pass(10 * ByteBudget.StallTime);
        admitted.Client.WaitsForClient = true;
        Pass(ByteBudget.StallTime / 2);

        uploads.ShouldAllBe(upload => !upload.Holder.IsEvicted);
    }

    [Fact]
    public void A_stalled_client_stays_while_nobody_needs_its_memory()
    {
        Upload stalled = Begin(1);
        stalled.TryGrow(5_000).ShouldBeTrue();
        Begin(1).TryGrow(300).ShouldBeTrue();

        Pass(10 * ByteBudget.StallTime);

        stalled.Holder.IsEvicted.ShouldBeFalse();
    }

    [Fact]
    public void Stalled_connections_that_have_much_of_the_memory_make_room_for_a_larger_publisher()
    {
        Upload[] stalled = [.. Enumerable.Range(0, 6).Select(_ => Begin(1))];
        stalled.ShouldAllBe(upload => upload.TryGrow(100));
        Upload moving = Begin(1), publisher = Begin(1);
        (moving.TryGrow(250), publisher.TryGrow(120)).ShouldBe((true, false));

        Pass(ByteBudget.StallTime * 1.1, () => moving.Client.TransferredBytes += 1_000);

        (stalled.Count(upload => upload.Holder.IsEvicted), publisher.IsWaiting).ShouldBe((2, false));
    }

    [Fact]
    public void An_idle_consumer_stays_when_moving_uploads_fill_the_share()
    {
        Upload idle = Begin(1, MemoryUse.Buffered);
        idle.Memory.Add(30);
        Upload[] uploads = FillWithUploads(host: 1, count: 3);

        Pass(3 * ByteBudget.StallTime, () => Array.ForEach(uploads, upload => upload.Client.TransferredBytes += 1_000));

        idle.Holder.IsEvicted.ShouldBeFalse();
    }

    [Fact]
    public void A_stalled_client_is_not_evicted_for_a_larger_tenant()
    {
        Upload idle = Begin(2);
        idle.TryGrow(300).ShouldBeTrue();
        Upload[] uploads = FillWithUploads(host: 1, count: 3);

        Pass(3 * ByteBudget.StallTime, () => Array.ForEach(uploads, upload => upload.Client.TransferredBytes += 1_000));

        idle.Holder.IsEvicted.ShouldBeFalse();
    }

    [Fact]
    public void A_refused_request_gets_the_memory_of_a_stalled_client_when_it_is_repeated()
    {
        Upload stalled = Begin(1, MemoryUse.Outgoing), scrape = Begin(1, MemoryUse.Outgoing);
        (stalled.Memory.TryAdd(500), scrape.Memory.TryAdd(500)).ShouldBe((true, false));

        Pass(ByteBudget.ReaderStallTime * 0.9);
        stalled.Holder.IsEvicted.ShouldBeFalse();
        Pass(ByteBudget.ReaderStallTime * 0.2);

        (stalled.Holder.IsEvicted, scrape.Memory.TryAdd(500)).ShouldBe((true, true));
    }

    [Fact]
    public void A_slow_upload_gives_its_permit_to_a_fast_one_that_waits()
    {
        Upload slow = Begin(1), fast = Begin(1);
        (slow.Memory.AnnouncedBytes, fast.Memory.AnnouncedBytes) = (Limit, Limit);
        (slow.TryGrow(10), fast.TryGrow(10)).ShouldBe((true, false));

        Pass(TimeSpan.FromSeconds(1));

        (fast.IsWaiting, fast.TryGrow(Limit), slow.TryGrow(10)).ShouldBe((false, true, false));
        fast.End();
        (slow.IsWaiting, slow.Holder.IsEvicted).ShouldBe((false, false));
    }

    [Fact]
    public void Slow_uploads_that_take_turns_leave_space_for_small_messages()
    {
        Upload[] slow = [Begin(1), Begin(1), Begin(1)];
        Array.ForEach(slow, upload => upload.Memory.AnnouncedBytes = Limit);

        Pass(TimeSpan.FromMinutes(1), () => Array.ForEach(slow, upload =>
        {
            upload.Client.TransferredBytes += 1_000;
            _ = upload.IsWaiting || upload.TryGrow(2);
        }));

        slow.ShouldAllBe(upload => upload.Memory.Bytes > 200);
        Begin(1).TryGrow(10).ShouldBeTrue();
    }

    [Fact]
    public void The_interleaved_messages_of_one_connection_may_use_all_memory_that_is_free()
    {
        ByteBudget.Holder holder = Begin(1).Holder;
        Reservation[] channels = [.. Enumerable.Range(0, 19).Select(_ => holder.Reserve(MemoryUse.Incoming))];

        for (int frame = 0; frame < 5; frame++)
        {
            Array.ForEach(channels, message => message.TryAdd(10).ShouldBeTrue());
        }

        Begin(1).TryGrow(20).ShouldBeTrue("a small message still passes");
    }

    [Fact]
    public async Task A_connection_that_needs_more_than_any_permit_is_evicted()
    {
        Upload upload = Begin(1);
        ByteBudget.Holder holder = upload.Holder;
        Task grown = Task.CompletedTask;
        for (int channels = 0; grown.IsCompleted; channels++)
        {
            channels.ShouldBeLessThan(12);
            grown = holder.Reserve(MemoryUse.Incoming).AddAsync(100, CancellationToken.None);
        }

        // While the node still works on one of its messages, the connection may get by.
        upload.Client.WaitsForClient = false;
        Pass(ByteBudget.StallTime * 3);
        holder.IsEvicted.ShouldBeFalse();
        upload.Client.WaitsForClient = true;
        Pass(ByteBudget.StallTime * 1.1);

        holder.IsEvicted.ShouldBeTrue();
        await Should.ThrowAsync<OperationCanceledException>(grown);
    }

    [Fact]
    public void Memory_that_cannot_wait_evicts_the_largest_connection_and_not_the_one_that_came_last()
    {
        ByteBudget.Holder large = Open(1, 600), medium = Open(1, 390), last = Open(1, 20);

        (large.IsEvicted, medium.IsEvicted, last.IsEvicted).ShouldBe((true, false, false));
    }

    [Fact]
    public void A_virtual_host_that_uses_little_is_not_evicted_for_one_that_uses_much()
    {
        ByteBudget.Holder[] many = [.. Enumerable.Range(0, 9).Select(_ => Open(1, 100))];

        Open(2, 150).IsEvicted.ShouldBeFalse();

        many.Count(account => account.IsEvicted).ShouldBe(1);
    }

    [Fact]
    public void Uploads_that_have_overshot_the_limit_are_not_evicted_for_a_reply()
    {
        Upload[] uploads = [.. Enumerable.Range(0, 30).Select(_ => Begin(1))];
        Array.ForEach(uploads, upload => upload.Memory.Add(100));

        Open(1, 20).IsEvicted.ShouldBeFalse();

        uploads.ShouldAllBe(upload => !upload.Holder.IsEvicted);
    }

    [Fact]
    public void Optional_memory_is_given_only_while_the_tenant_has_half_of_its_share_free()
    {
        Reservation cache = Open(1, 0).Reserve(MemoryUse.Outgoing);
        cache.TryAdd(100, isOptional: true).ShouldBeTrue();
        Open(1, 360);

        cache.TryAdd(1, isOptional: true).ShouldBeFalse();

        Open(2, 0).Reserve(MemoryUse.Outgoing).TryAdd(100, isOptional: true).ShouldBeTrue();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_tenant_can_always_consume(bool isUnderPressure)
    {
        FillWithUploads(host: 1, count: 8);
        _memory.IsUnderPressure = isUnderPressure;

        Open(1, 0).Reserve(MemoryUse.Outgoing).TryAdd(400).ShouldBeTrue("a message of any size");
        Open(1, 0, fixedBytes: 50).Reserve(MemoryUse.Outgoing).TryAdd(50).ShouldBeTrue("a small one of each connection");
    }

    [Fact]
    public void Under_pressure_a_worker_can_send_its_result_while_a_paused_publisher_has_the_permit()
    {
        Upload publisher = Begin(1), other = Begin(1), worker = Begin(1);
        worker.Holder.IsEssential = true;
        _memory.IsUnderPressure = true;

        (publisher.TryGrow(100), other.TryGrow(100), worker.TryGrow(100)).ShouldBe((true, false, true));
    }

    [Fact]
    public void A_refused_list_evicts_no_idle_transaction()
    {
        Upload transaction = Begin(1), list = Begin(1, MemoryUse.Outgoing);
        list.Client.WaitsForClient = false;
        (transaction.TryGrow(400), list.TryGrow(500), Begin(1, MemoryUse.Outgoing).Memory.TryAdd(500))
            .ShouldBe((true, true, false));

        Pass(3 * ByteBudget.StallTime);

        transaction.Holder.IsEvicted.ShouldBeFalse();
    }

    [Fact]
    public void Slow_downloads_of_large_messages_leave_space_for_small_ones()
    {
        Enumerable.Range(0, 100).Count(_ => Begin(1, MemoryUse.Outgoing).Memory.TryAdd(60)).ShouldBe(12);

        Enumerable.Range(0, 100).Count(_ => Begin(1, MemoryUse.Outgoing).Memory.TryAdd(4)).ShouldBeGreaterThan(40);
    }

    [Fact]
    public void Paused_publishes_count_with_their_connection_after_it_has_ended()
    {
        ByteBudget.Holder gone = Open(1, 0, fixedBytes: 50);
        Reservation paused = gone.Reserve(MemoryUse.Paused);
        gone.Dispose();
        paused.Add(230);

        (_memory.UsedBytes, Begin(1, MemoryUse.Paused).Memory.IsAtLimit, Begin(2, MemoryUse.Paused).Memory.IsAtLimit)
            .ShouldBe((280, true, false));
        paused.Dispose();
        _memory.UsedBytes.ShouldBe(0);
    }

    [Fact]
    public void The_books_notice_a_reservation_that_is_released_twice_or_never_disposed()
    {
        Upload upload = Begin(1);
        upload.Memory.Add(10);
        upload.Memory.Release(10);

        Should.Throw<InvariantViolatedException>(() => upload.Memory.Release(10));
        upload.Holder.Dispose();
        _memory.IsEmpty.ShouldBeFalse();
        upload.Memory.Dispose();
        upload.Memory.Add(10);
        _memory.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void A_disposed_holder_does_not_keep_its_connection()
    {
        (ByteBudget.Holder holder, WeakReference connection) = Connect();

        holder.Dispose();
        GC.Collect();

        connection.IsAlive.ShouldBeFalse();
        GC.KeepAlive(holder);

        [MethodImpl(MethodImplOptions.NoInlining)]
        (ByteBudget.Holder, WeakReference) Connect()
        {
            var client = new MeteredClient();
            return (_memory.Open(0, client), new WeakReference(client));
        }
    }

    [Fact]
    public void Shedding_begins_with_the_largest_tenant_and_counts_fixed_costs()
    {
        ByteBudget.Holder single = Open(1, 0, fixedBytes: 250);
        ByteBudget.Holder[] many = [.. Enumerable.Range(0, 3).Select(i => Open(2, 0, fixedBytes: 100 + i))];

        _memory.EndLargestHolders(1).ShouldBe((1, true));

        many.Append(single).Select(holder => holder.IsEvicted).ShouldBe([false, false, true, false]);
        (_memory.EndLargestHolders(10), _memory.EndLargestHolders(10)).ShouldBe(((1, true), (2, false)));
        Array.ForEach([.. many, single], holder => holder.Dispose());
        (_memory.UsedBytes, _memory.BytesOf(MemoryUse.Fixed)).ShouldBe((0, 0));
    }

    [Fact]
    public void Under_pressure_each_tenant_opens_only_a_few_more_connections()
    {
        int Join(uint host) => Enumerable.Range(0, 100).Count(_ =>
            _memory.Open(0, new MeteredClient()) is var holder && holder.TryJoin(new Tenant(host))
            && (holder.IsEssential = true));
        Join(1).ShouldBe(100);

        _memory.IsUnderPressure = true;

        (Join(1), Join(2)).ShouldBe((ByteBudget.MaxConnectionsUnderPressure, ByteBudget.MaxConnectionsUnderPressure));
        _memory.IsUnderPressure = false;
        Join(1).ShouldBe(100);
    }

    [Fact]
    public void Under_pressure_consumers_replace_new_connections_that_do_not_consume()
    {
        ByteBudget.Holder earlier = Open(1, 0);
        _memory.IsUnderPressure = true;
        ByteBudget.Holder[] publishers = [.. Enumerable.Range(0, ByteBudget.MaxConnectionsUnderPressure).Select(_ => Open(1, 0))];

        for (int i = 0; i < 5; i++)
        {
            Open(1, 0).IsEssential = true;
        }

        (publishers.Count(holder => holder.IsEvicted), earlier.IsEvicted).ShouldBe((5, false));
    }

    [Fact]
    public void Under_pressure_only_the_large_tenants_must_not_grow()
    {
        ByteBudget.Holder[] tenants = [Open(1, 0, fixedBytes: 800), Open(2, 0, fixedBytes: 401), Open(3, 0, fixedBytes: 399)];
        tenants.ShouldAllBe(holder => !holder.IsStopped);

        _memory.IsUnderPressure = true;

        tenants.Select(holder => holder.IsStopped).ShouldBe([true, true, false]);
    }

    [Fact]
    public void Under_pressure_many_equal_tenants_are_all_large()
    {
        ByteBudget.Holder[] equal = [.. Enumerable.Range(1, 20).Select(host => Open((uint)host, 0, fixedBytes: 100))];
        ByteBudget.Holder small = Open(21, 0, fixedBytes: 49);

        _memory.IsUnderPressure = true;

        (equal.Count(holder => holder.IsStopped), small.IsStopped).ShouldBe((20, false));
    }

    /// <summary>Returns a connection that holds memory that cannot wait.</summary>
    private ByteBudget.Holder Open(uint virtualHost, long bytes, int fixedBytes = 0, MeteredClient? client = null)
    {
        ByteBudget.Holder holder = _memory.Open(fixedBytes, client ?? new MeteredClient());
        holder.TryJoin(new Tenant(virtualHost));
        if (bytes > 0)
        {
            holder.Reserve(MemoryUse.Buffered).Add(bytes);
        }

        return holder;
    }

    private Upload Begin(uint virtualHost, MemoryUse use = MemoryUse.Incoming)
    {
        var client = new MeteredClient { WaitsForClient = true };
        ByteBudget.Holder holder = Open(virtualHost, 0, client: client);
        return new Upload(holder, client, holder.Reserve(use));
    }

    /// <summary>Lets uploads grow in turn, until all of them wait except for the one with the permit.</summary>
    private Upload[] FillWithUploads(uint host, int count)
    {
        Upload[] uploads = [.. Enumerable.Range(0, count).Select(_ => Begin(host))];
        for (int round = 0; round < 60; round++)
        {
            Array.ForEach(uploads, upload => _ = upload.IsWaiting || upload.TryGrow(10));
        }

        return uploads;
    }

    private void Pass(TimeSpan time, Action? eachTick = null)
    {
        for (var tick = TimeSpan.FromMilliseconds(100); time > TimeSpan.Zero; time -= tick)
        {
            eachTick?.Invoke();
            _clock.Advance(tick);
        }
    }

    private sealed class Upload(ByteBudget.Holder holder, MeteredClient client, Reservation memory)
    {
        private long _wantedBytes;

        public ByteBudget.Holder Holder => holder;

        public MeteredClient Client => client;

        public Reservation Memory => memory;

        public bool IsWaiting => memory.Bytes < _wantedBytes;

        /// <returns>False if the upload must wait for the bytes.</returns>
        public bool TryGrow(long bytes)
        {
            _wantedBytes = memory.Bytes + bytes;
            return memory.AddAsync(bytes, CancellationToken.None).IsCompleted;
        }

        public void End()
        {
            memory.Dispose();
            holder.Dispose();
        }
    }
}
