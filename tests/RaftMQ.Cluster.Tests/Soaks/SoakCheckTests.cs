namespace RaftMQ.Cluster.Tests.Soaks;

/// <summary>The checks of the soak test find what they look for.</summary>
public sealed class SoakCheckTests
{
    [Fact]
    public void A_growing_series_is_not_flat() => Judge(i => 100 + i).IsFlat.ShouldBeFalse();

    [Fact]
    public void A_series_with_a_warm_up_and_peaks_is_flat() =>
        Judge(i => i % 7 == 0 ? 10 * i : Math.Min(5 * i, 150)).IsFlat.ShouldBeTrue();

    [Fact]
    public void An_empty_series_is_not_flat() => Flatness.Of([], percent: 10, slack: 5).IsFlat.ShouldBeFalse();

    [Fact]
    public void The_ledger_finds_lost_invented_and_repeated_messages()
    {
        var ledger = new MessageLedger();
        int[] numbers = [ledger.Begin(), ledger.Begin(), ledger.Begin()];
        Array.ForEach(numbers, ledger.Confirm);
        ledger.Begin();

        // A slow consumer may see the first delivery after another consumer has seen the second.
        ledger.Deliver(MessageLedger.BodyOf(0), isRedelivered: true);
        ledger.Deliver(MessageLedger.BodyOf(0), isRedelivered: false);
        ledger.Deliver(MessageLedger.BodyOf(1), isRedelivered: false);
        ledger.Deliver(MessageLedger.BodyOf(1), isRedelivered: false);
        ledger.Deliver(MessageLedger.BodyOf(9), isRedelivered: false);

        ledger.Lost().ShouldBe([2]);
        ledger.Violations.ShouldBe(["message 1 was delivered twice without the flag redelivered", "never published: 9"]);
    }

    [Fact]
    public void The_ledger_finds_a_delayed_message_that_comes_early()
    {
        var ledger = new MessageLedger();

        ledger.Deliver(MessageLedger.BodyOf(ledger.Begin(delayMs: 1)), isRedelivered: false);
        ledger.Deliver(MessageLedger.BodyOf(ledger.Begin(delayMs: 3_600_000)), isRedelivered: false);

        ledger.Violations.ShouldHaveSingleItem().ShouldMatch(@"message 1 was delivered \d+ ms before it was due");
    }

    private static Flatness Judge(Func<int, double> value) =>
        Flatness.Of([.. Enumerable.Range(0, 90).Select(value)], percent: 10, slack: 5);
}
