using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Migration;

namespace RaftMQ.Integration.Tests.Migration;

/// <summary>Random migrations of several queues and MQTT sessions, in which the target is full, and a broker may crash.</summary>
public sealed class RandomMigrationTests
{
    /// <summary>Around the size of a list of publishes, of a frame, and of a batch.</summary>
    private static readonly int[] LargeSizes = [32 << 10, 128 << 10, 256 << 10];

    /// <summary>
    /// The first six have a source that poses as RabbitMQ, and so move over AMQP. Three seeds in a row have each kind of crash.
    /// </summary>
    public static TheoryData<int> Seeds => [.. Effort.Of<int[]>(gate: [1, 2, 7, 8], full: [.. Enumerable.Range(1, 12)])];

    [Theory, Slow]
    [MemberData(nameof(Seeds))]
    public async Task Each_message_arrives_in_order_and_each_duplicate_is_reported(int seed)
    {
        var random = new Random(seed);
        bool usesAmqp = seed <= 6;
        await using TestBroker source = await TestBroker.StartAsync(posesAsRabbitMq: usesAmqp);
        await using TestBroker target = await TestBroker.StartAsync();
        Dictionary<string, string[]> queues = Enumerable.Range(0, 3).ToDictionary(i => $"q{i}", _ => BodiesOf(random));
        foreach ((string queue, string[] bodies) in queues)
        {
            await source.FillAsync(queue, bodies, new() { ["x-queue-type"] = random.Next(2) == 0 ? "classic" : "quorum" });
        }

        Dictionary<string, string[]> sessions = usesAmqp ? [] : await LeaveSessionsAsync(source, random);

        // The limit stops the migration in the middle, so that the fault cannot come too late.
        int limit = random.Next(1, queues.Values.Sum(bodies => bodies.Length) / 2);
        await target.SendAsync("PATCH", "v1/vhosts/%2F/limits", $$"""{"maxMessages":{{limit}}}""");
        Task fault = StrikeAsync(target, crashing: (seed % 3) switch { 0 => null, 1 => target, _ => source });
        long maybeTwice = await MigrateUntilEmptyAsync(source, target, fault);

        long twice = 0;
        foreach ((string queue, string[] bodies) in queues)
        {
            List<string> arrived = await target.TakeAllAsync(queue);
            Assert.True(arrived.Distinct().SequenceEqual(bodies), $"seed {seed}: {queue} has lost or reordered messages");
            twice += arrived.Count - bodies.Length;
        }

        // An import has an idempotency key, so the crash of a broker makes no duplicate.
        twice.ShouldBeLessThanOrEqualTo(seed % 3 == 0 || !usesAmqp ? 0 : maybeTwice, $"seed {seed}");
        foreach ((string name, string[] payloads) in sessions)
        {
            // After a crash, a single node flags the messages that it has as redelivered
            // (src/RaftMQ.Replica/README.md#early-delivery).
            await SessionMoveTests.ExpectAsync(target, name, name, allowsDup: seed % 3 != 0, payloads);
        }
    }

    /// <summary>As a user would, runs the command again if it has given up.</summary>
    /// <returns>How many messages may have arrived twice.</returns>
    private static async Task<long> MigrateUntilEmptyAsync(TestBroker source, TestBroker target, Task fault)
    {
        long maybeTwice = 0;
        for (int runs = 0; runs < 5 && source.Cluster.QueuesOf(1).Status.MessageCount > 0; runs++)
        {
            (_, string output, string error) = await Commands.RunAsync(
                "migrate", "--json", "--from", source.AmqpUrl, "--from", source.HttpUrl, "--to", target.AmqpUrl,
                "--to", target.HttpUrl);
            output.ShouldNotBeEmpty(error);
            maybeTwice += output.As<MigrationReport>().MaybeTwice;
            await fault;
        }

        return maybeTwice;
    }

    /// <returns>The payloads that wait for each client. Its id is also its topic.</returns>
    private static async Task<Dictionary<string, string[]>> LeaveSessionsAsync(TestBroker source, Random random)
    {
        Dictionary<string, string[]> sessions = Enumerable.Range(0, 10).ToDictionary(
            i => $"d{i}", _ => Enumerable.Range(0, random.Next(1, 100)).Select(number => $"{number:X2}").ToArray());
        foreach ((string name, string[] payloads) in sessions)
        {
            await SessionMoveTests.LeaveSessionAsync(source, name, name);
            await SessionMoveTests.PublishAsync(source, name, payloads);
        }

        return sessions;
    }

    private static string[] BodiesOf(Random random) =>
    [
        .. Enumerable.Range(0, random.Next(100, 700)).Select(number => $"{number} ".PadRight(
            random.Next(60) > 0 ? random.Next(200) : LargeSizes[random.Next(LargeSizes.Length)] + random.Next(-100, 100), '.')),
    ];

    private static async Task StrikeAsync(TestBroker target, TestBroker? crashing)
    {
        bool hasRefused = false;
        target.Cluster.Intercept = async (context, next) =>
        {
            await next(context);
            hasRefused |= context.Response.StatusCode == 507;
        };
        await Eventually.TrueAsync(() => hasRefused || target.Cluster.PausedBytes > 0, () => "the target does not get full");
        await (crashing?.Cluster.Embedded.Nodes[0].RestartAsync() ?? Task.CompletedTask);
        await target.SendAsync("PATCH", "v1/vhosts/%2F/limits", """{"maxMessages":null}""");
    }
}
