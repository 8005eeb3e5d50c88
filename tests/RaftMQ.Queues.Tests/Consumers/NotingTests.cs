using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Queues.Tests.Consumers;

/// <summary>After each entry, <see cref="TestEngine"/> compares the state and its memory with a restored snapshot.</summary>
public sealed class NotingTests
{
    private static readonly QueueName Jobs = QueueName.Of("jobs");

    private readonly TestEngine _engine = new();

    [Fact]
    public void A_note_replaces_one_of_the_same_name_and_the_oldest_notes_give_way()
    {
        Fill(1);

        Release(Receive(), ("x-a", 400), ("x-b", 400));
        Release(Receive(), ("x-a", 300));
        NotesOf(Release(Receive(), ("x-c", 400))).ShouldBe("x-b 400, x-a 300");

        NotesOf(Receive()).ShouldBe("x-a 300, x-c 400");
    }

    [Fact]
    public void A_dead_letter_keeps_its_notes_and_its_route_also_when_it_is_sent_back()
    {
        _engine.Declare("dead");
        Fill(1, new QueueSettings { DeadLetters = new DeadLetterTarget(default, Utf8Text.Of("dead")) });
        Settle(Receive(), SettleOutcome.Reject, ("x-error", 5));

        Delivery letter = _engine.Receive("dead").ShouldHaveSingleItem();
        (NotesOf(letter), $"{letter.Origin!.Deaths[0].RoutingKey}").ShouldBe(("x-error 5", "jobs"));
        _engine.Settle(letter, SettleOutcome.Release);
        _engine.Do(new RedriveQueue(QueueName.Of("dead")) { ToSource = true });

        Delivery back = Receive();
        NotesOf(back).ShouldBe("x-error 5");
        new ReceivedMessage(back, MessageContent.For(Jobs, default)).Route.ShouldBe((default, Utf8Text.Of("jobs")));
    }

    [Fact]
    public void Notes_survive_parking_the_trash_and_a_redrive()
    {
        Fill(1);
        Settle(Receive(), SettleOutcome.Reject, ("x-error", 5));

        _engine.Do(new DeleteQueue(Jobs));
        _engine.Declare("jobs");
        _engine.Do(new RestoreTrash(_engine.Engine.TrashOf(0).Single().Id, Jobs)).Restored.Messages.ShouldBe(1);
        _engine.Do(new RedriveQueue(Jobs));

        NotesOf(Receive()).ShouldBe("x-error 5");
    }

    /// <summary>The messages share one origin, until the notes split their group. The numbers are places in the queue.</summary>
    [Theory]
    [InlineData(new[] { 2 }, new[] { 2, 3, 1, 0, 4 })]
    [InlineData(new[] { 1, 3 }, new[] { 2, 1, 3, 4, 0 })]
    [InlineData(new[] { 1, 2 }, new[] { 3, 0, 1, 2, 4 })]
    [InlineData(new[] { 4, 0 }, new[] { 0, 1, 2, 3, 4 })]
    public void Notes_belong_to_one_message_and_free_their_memory_with_it(int[] noted, int[] accepted)
    {
        Fill(0);
        long empty = _engine.Engine.MemoryBytes;
        Fill(5);
        Array.ForEach(_engine.Receive("jobs", max: 5), delivery => Release(delivery, ("x-all", 1)));
        Delivery[] held = _engine.Receive("jobs", max: 5);

        foreach (int place in noted)
        {
            Release(held[place], ("x-own", 9));
            held[place] = Receive();
        }

        held.Index().Where(each => NotesOf(each.Item) != "x-all 1").Select(each => each.Index).ShouldBe(noted.Order());
        Array.ForEach(accepted, place => _engine.Settle(held[place], SettleOutcome.Accept));
        _engine.Engine.MemoryBytes.ShouldBe(empty);
    }

    [Fact]
    public void Without_memory_a_settlement_succeeds_and_its_notes_only_replace_older_ones()
    {
        Fill(2);
        Release(Receive(), ("x-old", 100));
        _engine.Results.DroppedNotes.ShouldBe(0);
        Delivery[] held = _engine.Receive("jobs", max: 2);
        Limit(EngineLimit.MaxMemoryBytes, _engine.Engine.MemoryBytes);

        Array.ForEach(held, delivery => Release(delivery, ("x-new", 50)));

        _engine.Receive("jobs", max: 2).Select(delivery => NotesOf(delivery)).ShouldBe(["x-new 50", ""]);
    }

    [Fact]
    public void A_request_that_has_spent_its_work_settles_the_other_messages_without_notes()
    {
        Fill(10);
        Delivery[] held = _engine.Receive("jobs", max: 10);
        Limit(EngineLimit.MaxWorkPerRequest, 400);
        var receipts = ReceiptList.Of([.. held.Select(delivery => TestEngine.ReceiptOf(delivery))]);

        _engine.Do(new Settle(held[0].Queue, SettleOutcome.Release, receipts) { Notes = TableOf(("x-a", 900)) });

        _engine.Results.Settled.ShouldAllBe(result => result == SettleResult.Done);
        _engine.Results.DroppedNotes.ShouldBe(7);
        _engine.Receive("jobs", max: 10).Count(delivery => delivery.Origin is not null).ShouldBe(3);
    }

    [Theory]
    [InlineData(SettleOutcome.Accept, 1)]
    [InlineData(SettleOutcome.Unseen, 1)]
    [InlineData(SettleOutcome.Fail, MessageNotes.MaxBytes)]
    public void Notes_that_are_not_allowed_cannot_enter_the_log(SettleOutcome outcome, int bytes) =>
        Should.Throw<ArgumentException>(() =>
            Request.Encode(new Settle(1, outcome, ReceiptList.Of(new Receipt(1, 1))) { Notes = TableOf(("x-a", bytes)) }));

    private static FieldTable TableOf(params (string Name, int Bytes)[] notes) =>
        FieldTable.Of(notes.Select(note => new KeyValuePair<string, object?>(note.Name, new string('n', note.Bytes))));

    private static string NotesOf(Delivery delivery)
    {
        List<Field> notes = [.. delivery.Origin?.Notes ?? default];
        return string.Join(", ", notes.Select(note => $"{new Utf8Text(note.Name)} {note.Value.Length}"));
    }

    private void Fill(int messages, QueueSettings? settings = null)
    {
        _engine.Declare("jobs", settings);
        for (int i = 0; i < messages; i++)
        {
            _engine.Publish("jobs", "m");
        }
    }

    private void Limit(EngineLimit limit, long value) => _engine.Do(new ChangeLimits(new LimitChanges().Set(limit, value)));

    private Delivery Receive() => _engine.Receive("jobs").ShouldHaveSingleItem();

    private Delivery Release(Delivery delivery, params (string Name, int Bytes)[] notes) =>
        Settle(delivery, SettleOutcome.Release, notes);

    private Delivery Settle(Delivery delivery, SettleOutcome outcome, params (string Name, int Bytes)[] notes)
    {
        var receipts = ReceiptList.Of(TestEngine.ReceiptOf(delivery));
        _engine.Do(new Settle(delivery.Queue, outcome, receipts) { Notes = TableOf(notes) });
        _engine.Results.Settled.ShouldBe([SettleResult.Done]);
        return delivery;
    }
}
