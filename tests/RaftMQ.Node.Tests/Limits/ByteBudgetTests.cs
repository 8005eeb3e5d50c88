using System.Runtime.CompilerServices;
using RaftMQ.Node.Limits;

namespace RaftMQ.Node.Tests.Limits;

/// <summary>The limit is 1,000 bytes, so a virtual host that is alone has a share of 900.</summary>
public sealed class ByteBudgetTests
{
    private const long LongAgo = 1;

    private readonly ByteBudget _memory = new(1_000, TimeProvider.System);

    [Fact]
    public void The_largest_connection_is_evicted_and_not_the_one_that_came_last()
    {
        ByteBudget.Holder large = Open(1, 600), medium = Open(1, 290), last = Open(1, 20);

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
    public void Stalled_connections_that_have_most_of_the_memory_make_room_for_a_larger_publisher()
    {
        ByteBudget.Holder[] stalled = [.. Enumerable.Range(0, 8).Select(_ => Open(1, 100))];
        Array.ForEach(stalled, account => account.PartialFrameSince = LongAgo);

        Open(1, 0).TryReserve(250, MemoryUse.Incoming).ShouldBeTrue();

        stalled.Count(account => account.IsEvicted).ShouldBe(2);
    }

    [Fact]
    public void A_slow_consumer_stays_when_publishers_fill_the_share()
    {
        ByteBudget.Holder slow = Open(1, 30);
        slow.BlockedSince = LongAgo;
        Open(1, 0).TryReserve(870, MemoryUse.Incoming).ShouldBeTrue();

        Open(1, 0).TryReserve(10, MemoryUse.Incoming).ShouldBeFalse();
        slow.Add(10);

        slow.IsEvicted.ShouldBeFalse();
    }

    [Fact]
    public void A_grant_waits_for_its_own_virtual_host_only()
    {
        ByteBudget.Holder holder = Open(1, 0);
        holder.TryAdd(400, MemoryUse.Granted).ShouldBeTrue();
        Task waiting = Open(1, 0).WaitForGrantAsync(400);

        (waiting.IsCompleted, holder.IsScarce).ShouldBe((false, true));
        Open(2, 0).WaitForGrantAsync(400).IsCompleted.ShouldBeTrue();

        holder.Dispose();
        waiting.IsCompleted.ShouldBeTrue();
        _memory.UsedBytes.ShouldBe(800);
    }

    [Fact]
    public void Two_full_tenants_do_not_starve_a_third_one()
    {
        ByteBudget.Holder[] first = [.. Enumerable.Range(0, 9).Select(_ => Open(1, 100))];
        ByteBudget.Holder second = Open(2, 90);

        Open(3, 0).TryReserve(250, MemoryUse.Incoming).ShouldBeTrue();

        (first.Count(holder => holder.IsEvicted), second.IsEvicted).ShouldBe((3, false));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_tenant_can_always_consume_a_little(bool isUnderPressure)
    {
        Open(1, 0).TryReserve(900, MemoryUse.Incoming).ShouldBeTrue();
        _memory.IsUnderPressure = isUnderPressure;

        Enumerable.Range(0, 10).Count(_ => Open(1, 0).TryReserve(20, MemoryUse.Consuming)).ShouldBe(3);
    }

    [Fact]
    public void Paused_publishes_count_with_their_connection_after_it_has_ended()
    {
        ByteBudget.Holder gone = Open(1, 50);
        gone.Add(100, MemoryUse.Paused);
        gone.Dispose();
        gone.Add(130, MemoryUse.Paused);

        (_memory.UsedBytes, Open(1, 0).IsPauseBufferFull, Open(2, 0).IsPauseBufferFull).ShouldBe((280, true, false));
        gone.Add(-230, MemoryUse.Paused);
        _memory.UsedBytes.ShouldBe(0);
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
            List<int> state = [];
            return (_memory.Open(0, state.Clear), new WeakReference(state));
        }
    }

    [Fact]
    public void Shedding_begins_with_the_largest_tenant_and_counts_fixed_costs()
    {
        ByteBudget.Holder single = Open(1, 250);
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
            _memory.Open(0, () => { }) is var holder && holder.TryJoin(new Tenant(host)) && (holder.IsEssential = true));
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
    public void Evicted_connections_that_have_not_ended_yet_do_not_stop_a_small_tenant()
    {
        Enumerable.Range(0, 30).Select(_ => Open(1, 100)).ToArray().Count(holder => holder.IsEvicted).ShouldBe(21);

        (Open(2, 0).TryReserve(50, MemoryUse.Incoming), Open(3, 0).TryReserve(80, MemoryUse.Incoming)).ShouldBe((true, false));
    }

    [Fact]
    public void Under_pressure_only_the_large_tenants_must_not_grow()
    {
        ByteBudget.Holder[] tenants = [Open(1, 0, fixedBytes: 800), Open(2, 0, fixedBytes: 401), Open(3, 0, fixedBytes: 399)];
        tenants.ShouldAllBe(holder => !holder.MustNotGrow);

        _memory.IsUnderPressure = true;

        tenants.Select(holder => holder.MustNotGrow).ShouldBe([true, true, false]);
    }

    [Fact]
    public void Under_pressure_many_equal_tenants_are_all_large()
    {
        ByteBudget.Holder[] equal = [.. Enumerable.Range(1, 20).Select(host => Open((uint)host, 0, fixedBytes: 100))];
        ByteBudget.Holder small = Open(21, 0, fixedBytes: 49);

        _memory.IsUnderPressure = true;

        (equal.Count(holder => holder.MustNotGrow), small.MustNotGrow).ShouldBe((20, false));
    }

    [Fact]
    public void Receives_leave_space_for_their_buffers_and_for_settlements()
    {
        ByteBudget.Holder[] workers = [.. Enumerable.Range(0, 100).Select(_ => Open(1, 0))];
        ByteBudget.Holder[] served = Array.FindAll(workers, worker => worker.TryReserve(20, MemoryUse.Consuming));
        Array.ForEach(served, worker => worker.Add(10));
        _memory.IsUnderPressure = true;

        (served.Length, workers.Any(worker => worker.IsEvicted)).ShouldBe((25, false));
        workers[0].TryReserve(50, MemoryUse.Settling).ShouldBeTrue();
    }

    private ByteBudget.Holder Open(uint virtualHost, long bytes, int fixedBytes = 0)
    {
        ByteBudget.Holder holder = _memory.Open(fixedBytes, () => { });
        holder.TryJoin(new Tenant(virtualHost));
        holder.Add(bytes);
        return holder;
    }
}
