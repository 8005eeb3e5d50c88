using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Streams;

namespace RaftMQ.Queues.Tests.Streams;

/// <summary>Offsets, times and retention of a stream.</summary>
public sealed class StreamViewTests
{
    private static readonly QueueName Name = QueueName.Of("s");
    private static readonly QueueSettings StreamSettings = EffectiveSettings.DefaultsOf(QueueType.Stream);
    private readonly TestEngine _engine = new();

    private StreamView Stream => _engine.Engine.FindStream(Name)!.Value;

    [Fact]
    public void A_time_finds_the_first_message_at_or_after_it()
    {
        _engine.Declare("s", StreamSettings);
        long start = _engine.Now;
        long[] times = [0, 0, 1, 4, 4, 4, 5, 9];
        foreach (long time in times)
        {
            _engine.Now = start + time;
            _engine.Do(TestEngine.Message("s", "m") with { DelayMs = 100 - (10 * time), TimeToLiveMs = 1, Priority = 3 });
        }

        for (int time = -1; time <= 10; time++)
        {
            Stream.OffsetAt(start + time).ShouldBe(times.Count(each => each < time));
        }
    }

    [Fact]
    public void The_gaps_of_restores_are_skipped_by_reads_times_and_counts()
    {
        _engine.Declare("s", StreamSettings);
        List<(long Offset, long TimeMs)> published = [];
        foreach (char step in "mmRmRRmmR")
        {
            published.AddRange(step == 'm' ? [(Stream.NextOffset, ++_engine.Now)] : []);
            Action act = step == 'm' ? () => _engine.Publish("s", "m") : () => _engine.Apply(BatchWriter.Alone(new SkipIds()));
            act();
        }

        long[] offsets = [.. published.Select(each => each.Offset)];
        published.Select(each => Stream.OffsetAt(each.TimeMs)).ShouldBe(offsets);
        Stream.OffsetAt(_engine.Now + 1).ShouldBe(Stream.NextOffset);
        Stream.Read(7, 10, 1_000).Select(each => each.StreamOffset!.Value).ShouldBe(offsets[2..]);
        offsets.Select(offset => Stream.Gaps.CountBetween(offset, Stream.NextOffset)).ShouldBe([5, 4, 3, 2, 1]);
        offsets.Skip(1).Append(Stream.NextOffset).Select(Stream.Gaps.Before).ShouldBe(offsets);
        Stream.ReadBackward(Stream.NextOffset, 10, long.MaxValue).Select(each => each.StreamOffset!.Value).Reverse()
            .ShouldBe(offsets);
    }

    [Fact]
    public void A_read_skips_expired_messages_before_they_are_removed_and_obeys_its_limits()
    {
        _engine.Declare("s", StreamSettings with { TimeToLiveMs = 30 });
        for (int i = 0; i < 6; i++, _engine.Now += 10)
        {
            _engine.Publish("s", $"{i}");
        }

        Stream.Read(0, 3, 1_000).Select(each => (each.StreamOffset, _engine.BodyOf(each.Message)))
            .ShouldBe([(2, "2"), (3, "3"), (4, "4")]);
        Stream.Read(4, 10, maxBytes: 0).ShouldHaveSingleItem().StreamOffset.ShouldBe(4);
        Stream.Read(long.MaxValue, 10, 1_000).ShouldBeEmpty();
    }

    [Fact]
    public void Offsets_continue_after_retention_and_purge_and_an_oversized_message_removes_nothing()
    {
        _engine.Declare("s", StreamSettings with { MaxBytes = 4 });
        Array.ForEach(["aa", "bb", "cc"], body => _engine.Publish("s", body));

        _engine.Publish("s", "large").Refusal.ShouldBe(Refusal.MessageTooLarge);
        (Stream.FirstOffset, Stream.NextOffset).ShouldBe((1, 3));

        _engine.Do(new PurgeQueue(Name));
        (Stream.FirstOffset, Stream.NextOffset).ShouldBe((3, 3));
    }

    [Fact]
    public void The_offsets_of_a_deleted_stream_do_not_reach_a_new_stream()
    {
        var store = new StoreOffset(Name, Utf8Text.Of("r"), 0) { QueueId = _engine.Declare("s", StreamSettings) };
        _engine.Do(store).Declared.IsNew.ShouldBeTrue();

        _engine.Do(new DeleteQueue(Name));
        _engine.Declare("s", StreamSettings);

        _engine.Do(store).Refusal.ShouldBe(Refusal.NoSuchQueue);
        (Stream.StoredOffsets.Count, _engine.Engine.Used(Resource.Offsets)).ShouldBe((0, 0));
    }

    [Fact]
    public void A_stream_stores_only_the_overrides_that_it_has()
    {
        _engine.Declare("s", StreamSettings);
        SettingChanges changes = new SettingChanges().Set(QueueSetting.MaxMessages, 5).Set(QueueSetting.MaxPriority, 3)
            .SetDeadLetters(DeadLetterTarget.Queue("q"));

        _engine.Do(new ChangeQueue(QueueName.Of("s"), changes));

        _engine.Queue("s").Settings.ShouldBe(StreamSettings with { MaxMessages = 5 });
        _engine.Queue("s").Layers.Overrides.Values.ShouldHaveSingleItem();
    }
}
