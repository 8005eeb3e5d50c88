using RaftMQ.Queues.Administration;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.DeadLetters;

/// <summary>A message with large headers has expired in ten queues, whose dead letters go to a headers exchange.</summary>
public sealed class ForwardDeadLettersTests
{
    private const int Copies = 10;

    private static readonly byte[] Properties =
        new MessageProperties { Headers = FieldTable.Of([new("kind", 1L), new("other", new string('x', 10_000))]) }.Encode();

    private readonly TestEngine _test = new();

    public ForwardDeadLettersTests()
    {
        var headers = Utf8Text.Of("amq.headers");
        foreach ((string queue, long kind) in new[] { ("first", 1L), ("second", 1L), ("other", 2L) })
        {
            _test.Declare(queue);
            _test.Do(new Bind(0, headers, Utf8Text.Of(queue), default) { Arguments = FieldTable.Of([new("kind", kind)]) });
        }

        for (int i = 0; i < Copies; i++)
        {
            _test.Declare($"{i}", QueueSettings.Default with { TimeToLiveMs = 1, DeadLetters = new(headers, null) });
            _test.Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"{i}"), default));
        }

        _test.Do(new Publish(new MessageContent("amq.fanout"u8.ToArray(), default, default) { Properties = Properties }));
        _test.Wait(2);
    }

    [Fact]
    public void The_entry_has_the_routes_without_the_headers_and_acts_once()
    {
        byte[] entry = EntryOfLeader();

        _test.Apply(entry);
        _test.Apply(entry);

        entry.Length.ShouldBeLessThan(30 * Copies);
        (_test.Queue("first").Ready, _test.Queue("second").Ready, _test.Queue("other").Ready).ShouldBe((Copies, Copies, 0));
    }

    [Fact]
    public void A_route_to_a_queue_that_was_replaced_after_the_proposal_is_paid_for_and_found_again()
    {
        byte[] entry = EntryOfLeader();
        _test.Do(new Bind(0, Utf8Text.Of("amq.headers"), Utf8Text.Of("other"), default));
        _test.Do(new DeleteQueue(QueueName.Of("first")));

        _test.Apply(entry);
        _test.Results.Work.ShouldBeGreaterThan(Copies * 2 * (Work.Copy + Work.Queue));
        _test.Apply(EntryOfLeader());

        (_test.Queue("second").Ready, _test.Queue("other").Ready).ShouldBe((Copies, Copies));
    }

    [Fact]
    public void A_dead_letter_whose_target_was_changed_after_the_proposal_gets_a_new_route()
    {
        byte[] entry = EntryOfLeader();
        _test.Do(new ChangeQueue(QueueName.Of("0"), new SettingChanges().SetDeadLetters(DeadLetterTarget.Queue("other"))));

        _test.Apply(entry);
        _test.Apply(EntryOfLeader());

        (_test.Queue("first").Ready, _test.Queue("other").Ready).ShouldBe((Copies - 1, 1));
    }

    private byte[] EntryOfLeader() => _test.Engine.EntryToSend(
    [
        .. _test.Engine.DeadLettersWithoutHeaders(0, 0)
            .Select(each => new DeadLetterHeaders(each.Queue, each.Position, Properties)),
    ]);
}
