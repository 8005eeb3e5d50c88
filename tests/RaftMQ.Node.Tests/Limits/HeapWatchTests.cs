using RaftMQ.Node.Limits;
using RaftMQ.Replica;

namespace RaftMQ.Node.Tests.Limits;

public sealed class HeapWatchTests : IDisposable
{
    /// <summary>A little more than 1 % of the heap. A tenant with less memory is never stopped.</summary>
    private const int Unit = 2_200_000;

    private readonly ManualClock _clock = new();
    private readonly TestHeap _heap = new();
    private readonly RecordedLog _log = new();
    private readonly List<HeapPressureInput> _told = [];
    private readonly ByteBudget _budget;
    private readonly HeapWatch _watch;

    public HeapWatchTests()
    {
        _budget = new ByteBudget(long.MaxValue / 4, _clock);
        _watch = new HeapWatch(_heap, _budget, _told.Add, _log);
    }

    [Fact]
    public void A_heap_with_room_is_never_collected()
    {
        (_heap.LivePercent, _heap.GarbagePercent) = (40, 29);

        Pass(60_000);

        _heap.LastFullCollection.Id.ShouldBe(0);
    }

    [Fact]
    public void The_watch_goes_on_after_it_has_run_out_of_memory()
    {
        (_heap.SparePercent, _heap.Failure) = (90, new InsufficientMemoryException());
        Pass(5_000);
        _heap.LastFullCollection.Id.ShouldBe(0);
        _heap.Failure = null;

        Pass(2_000);

        _heap.LastFullCollection.Id.ShouldBe(1);
    }

    [Fact]
    public void After_a_burst_a_quiet_node_collects_now_and_then_until_the_heap_has_returned_its_spare_memory()
    {
        (_heap.LivePercent, _heap.SparePercent) = (10, 50);

        Pass(30_000);
        long collections = _heap.LastFullCollection.Id;
        _heap.SparePercent = 10;
        Pass(60_000);

        collections.ShouldBeInRange(5, 7);
        _heap.LastFullCollection.Id.ShouldBe(collections);
        _told.ShouldBeEmpty();
    }

    [Fact]
    public void Spare_memory_that_is_less_than_the_live_bytes_is_not_worth_a_collection()
    {
        (_heap.LivePercent, _heap.SparePercent) = (44, 40);
        _heap.BeginCollection();

        Pass(60_000);

        _heap.LastFullCollection.Id.ShouldBe(1);
    }

    [Fact]
    public void Garbage_causes_a_few_collections_and_no_pressure()
    {
        (_heap.LivePercent, _heap.GarbagePercent) = (69, 30);

        Pass(2_000);

        _heap.LastFullCollection.Id.ShouldBeInRange(1, 10);
        _budget.IsUnderPressure.ShouldBeFalse();
        _told.ShouldBeEmpty();
    }

    [Fact]
    public void A_large_tenant_stops_before_the_next_measurement_if_the_heap_fills_fast()
    {
        ByteBudget.Holder[] tenants = Open(2);
        tenants[0].TryJoin(new Tenant(1));
        tenants[0].Reserve(MemoryUse.Incoming).Add(_heap.LimitBytes / 90);
        tenants[1].Reserve(MemoryUse.Incoming).Add(_heap.LimitBytes / 110);

        (_heap.LivePercent, _heap.GarbagePercent) = (50, 34);
        tenants.Select(tenant => tenant.IsStopped).ShouldBe([false, false]);
        _heap.GarbagePercent = 36;
        Pass(10);
        tenants.Select(tenant => tenant.IsStopped).ShouldBe([true, false]);
    }

    [Fact]
    public void A_lone_tenant_with_little_memory_goes_on_while_the_queues_fill_the_heap()
    {
        ByteBudget.Holder idle = _budget.Open((int)(_heap.LimitBytes / 110), new MeteredClient());

        Measure(75);

        (_budget.IsUnderPressure, idle.IsStopped).ShouldBe((true, false));
    }

    [Fact]
    public void Growth_stops_at_70_percent_and_continues_below_60()
    {
        ByteBudget.Holder[] connections = Open(3);

        Measure(70);
        (_budget.IsUnderPressure, _told[^1].HeadroomBytes > 0).ShouldBe((true, true));
        Measure(79);
        Measure(60);
        (_budget.IsUnderPressure, _told[^1].HeadroomBytes > 0).ShouldBe((true, true));
        Measure(59);
        (_budget.IsUnderPressure, _told[^1].HeadroomBytes).ShouldBe((false, null));

        connections.ShouldAllBe(connection => !connection.IsEvicted);
        _log.Lines.Count.ShouldBe(2);
    }

