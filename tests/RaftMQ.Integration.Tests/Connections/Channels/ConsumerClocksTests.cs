using RaftMQ.Connections.Channels;

namespace RaftMQ.Integration.Tests.Connections.Channels;

public sealed class ConsumerClocksTests
{
    private readonly ConsumerClocks _clocks = new();

    [Fact]
    public void A_clock_starts_when_its_message_becomes_the_oldest_one()
    {
        AgesOf([Sent(1), Sent(2)], settledMs: 0, nowMs: 4_000).ShouldBe([(1UL, 4_000L)]);

        AgesOf([Sent(2)], settledMs: 5_000, nowMs: 7_000).ShouldBe([(2UL, 2_000L)]);
    }

    [Fact]
    public void The_settlements_of_later_messages_and_of_other_consumers_do_not_restart_a_clock()
    {
        AgesOf([Sent(1), Sent(2), Sent(3, consumer: 2), Sent(4, consumer: 2)], settledMs: 0, nowMs: 500).ShouldBeEmpty();

        AgesOf([Sent(1), Sent(4, consumer: 2)], settledMs: 6_000, nowMs: 9_000).ShouldBe([(1UL, 9_000L), (4UL, 3_000L)]);
    }

    [Fact]
    public void A_channel_that_was_opened_again_does_not_inherit_a_clock()
    {
        AgesOf([Sent(1, consumer: 0)], settledMs: 0, nowMs: 2_000).ShouldBe([(1UL, 2_000L)]);

        AgesOf([Sent(1, consumer: 0) with { SentMs = 60_000 }], settledMs: 0, nowMs: 63_000).ShouldBe([(1UL, 3_000L)]);
    }

    private static UnsettledMessage Sent(ulong tag, uint consumer = 1) => new(tag, default, 0) { Consumer = consumer };

    private IEnumerable<(ulong Tag, long AgeMs)> AgesOf(UnsettledMessage[] messages, long settledMs, long nowMs) =>
        _clocks.Read(messages.Select(each => ((ushort)1, each)), settledMs, nowMs).Select(each => (each.Message.Tag, each.AgeMs));
}
