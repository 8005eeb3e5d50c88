using RaftMQ.Consensus;
using RaftMQ.Embedded;
using RaftMQ.Monitoring.Journal;
using RaftMQ.Queues;
using RaftMQ.Queues.Events;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;
using RaftMQ.Storage.Files;

namespace RaftMQ.Integration.Tests.Monitoring.Journal;

/// <summary>The intake and the files of a journal, without a node. The test invents the entries and their events.</summary>
public sealed class JournalFolderTests
{
    private const long Limit = 512 * 1024;

    private readonly MemoryFileSystem _files = new();
    private JournalFolder _folder = null!;
    private JournalIntake _intake = null!;
    private ulong _index;
    private long _nowMs = 1_000_000;
    private UInt128 _cluster = 1;
    private long _budgetBytes = 1 << 30;

    public JournalFolderTests() => Restart();

    private long BytesOnDisk => _files.List().Sum(name => _files.Open(name).Length);

    [Fact]
    public void After_a_crash_at_any_point_the_replay_of_the_log_neither_doubles_nor_skips_an_event()
    {
        var random = new Random(1);
        for (int crash = 0; crash < 200; crash++)
        {
            for (int step = random.Next(20); step > 0; step--)
            {
                ApplyAt(++_index, (long)_index, Step("a"), Loss("a"));
                Action[] actions = [() => { }, () => _folder.Write(_intake.Take(), long.MaxValue), _folder.Save];
                actions[random.Next(actions.Length)]();
            }

            Restart();
            for (ulong index = 1; index <= _index; index++)
            {
                ApplyAt(index, (long)index, Step("a"), Loss("a"));
            }
        }

        _folder.Write(_intake.Take(), long.MaxValue);
        IEnumerable<ulong> all = Enumerable.Range(1, (int)_index).Select(index => (ulong)index);
        _folder.ReadAll(0, JournalSection.Traffic).Select(each => each.Order.Entry).ShouldBe(all);
        _folder.ReadAll(0, JournalSection.Losses).Select(each => each.Order.Entry).ShouldBe(all);
        GapsOf(JournalSection.Traffic).ShouldBeEmpty();
    }

    [Fact]
    public void A_replay_that_begins_at_a_snapshot_keeps_the_events_from_before_it()
    {
        ApplyAt(1, 1, Loss("before"));
        ApplyAt(2, 2, Loss("replayed"));
        Write();
        Restart();

        ApplyAt(2, 2, Loss("replayed"));
        ApplyAt(3, 3, Loss("new"));

        Write();
        SubjectsOf(JournalSection.Losses).ShouldBe(["before", "replayed", "new"]);
        GapsOf(JournalSection.Losses).ShouldBeEmpty();
    }