    [Fact]
    public void A_lasting_pressure_closes_connections_until_they_hold_less_than_a_tenth_of_the_heap()
    {
        ByteBudget.Holder[] connections = Open(6);
        Measure(72);

        Pass(9_000);
        connections.ShouldAllBe(connection => !connection.IsEvicted);
        Pass(30_000);

        connections.Select(connection => connection.IsEvicted).ShouldBe([false, false, false, true, true, true]);
    }

    [Fact]
    public void From_80_percent_each_measurement_closes_twice_as_many_of_the_largest_connections()
    {
        ByteBudget.Holder[] connections = Open(20);
        int Closed() => connections.Count(connection => connection.IsEvicted);

        ((int[])[80, 80, 80, 79, 80]).Select(percent =>
        {
            Measure(percent);
            return Closed();
        }).ShouldBe([1, 3, 7, 7, 8]);

        connections[^8..].ShouldAllBe(connection => connection.IsEvicted);
    }

    [Fact]
    public void The_doubling_does_not_run_over_into_the_next_tenant()
    {
        ByteBudget.Holder[] neighbours = Open(8);
        ByteBudget.Holder[] greedy = [.. Enumerable.Range(0, 4).Select(_ => _budget.Open(40 * Unit, new MeteredClient()))];
        Array.ForEach(greedy, connection => connection.TryJoin(new Tenant(1)));

        Array.ForEach([80, 80, 80, 80], Measure);

        (greedy.Count(each => each.IsEvicted), neighbours.Count(each => each.IsEvicted)).ShouldBe((4, 1));
    }

    [Fact]
    public void A_small_tenant_goes_on_after_the_large_one_has_left_unless_the_heap_still_grows()
    {
        ByteBudget.Holder neighbour = Open(1)[0];
        ByteBudget.Holder greedy = _budget.Open(900 * Unit, new MeteredClient());
        greedy.TryJoin(new Tenant(1));
        Measure(75);
        greedy.Dispose();

        Array.ForEach([85, 85, 86], Measure);
        (neighbour.IsStopped, neighbour.IsEvicted).ShouldBe((false, false));

        Measure(88);
        neighbour.IsEvicted.ShouldBeTrue();
    }

    [Fact]
    public void Consumers_may_stay_after_closing_all_connections_has_not_helped_until_the_heap_grows_again()
    {
        ByteBudget.Holder[] first = Open(2);
        Measure(85);
        Measure(85);
        first.ShouldAllBe(connection => connection.IsEvicted);

        ByteBudget.Holder consumer = Open(1)[0];
        Measure(85);
        Measure(86);
        consumer.IsEvicted.ShouldBeFalse();

        Measure(88);
        consumer.IsEvicted.ShouldBeTrue();
    }

    [Fact]
    public void Clients_may_use_the_heap_that_the_queues_leave()
    {
        var clock = new ManualClock();
        var budget = new ByteBudget(_heap.LimitBytes / 8, clock);
        long stateBytes = 0;
        using var watch = new HeapWatch(_heap, budget, _told.Add, _log) { StateBytes = () => stateBytes };

        ((int[])[0, 10, 45]).Select(percent =>
        {
            stateBytes = _heap.LimitBytes / 100 * percent;
            clock.Advance(TimeSpan.FromSeconds(1));
            return Math.Round(100.0 * budget.Limit / _heap.LimitBytes, 1);
        }).ShouldBe([40, 30, 12.5]);

        stateBytes = 0;
        using ByteBudget.Holder connections = budget.Open((int)(_heap.LimitBytes / 20), new MeteredClient());
        clock.Advance(TimeSpan.FromSeconds(1));
        Math.Round(100.0 * budget.Limit / _heap.LimitBytes, 1).ShouldBe(30);
    }

    public void Dispose() => _watch.Dispose();

    /// <summary>The last connection is the largest.</summary>
    private ByteBudget.Holder[] Open(int count) =>
        [.. Enumerable.Range(1, count).Select(i => _budget.Open(i * Unit, new MeteredClient()))];

    /// <summary>Lets time pass until the watch has requested one more collection, and has seen its result.</summary>
    private void Measure(int livePercent)
    {
        (_heap.LivePercent, int told) = (livePercent, _told.Count);
        for (int i = 0; _told.Count == told; i++)
        {
            i.ShouldBeLessThan(500);
            Pass(10);
        }
    }

    private void Pass(int milliseconds)
    {
        for (int passed = 0; passed < milliseconds; passed += 10)
        {
            _clock.Advance(TimeSpan.FromMilliseconds(10));
        }
    }
}
