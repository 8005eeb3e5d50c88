using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Previews;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Tests.Model;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Previews;

public sealed class ScratchEngineTests
{
    private static readonly QueueName Jobs = QueueName.Of("jobs");
    private static readonly QueueSettings Evicting = QueueSettings.Default with { Overflow = QueueOverflow.DropOldest };

    [Fact]
    public void In_random_states_the_preview_equals_the_effect_and_leaves_the_engine_alone()
    {
        (long dropped, long deadLettered, long permanent, long erased) = (0, 0, 0, 0);
        foreach (int number in Enumerable.Range(0, Effort.Of(quick: 30, gate: 40, full: 1_000)))
        {
            var history = new HistoryCheck((number % 2 * RandomHistory.FirstSeedWithMqtt / 3 * 3) + (3 * number) + 2);
            history.Run(new Reached());
            var random = new Random(number);
            for (int i = 0; i < 8; i++)
            {
                Effects effects = CompareWithEffect(new Leader(history.Log.Take(random.Next(history.Log.Count))), random);
                dropped += effects.Queues.Sum(queue => queue.Dropped);
                deadLettered += effects.Queues.Sum(queue => queue.DeadLettered);
                permanent += effects.Queues.Sum(queue => queue.Permanent);
                erased += effects.ErasedTrash.Count;
            }
        }

        (dropped - permanent).ShouldBePositive();
        deadLettered.ShouldBePositive();
        permanent.ShouldBePositive();
        erased.ShouldBePositive();
    }

    [Fact]
    public void Dead_letters_that_need_many_entries_are_all_counted_at_their_source_and_their_target()
    {
        Leader leader = WithBacklog(Evicting with { DeadLetters = DeadLetterTarget.Queue("failed") }, 20_000);
        leader.Do(new DeclareQueue(QueueName.Of("failed"), Evicting with { MaxMessages = 15_000 }));

        Effects effects = Preview(leader, LimitOf(Jobs, 100));
        leader.Do(LimitOf(Jobs, 100));
        leader.Wait(1_000);

        effects.Queues.Select(each => ($"{each.Subject.Name}", each.Messages, each.Dropped, each.DeadLettered, each.After!.Ready))
            .ShouldBe([("jobs", 20_000, 0, 19_900, 100), ("failed", 0, 4_900, 0, 15_000)]);
        leader.Engine.Queues().Select(queue => queue.Ready).ShouldBe([100, 15_000]);
    }

    [Fact]
    public void A_shorter_time_to_live_drops_the_old_messages_of_a_stream_although_the_log_is_idle()
    {
        Leader leader = WithBacklog(QueueDeclaration.WithPresets(QueueType.Stream).Settings, 50);
        var change = new ChangeQueue(Jobs, new SettingChanges().Set(QueueSetting.TimeToLiveMs, 60_000));

        Preview(leader, change, laterMs: 60_000).Queues.ShouldHaveSingleItem().Dropped.ShouldBe(0);
        Preview(leader, change, laterMs: 60_001).Queues.ShouldHaveSingleItem().Dropped.ShouldBe(50);
    }

    [Fact]
    public void What_was_due_anyway_is_no_effect()
    {
        Leader leader = WithBacklog(Evicting with { TimeToLiveMs = 5 }, 50);

        Preview(leader, new ChangeLimits(new LimitChanges()), laterMs: 10).Queues.ShouldBeEmpty();
    }

