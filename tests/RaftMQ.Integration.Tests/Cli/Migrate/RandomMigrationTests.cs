using RaftMQ.Cli.Migrate;

namespace RaftMQ.Integration.Tests.Cli.Migrate;

/// <summary>Random migrations of several queues, in which the target is full, and a broker may crash.</summary>
public sealed class RandomMigrationTests
{
    /// <summary>Around the size of a list of publishes, of a frame, and of a batch.</summary>
    private static readonly int[] LargeSizes = [32 << 10, 128 << 10, 256 << 10];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 6)];

    [SlowTheory]
    [MemberData(nameof(Seeds))]
    public async Task Each_message_arrives_in_order_and_each_duplicate_is_reported(int seed)
    {
        var random = new Random(seed);
        await using TestBroker source = await TestBroker.StartAsync();
        await using TestBroker target = await TestBroker.StartAsync();
        Dictionary<string, string[]> queues = Enumerable.Range(0, 3).ToDictionary(i => $"q{i}", _ => BodiesOf(random));
        foreach ((string queue, string[] bodies) in queues)
        {
            await source.FillAsync(queue, bodies, new() { ["x-queue-type"] = random.Next(2) == 0 ? "classic" : "quorum" });
        }

        int total = queues.Values.Sum(bodies => bodies.Length);

        // The limit stops the migration in the middle, so that the fault cannot come too late.
        await target.SendAsync("PATCH", "v1/vhosts/%2F/limits", $$"""{"maxMessages":{{random.Next(1, total / 2)}}}""");
        Task fault = StrikeAsync(target, crashing: (seed % 3) switch { 0 => null, 1 => target, _ => source });
        long maybeTwice = 0;

        // As a user would, run the command again if it has given up.
        for (int runs = 0; runs < 5 && source.Cluster.QueuesOf(1).Status.MessageCount > 0; runs++)
        {
            (_, string output, string error) = await Commands.RunAsync(
                "migrate", "--json", "--from", source.AmqpUrl, "--from", source.HttpUrl, "--to", target.AmqpUrl,
                "--to", target.HttpUrl);
            output.ShouldNotBeEmpty($"seed {seed}: {error}");
            maybeTwice += output.As<MigrationReport>().MaybeTwice;
            await fault;
        }

        long twice = 0;
        foreach ((string queue, string[] bodies) in queues)
        {
            List<string> arrived = await target.TakeAllAsync(queue);
            Assert.True(arrived.Distinct().SequenceEqual(bodies), $"seed {seed}: {queue} has lost or reordered messages");
            twice += arrived.Count - bodies.Length;
        }

        twice.ShouldBeLessThanOrEqualTo(seed % 3 == 0 ? 0 : maybeTwice, $"seed {seed}");
    }

    private static string[] BodiesOf(Random random) =>
    [
        .. Enumerable.Range(0, random.Next(100, 700)).Select(number => $"{number} ".PadRight(
            random.Next(60) > 0 ? random.Next(200) : LargeSizes[random.Next(LargeSizes.Length)] + random.Next(-100, 100), '.')),
    ];

    private static async Task StrikeAsync(TestBroker target, TestBroker? crashing)
    {
        await Eventually.TrueAsync(() => target.Cluster.PausedBytes > 0, () => "the target does not get full");
        await (crashing?.Cluster.Embedded.Nodes[0].RestartAsync() ?? Task.CompletedTask);
        await target.SendAsync("PATCH", "v1/vhosts/%2F/limits", """{"maxMessages":null}""");
    }
}
