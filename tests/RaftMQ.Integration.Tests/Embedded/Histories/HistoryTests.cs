namespace RaftMQ.Integration.Tests.Embedded.Histories;

/// <summary>
/// Random histories of clients. <see cref="Ledger.Judge"/> checks them for loss, order, duplicates and offsets.
/// </summary>
public sealed class HistoryTests
{
    /// <summary>Four seeds in a row have each combination of crashes and limits.</summary>
    public static TheoryData<int> Seeds => [.. Effort.Of(quick: [7], gate: [0, 1, 2, 7], Enumerable.Range(0, 12))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public Task No_message_is_lost_doubled_or_out_of_order(int seed) => History.RunAsync(seed);

    [Fact(Explicit = true)]
    public async Task No_message_is_lost_doubled_or_out_of_order_with_a_hundred_new_seeds()
    {
        int first = Random.Shared.Next(1_000_000_000);
        await Parallel.ForAsync(
            first, first + 100, new ParallelOptions { MaxDegreeOfParallelism = 3 }, async (seed, _) =>
                await History.RunAsync(seed));
    }
}
