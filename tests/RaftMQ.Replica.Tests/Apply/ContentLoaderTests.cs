using System.Runtime.InteropServices;
using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Tests.Batches;

namespace RaftMQ.Replica.Tests.Apply;

/// <summary>How the payloads of received messages are loaded, without the rest of the replica.</summary>
public sealed class ContentLoaderTests
{
    private readonly SingleNode _node = new();
    private readonly ContentLoader _contents;

    public ContentLoaderTests()
    {
        _contents = new ContentLoader(_node.Context);
        _node.Apply(Ask.Create("orders"));
    }

    [Fact]
    public void Messages_in_memory_need_no_disk()
    {
        TextsOf(_contents.TryLoad(ReceiveOf(InMemory("first"), InMemory("second"))).ShouldNotBeNull())
            .ShouldBe(["first", "second"]);

        _contents.IsBusy.ShouldBeFalse();
    }

    [Fact]
    public void A_small_message_does_not_keep_its_log_entry_in_memory()
    {
        LogEntry entry = _node.Apply(
            Ask.Publish("orders", "small"u8), Ask.Publish("orders", new byte[10_000]), Ask.Pop("orders"), Ask.Pop("orders"));

        ReceivedMessage[] messages = _contents.TryLoad(ReceiveOf([.. _node.Results.Deliveries])).ShouldNotBeNull();

        byte[]?[] arrays = [.. messages.Select(message => ArrayOf(message.Content.Body))];
        arrays[0]!.Length.ShouldBeLessThan(100);
        arrays[1].ShouldBeSameAs(ArrayOf(entry.Payload), "a copy of a large message would take more memory than it saves");
    }

    [Fact]
    public void Only_the_messages_that_are_not_in_memory_are_read()
    {
        (Delivery onDisk, ReadOnlyMemory<byte> content) = OnDisk(entry: 900, "second");
        PendingOperation receive = ReceiveOf(InMemory("first"), onDisk, InMemory("third"));

        _contents.TryLoad(receive).ShouldBeNull();
        _contents.LoadNext();
        _node.Work.ShouldHaveSingleItem().ShouldBeOfType<ContentLoad>().Messages.ShouldBe([onDisk.Message]);

        (IContentRequest loaded, ReceivedMessage[] messages) = _contents.OnLoaded([content]).ShouldHaveSingleItem();
        loaded.ShouldBe(receive);
        TextsOf(messages).ShouldBe(["first", "second", "third"]);
        messages.Select(message => message.Delivery).ShouldBe(receive.Received);
    }

    [Fact]
    public void Messages_are_read_in_the_order_of_the_log_and_each_goes_to_its_take()
    {
        (Delivery eight, ReadOnlyMemory<byte> contentOfEight) = OnDisk(entry: 908, "eight");
        (Delivery five, ReadOnlyMemory<byte> contentOfFive) = OnDisk(entry: 905, "five");
        (PendingOperation later, PendingOperation earlier) = (ReceiveOf(eight), ReceiveOf(five));
        _contents.TryLoad(later).ShouldBeNull();
        _contents.TryLoad(earlier).ShouldBeNull();
        _contents.LoadNext();
        _node.Work.ShouldHaveSingleItem().ShouldBeOfType<ContentLoad>().Messages.ShouldBe([five.Message, eight.Message]);

        _contents.OnLoaded([contentOfFive, contentOfEight]).Select(loaded => (loaded.Request, TextsOf(loaded.Messages)[0]))
            .ShouldBe([(later, "eight"), (earlier, "five")]);
        _contents.IsBusy.ShouldBeFalse();
    }

    [Fact]
    public void A_receive_that_ended_meanwhile_gets_no_message()
    {
        (Delivery delivery, ReadOnlyMemory<byte> content) = OnDisk(entry: 905, "for nobody");
        PendingOperation receive = ReceiveOf(delivery);
        _contents.TryLoad(receive).ShouldBeNull();
        _contents.LoadNext();

        receive.Refuse(RequestOutcome.OutcomeUnknown, leader: null);

        _contents.OnLoaded([content]).ShouldBeEmpty();
        _contents.IsBusy.ShouldBeFalse();
    }

    [Fact]
    public void A_message_is_waited_for_until_the_disk_was_asked_for_it()
    {
        _contents.TryLoad(ReceiveOf(OnDisk(entry: 905, "waits").Delivery)).ShouldBeNull();
        _contents.IsWaitingUpTo(new LogIndex(999)).ShouldBeFalse();
        _contents.IsWaitingUpTo(new LogIndex(1_000)).ShouldBeTrue();

        _contents.LoadNext();
        _contents.IsWaitingUpTo(new LogIndex(1_000)).ShouldBeFalse();
        _contents.IsBusy.ShouldBeTrue();
    }

    /// <summary>A delivery of a message that is in memory.</summary>
    private Delivery InMemory(string text)
    {
        _node.Apply(Ask.Publish("orders", Ask.Bytes(text)), Ask.Pop("orders"));
        return _node.Results.Deliveries.ShouldHaveSingleItem();
    }

    /// <summary>A delivery of a message that is on disk only, and its content.</summary>
    private static (Delivery Delivery, ReadOnlyMemory<byte> Content) OnDisk(ulong entry, string text)
    {
        var machine = new QueueEngine();
        var results = new EngineResults();
        machine.Apply(new CommittedEntry(1, 0, RunEntries.Open), results);
        byte[] payload = new RunEntries().Next(
            Ask.Create("orders"), Ask.Publish("orders", Ask.Bytes(text)), Ask.Pop("orders"));
        machine.Apply(new CommittedEntry(entry, 0, payload), results);
        Delivery delivery = results.Deliveries.ShouldHaveSingleItem();
        return (delivery, payload.AsMemory((int)delivery.Message.Offset, (int)delivery.Message.Length));
    }

    private static PendingOperation ReceiveOf(params Delivery[] deliveries) => new(Ask.Pop("orders"))
    {
        Received = deliveries,
        Applied = (default, new LogIndex(1_000)),
    };

    private static byte[]? ArrayOf(ReadOnlyMemory<byte> memory) =>
        MemoryMarshal.TryGetArray(memory, out ArraySegment<byte> segment) ? segment.Array : null;

    private static string[] TextsOf(ReceivedMessage[] messages) =>
        [.. messages.Select(message => Encoding.UTF8.GetString(message.Content.Body.Span))];
}
