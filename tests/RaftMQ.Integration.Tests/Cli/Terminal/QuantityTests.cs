using RaftMQ.Cli.Terminal;

namespace RaftMQ.Integration.Tests.Cli.Terminal;

public sealed class QuantityTests
{
    [Theory]
    [InlineData("delayMs", "250", 250L, "250ms")]
    [InlineData("delayMs", "0s", 0L, "0")]
    [InlineData("delayMs", "90s", 90_000L, "1m30s")]
    [InlineData("delayMs", "1.5h", 5_400_000L, "1h30m")]
    [InlineData("delayMs", "1w", 604_800_000L, "7d")]
    [InlineData("delayMs", "7D", 604_800_000L, "7d")]
    [InlineData("delayMs", "1d1h1m1s1ms", 90_061_001L, "1d1h1m1s1ms")]
    [InlineData("delayMs", "0.1ms", 1L, "1ms")]
    [InlineData("maxBytes", "2GiB", 2_147_483_648L, "2GiB")]
    [InlineData("maxBytes", "1.5 gib", 1_610_612_736L, "1536MiB")]
    [InlineData("maxBytes", "100MB", 100_000_000L, "100MB")]
    [InlineData("maxBytes", "1025", 1_025L, "1025B")]
    [InlineData("maxMessages", "9223372036854775807", long.MaxValue, "9223372036854775807")]
    public void A_value_is_read_with_its_unit_and_written_exactly(string field, string text, long value, string written)
    {
        Quantity quantity = Quantity.Of(field);

        (quantity.Parse(text), quantity.TextOf(value), quantity.Parse(written)).ShouldBe((value, written, value));
    }

    [Theory]
    [InlineData("delayMs", "")]
    [InlineData("delayMs", "-1s")]
    [InlineData("delayMs", "1.5")]
    [InlineData("delayMs", "1M")]
    [InlineData("delayMs", "1h30")]
    [InlineData("delayMs", "1h\n")]
    [InlineData("delayMs", "1x1s")]
    [InlineData("delayMs", "999999999999999y")]
    [InlineData("delayMs", "9223372036854775808")]
    [InlineData("maxBytes", "2G")]
    [InlineData("maxBytes", "8388608TiB")]
    [InlineData("maxBytes", "99999999999999999999999999999999999B")]
    [InlineData("maxMessages", "5s")]
    public void A_wrong_or_too_large_value_is_refused(string field, string text) => Quantity.Of(field).Parse(text).ShouldBeNull();

    [Theory]
    [InlineData(0, "0")]
    [InlineData(10_100, "10100B")]
    [InlineData(989_560_464_963, "921GiB")]
    public void A_measured_size_is_rounded_down(long bytes, string text) => Quantity.Size.RoundedTextOf(bytes).ShouldBe(text);

    [Fact]
    public void A_plain_number_does_not_overflow_with_its_unit() =>
        Quantity.Duration.Parse($"{long.MaxValue}", Quantity.DayMs).ShouldBeNull();
}