    [Fact]
    public void Entries_that_a_snapshot_has_replaced_are_a_gap()
    {
        Apply(Step("a"));
        (_index, _nowMs) = (_index + 5, _nowMs + 60_000);

        Apply(Step("a"));

        Write();
        _folder.CoverageOf(0, JournalSection.Changes).Gaps.ShouldBe([new(null, null, GapCause.Missed, 1_001_000, 1_062_000)]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_events_of_another_cluster_or_of_a_replaced_log_are_forgotten(bool isOtherCluster)
    {
        Apply(Loss("old"));
        Write();
        Restart();
        (_cluster, _index) = isOtherCluster ? (2u, 100ul) : (1u, 0ul);

        Apply(Loss("new"));

        Write();
        SubjectsOf(JournalSection.Losses).ShouldBe(["new"]);
        _files.List().Count(name => name.StartsWith("losses", StringComparison.Ordinal)).ShouldBe(1);
    }

    [Fact, Slow]
    public void No_flood_pushes_out_a_rare_event_or_another_virtual_host_and_the_budget_holds()
    {
        _budgetBytes = Limit;
        Restart();
        Apply(Step("quiet", host: 1), Loss("quiet", host: 1), Loss("rare"), Loss("busy", key: "rare"), Change(EventKind.Unbound));

        for (int second = 0; second < 400; second++)
        {
            Apply([.. Enumerable.Repeat(Step("busy"), 100), .. Enumerable.Repeat(Loss("busy"), 20)]);
            Apply([.. Enumerable.Range(0, 20).Select(i => Loss($"amq.gen-{second}-{i}") with { IsRoutine = true })]);
            Apply([.. Enumerable.Range(0, 20).Select(i => Loss("keys", key: $"{second}.{i}"))]);
            Apply([.. Enumerable.Repeat(Change(EventKind.ConsumerJoined), 20)]);
            Write();
            BytesOnDisk.ShouldBeLessThanOrEqualTo(Limit);
        }

        List<JournalEvent> losses = _folder.ReadAll(0, JournalSection.Losses);
        losses.Select(each => $"{each.What.Subject} {each.What.RoutingKey}").Take(2).ShouldBe(["rare ", "busy rare"]);
        losses.Where(each => $"{each.What.Subject}{each.What.RoutingKey}" == "busy").Sum(each => each.Total.Count)
            .ShouldBe(8_000);
        _folder.ReadAll(0, JournalSection.Changes)[0].What.Kind.ShouldBe(EventKind.Unbound);
        _folder.CoverageOf(0, JournalSection.Traffic).SinceMs.ShouldBeGreaterThan(1_500_000);
        GapsOf(JournalSection.Losses).Distinct().ShouldBe([GapCause.Evicted]);
        SubjectsOf(JournalSection.Traffic, host: 1).ShouldBe(["quiet"]);
        SubjectsOf(JournalSection.Losses, host: 1).ShouldBe(["quiet"]);
        _folder.CoverageOf(1, JournalSection.Traffic, JournalSection.Losses).Gaps.ShouldBeEmpty();
    }

    [Theory, Slow]
    [InlineData(20_000, false)]
    [InlineData(50_000, true)]
    public void Above_the_rate_limit_only_the_busy_queue_is_skipped_and_the_result_says_so(int perSecond, bool isSkipped)
    {
        for (int second = 0; second < 10; second++)
        {
            Apply([.. Enumerable.Repeat(Step("busy"), perSecond - 1), Step("quiet") with { QueueId = 2 }]);
            _folder.Write(_intake.Take(), long.MaxValue);
        }

        Dictionary<string, int> counts = SubjectsOf(JournalSection.Traffic).CountBy(name => name).ToDictionary();
        (counts["quiet"], counts["busy"] < 10 * (perSecond - 1)).ShouldBe((10, isSkipped));
        GapsOf(JournalSection.Traffic).ShouldBe(isSkipped ? [GapCause.Skipped] : []);
    }

    [Fact]
    public void Losses_above_the_rate_limit_are_still_counted_exactly()
    {
        Apply([.. Enumerable.Range(0, 30_000).Select(i => Loss("a", key: $"{i % 1_000}")), Loss("b")]);

        _folder.Write(_intake.Take(), long.MaxValue);

        _folder.ReadAll(0, JournalSection.Losses).GroupBy(each => $"{each.What.Subject}", each => each.Total.Count)
            .Select(same => $"{same.Key} {same.Sum()}").ShouldBe(["a 30000", "b 1"]);
    }

    [Fact]
    public void While_nothing_is_written_the_memory_is_bounded_and_has_space_for_losses_and_other_virtual_hosts()
    {
        Restart(pendingBytes: 100_000);
        Apply([.. Enumerable.Repeat(Step("busy"), 50_000), Loss("busy"), Step("other", host: 1)]);

        PendingEvents pending = _intake.Take();

        pending.Bytes.ShouldBeLessThan(100_000);
        _folder.Write(pending, Limit);
        (SubjectsOf(JournalSection.Losses).Length, SubjectsOf(JournalSection.Traffic, host: 1).Length).ShouldBe((1, 1));
        GapsOf(JournalSection.Traffic).ShouldBe([GapCause.Skipped]);
    }

    [Fact]
    public void A_short_disk_costs_the_traffic_and_keeps_the_losses()
    {
        Apply([Loss("a"), .. Enumerable.Repeat(Step("a"), 5_000)]);
        Write();

        _folder.Write(_intake.Take(), spareBytes: 0);

        (SubjectsOf(JournalSection.Losses).Length, SubjectsOf(JournalSection.Traffic).Length).ShouldBe((1, 0));
        BytesOnDisk.ShouldBeLessThan(2_000);
        _folder.CoverageOf(0, JournalSection.Traffic).SinceMs.ShouldBe(_nowMs);
    }

    [Fact]
    public void The_consumers_that_a_deployment_ends_do_not_hide_a_removed_binding_from_the_diagnosis()
    {
        Apply(Change(EventKind.Unbound));

        Apply([.. Enumerable.Range(0, 2_000).Select(i => new QueueEvent(EventKind.ConsumerLeft, QueueName.Of($"q{i}")))]);

        _intake.Recent.Of(QueueName.Of("busy"), _nowMs).ShouldHaveSingleItem();
        _intake.Recent.All(_nowMs).Length.ShouldBeLessThanOrEqualTo(256);
    }

    [Fact]
    public void A_new_binding_lets_the_diagnosis_judge_a_routing_key_again()
    {
        QueueEvent typo = Loss("busy", key: "order.craeted") with { Reason = DropReason.Unroutable };
        Apply(typo);
        _intake.Recent.All(_nowMs).Single().IsNearMiss = false;
        Apply(typo);
        _intake.Recent.All(_nowMs).Single().IsNearMiss.ShouldBe(false);

        Apply(Change(EventKind.Bound));

        _intake.Recent.All(_nowMs).Single().IsNearMiss.ShouldBeNull();
    }

    [Fact]
    public void Any_damage_costs_only_events_and_is_reported()
    {
        var random = new Random(2);
        for (int round = 0; round < 300; round++)
        {
            _cluster++;
            for (int i = 0; i < 5; i++)
            {
                Apply(Step("a"), Loss("a"));
                Write();
            }

            string name = random.GetItems([.. _files.List()], 1)[0];
            IFile file = _files.Open(name);
            Action[] damages =
            [
                () => _files.Delete(name), () => _files.Create(name),
                () => file.Write(random.NextInt64(file.Length - 8), BitConverter.GetBytes(random.NextInt64())),
            ];
            damages[random.Next(damages.Length)]();
            Restart();
            Apply(Step("a"), Loss("a"));
            Write();

            foreach (JournalSection section in (JournalSection[])[JournalSection.Traffic, JournalSection.Losses])
            {
                string[] found = SubjectsOf(section);
                found.Distinct().ShouldBeSubsetOf(["a"]);
                (found.Length == 6).ShouldBe(GapsOf(section).Length == 0, $"{name}: {found.Length} events are left");
            }
        }
    }

    [Fact]
    public void A_deleted_virtual_host_leaves_nothing()
    {
        Apply(Step("a", host: 7), Loss("a", host: 7));
        Write();

        Apply(Loss("a", host: 7), new QueueEvent(EventKind.VirtualHostDeleted, new QueueName(default, 7)));

        Write();
        _files.List().ShouldBe(["manifest-0", "manifest-1"]);
    }

    [Fact]
    public void A_skipped_event_allocates_nothing_and_a_stored_one_only_its_bytes()
    {
        QueueEvent[] events = [.. Enumerable.Repeat(Step("busy"), 100_000)];
        long[] allocated = new long[4];
        for (int round = 0; round < allocated.Length; round++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            Apply(events);
            allocated[round] = GC.GetAllocatedBytesForCurrentThread() - before;
        }

        (allocated[0] / events.Length).ShouldBeLessThan(100);
        allocated[^1].ShouldBeLessThan(1_000);
    }

    private static QueueEvent Step(string queue, uint host = 0) =>
        new(EventKind.Acked, QueueName.Of(queue, host)) { QueueId = 1, Message = new MessageId(1, 2) };

    private static QueueEvent Loss(string queue, uint host = 0, string key = "") =>
        Step(queue, host) with { Kind = EventKind.Dropped, Count = 1, RoutingKey = Utf8Text.Of(key) };

    private static QueueEvent Change(EventKind kind) => new(kind, QueueName.Of("busy"));

    private void Restart(long pendingBytes = 32 << 20)
    {
        _folder = new JournalFolder(_files, _budgetBytes, _ => { });
        _folder.Load();
        _intake = new JournalIntake(pendingBytes, () => { }, error => Assert.Fail($"{error}"));
        _intake.Open(_folder.Position);
    }

    /// <summary>Applies the next entry, a second after the last one.</summary>
    private void Apply(params QueueEvent[] events) => ApplyAt(++_index, _nowMs += 1_000, events);

    private void ApplyAt(ulong index, long timeMs, params QueueEvent[] events)
    {
        _intake.BeginEntry(new ObservedEntry(new ClusterId(_cluster), index, timeMs, timeMs, _ => null));
        foreach (QueueEvent each in events)
        {
            bool isStep = each.Kind is > EventKind.Published and < EventKind.Dropped;
            if (!isStep || _intake.AdmitsStep(each.Subject.VirtualHost, each.QueueId))
            {
                _intake.Record(each);
            }
        }

        _intake.EndEntry();
    }

    private void Write()
    {
        _folder.Write(_intake.Take(), spareBytes: long.MaxValue);
        _folder.Save();
    }

    private string[] SubjectsOf(JournalSection section, uint host = 0) =>
        [.. _folder.ReadAll(host, section).Select(each => $"{each.What.Subject}")];

    private GapCause[] GapsOf(JournalSection section) => [.. _folder.CoverageOf(0, section).Gaps.Select(gap => gap.Cause)];
}