    [Fact]
    public void A_long_queue_costs_the_copy_no_memory_also_if_the_change_drops_its_messages()
    {
        Leader leader = WithBacklog(Evicting, 200_000);
        leader.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.TrashMs, 0)));
        using EngineSnapshot snapshot = leader.Engine.Capture();
        ScratchEngine.BytesOfCopy(snapshot).ShouldBeLessThan(100_000);

        long before = GC.GetAllocatedBytesForCurrentThread();
        Effects effects = Preview(leader, LimitOf(Jobs, 1));

        effects.Queues.ShouldHaveSingleItem().Dropped.ShouldBe(199_999);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(200_000 * 8);
    }

    [Fact]
    public void What_the_copy_moves_into_its_trash_stays_packed()
    {
        Leader leader = WithBacklog(Evicting, 200_000);
        long trashBytes = 0;

        Effects effects = Preview(leader, LimitOf(Jobs, 1), read: copy => trashBytes = copy.TrashUse.MemoryBytes);

        (effects.Queues.Single().Dropped, effects.Queues.Single().Permanent).ShouldBe((199_999, 0));
        trashBytes.ShouldBeInRange(1, 200_000 * 16);
    }

    [Theory]
    [InlineData(0, 50)]
    [InlineData(2_000, 50)]
    [InlineData(1_000_000, 0)]
    public void A_purge_is_permanent_if_the_trash_has_no_room_for_it(long roomBytes, long permanent)
    {
        Leader leader = WithBacklog(Evicting, 50);
        leader.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxTrashBytes, roomBytes)));

        Preview(leader, new PurgeQueue(Jobs)).Queues.ShouldHaveSingleItem().Permanent.ShouldBe(permanent);
    }

    [Fact]
    public void A_preview_names_a_limit_that_refuses_publishers_and_a_time_to_live_that_messages_exceed()
    {
        Leader leader = WithBacklog(QueueSettings.Default, 50);
        var shorter = new ChangeQueue(Jobs, new SettingChanges().Set(QueueSetting.TimeToLiveMs, 1_000));

        Preview(leader, LimitOf(Jobs, 50)).Queues.Single().RefusesPublishes.ShouldBeTrue();
        Preview(leader, LimitOf(Jobs, 51)).Queues.Single().RefusesPublishes.ShouldBeFalse();
        Preview(leader, shorter, laterMs: 5_000).Queues.Single().OverdueWaitMs.ShouldBe(5_000);
        Preview(leader, shorter, laterMs: 500).Queues.Single().OverdueWaitMs.ShouldBeNull();
    }

    private static Effects CompareWithEffect(Leader leader, Random random)
    {
        // With the default limit, no dead letter waits for the next millisecond, in which other things may happen.
        leader.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxWorkPerEntry, EngineLimits.Default.MaxWorkPerEntry)));
        leader.Wait(1);
        QueueEngine engine = leader.Engine;
        IOperation change = RandomChange(engine, random);
        (ulong hash, MessageCounts totals) = (engine.StateHash, engine.Totals());
        (QueueInfo[] queues, BindingInfo[] bindings) = ([.. engine.Queues()], [.. engine.Bindings()]);
        Dictionary<uint, long> trash = KeptIn(engine);

        Effects effects = Preview(leader, change);
        engine.ComputeStateHash().ShouldBe(hash);
        engine.QueueViews().Sum(queue => (long)engine.Messages(queue.Name).Count()).ShouldBe(engine.MessageCount);
        leader.Do(change);
        leader.Wait(0);

        QueueEffect[] listed = [.. effects.Queues.Where(each => !each.Subject.Name.IsOfExchange)];
        effects.Queues.Sum(each => each.Dropped).ShouldBe(DroppedOf(engine.Totals().Counters) - DroppedOf(totals.Counters));
        listed.Where(each => each.After is null).Select(each => each.Subject.Id)
            .ShouldBe(queues.Select(queue => queue.Id).Except(engine.Queues().Select(queue => queue.Id)), ignoreOrder: true);
        effects.Bindings.Select(each => each.Subject).ShouldBe(bindings.Except(engine.Bindings()), ignoreOrder: true);
        Dictionary<uint, long> trashNow = KeptIn(engine);
        effects.ErasedTrash.ShouldAllBe(each => trash.ContainsKey(each.Id) && !trashNow.ContainsKey(each.Id));
        effects.ErasedTrash.Sum(each => each.Messages)
            .ShouldBe(trash.Where(each => !trashNow.ContainsKey(each.Key)).Sum(each => each.Value));
        effects.Queues.Sum(each => each.Dropped - each.Permanent)
            .ShouldBe(trashNow.Sum(each => each.Value - trash.GetValueOrDefault(each.Key)));
        foreach (QueueInfo now in engine.Queues())
        {
            // A dead letter may create the queue of the retained messages.
            QueueInfo was = Array.Find(queues, queue => queue.Id == now.Id) ?? now with { Counters = default };
            QueueEffect? effect = listed.SingleOrDefault(each => each.Subject.Id == now.Id);
            (effect?.After!.Settings ?? was.Settings).ShouldBe(now.Settings);
            (effect?.Dropped ?? 0).ShouldBe(DroppedOf(now.Counters) - DroppedOf(was.Counters));
            (effect?.After!.Counters ?? now.Counters).ShouldBe(now.Counters);
        }

        return effects;

        static long DroppedOf(QueueCounters left) =>
            left.Departed - left.Accepted - left[Departure.DeadLettered] - left[Departure.Moved];
    }

    /// <summary>The number of messages in each entry of the trash.</summary>
    private static Dictionary<uint, long> KeptIn(QueueEngine engine) => engine.State.Trash.InOrder
        .Where(entry => entry.Queue is not null).ToDictionary(entry => entry.Id, entry => entry.Queue!.Messages.Count);

    private static IOperation RandomChange(QueueEngine engine, Random random)
    {
        QueueName queue = engine.Queues().Where(each => each.Owner == 0).MaxBy(each => each.Ready + random.Next(3))?.Name ?? Jobs;
        SettingChanges small = new SettingChanges().Set(QueueSetting.MaxMessages, random.Next(2))
            .Set(QueueSetting.Overflow, (long)QueueOverflow.DropOldest);
        QueueName other = engine.QueueNames().FirstOrDefault(each => each != queue, Jobs);
        return random.Next(13) switch
        {
            0 => new DeleteQueue(queue),
            1 => new PurgeQueue(queue) { IncludesParked = true },
            2 => new DeleteVirtualHost(engine.VirtualHosts()[^1].Name),
            3 => new DeleteExchange(0, Utf8Text.Of("x")) { DeletesMessages = true },
            4 => new SetPolicy(new Policy(0, Utf8Text.Of("all"), default, 99, PolicyScope.Queues).Define(small, out _)!),
            5 => new ChangeQueue(queue, small),
            6 => new DeleteQueue(queue) { IsPermanent = true },
            7 => new ChangeLimits(new LimitChanges().Set(EngineLimit.TrashMs, random.Next(2))),
            8 => new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxTrashBytes, random.Next(10_000))),
            _ => new ChangeQueue(queue, small.SetDeadLetters(DeadLetterTarget.Queue($"{other}"))),
        };
    }

    private static ChangeQueue LimitOf(QueueName queue, long messages) =>
        new(queue, new SettingChanges().Set(QueueSetting.MaxMessages, messages));

    private static Effects Preview(Leader leader, IOperation change, long laterMs = 0, Action<QueueEngine>? read = null)
    {
        using EngineSnapshot snapshot = leader.Engine.Capture();
        var scratch = new ScratchEngine(snapshot, leader.NowMs + laterMs);
        Finish();
        scratch.Apply(Request.Encode(change));
        Finish();
        read?.Invoke(scratch.Engine);
        return scratch.Effects();

        void Finish()
        {
            for (int steps = 0; scratch.Continue(); steps++)
            {
                steps.ShouldBeLessThan(10_000);
            }
        }
    }

    private static Leader WithBacklog(QueueSettings settings, int messages)
    {
        var leader = new Leader([]);
        leader.Do(new DeclareQueue(Jobs, settings));
        for (int i = 0; i < messages; i += 50)
        {
            leader.Do(TestEngine.Message("jobs", "m"), times: 50);
        }

        return leader;
    }

    /// <summary>Applies entries without the checks of <see cref="TestEngine"/>, which are too slow for long queues.</summary>
    private sealed class Leader
    {
        private readonly EngineResults _results = new();
        private readonly uint _run;

        public Leader(IEnumerable<CommittedEntry> log)
        {
            foreach (CommittedEntry entry in log)
            {
                Engine.Apply(entry, _results);
            }

            NowMs = Engine.LastTimeMs;
            Apply(BatchWriter.Alone(new OpenRun(Node: 9, Former: 0, Nonce: 1)));
            _run = _results.Requests[0].RunOpened.Id;
        }

        public QueueEngine Engine { get; } = new();

        public long NowMs { get; private set; }

        public void Do(IOperation operation, int times = 1) => Apply(HistoryStep.Pack(
            new BatchWriter(), Enumerable.Repeat(Request.Encode(operation), times), _run,
            Engine.FindRun(_run)!.Value.LastBatch + 1));

        /// <summary>Does what is due, in each millisecond.</summary>
        public void Wait(long milliseconds)
        {
            long endMs = NowMs + milliseconds;
            while (Engine.NextAdvanceMs <= endMs)
            {
                NowMs = Math.Max(NowMs, Engine.NextAdvanceMs);
                Apply(BatchWriter.Alone(new AdvanceTime { ServingSinceMs = NowMs }));
            }

            NowMs = endMs;
        }

        private void Apply(byte[] payload) => Engine.Apply(new CommittedEntry(Engine.LastIndex + 1, NowMs, payload), _results);
    }
}
