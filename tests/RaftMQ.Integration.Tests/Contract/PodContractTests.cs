using System.Diagnostics;
using System.Globalization;
using RaftMQ.Amqp.Wire;
using RaftMQ.Amqp10.Wire;
using RaftMQ.Integration.Tests.Http.Connections;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>
/// No client ends a real node, or closes a neighbour. The tests assert no time. They print the waits of the neighbour, which
/// <c>scripts/floods</c> shows as a benchmark.
/// </summary>
[Collection(nameof(LargeStateTests))]
public sealed class PodContractTests(ITestOutputHelper output)
{
    private const int Clients = 48;
    private const int Requests = 100;

    /// <summary>A flood lasts for so many confirms of the neighbour. To fill the memory takes longer than to repeat.</summary>
    private const int ConfirmsOfRepeat = 15, ConfirmsOfHold = 150;

    private TimeSpan _idle;

    public static TheoryData<string> Drivers => [.. Driver.All.Select(driver => driver.Name)];

    [Fact]
    public void Each_route_frame_and_packet_of_a_client_has_a_way()
    {
        // A client sends these only once, and the handshakes of the drivers cover them.
        object[] ofHandshake =
        [
            AmqpMethod.ConnectionStartOk, AmqpMethod.ConnectionTuneOk, AmqpMethod.ConnectionOpen, Descriptor.Open,
            PacketType.Connect,
        ];
        object[] ofServer =
        [
            AmqpMethod.None, AmqpMethod.ConnectionStart, AmqpMethod.ConnectionTune, AmqpMethod.ConnectionBlocked,
            AmqpMethod.ConnectionUnblocked, AmqpMethod.BasicReturn, AmqpMethod.BasicDeliver, AmqpMethod.BasicGetEmpty,
            .. Enum.GetValues<AmqpMethod>().Where(method => $"{method}".EndsWith("Ok", StringComparison.Ordinal)),
            PacketType.ConnAck, PacketType.SubAck, PacketType.UnsubAck, PacketType.PingResp,
        ];
        object[] all =
        [
            .. Routes.All, .. Routes.Management, .. Enum.GetValues<AmqpMethod>(), .. Enum.GetValues<PacketType>(),
            .. Enum.GetValues<Descriptor>().Where(descriptor => descriptor is >= Descriptor.Open and < Descriptor.Error),
        ];

        all.Except(Repeats.All.SelectMany(way => way.Covers)).Except(ofHandshake).Except(ofServer).ShouldBeEmpty();
    }

    [Theory, Slow(Tier.Full)]
    [MemberData(nameof(Drivers))]
    public async Task The_neighbour_goes_on_while_clients_make_the_node_hold_all_they_can(string name)
    {
        Driver driver = Driver.Named(name);
        using Pod pod = await StartAsync();
        foreach (Hold way in driver.Holds)
        {
            await way.PrepareAsync(pod);
            await EndureAsync(pod, $"{name}: {way.Name}", way.FloodAsync(pod), ConfirmsOfHold);
        }

        foreach (Pile way in driver.Piles)
        {
            await way.PrepareAsync(pod);
            Task piles = Task.WhenAll(Enumerable.Range(1, 4).Select(round => way.AddAsync(pod, round)));
            await EndureAsync(pod, $"{name}: {way.Name}", piles, ConfirmsOfHold);
        }
    }

    [Fact, Slow(Tier.Full)]
    public Task The_neighbour_goes_on_while_clients_repeat_each_route() => RepeatAsync(Repeats.Http);

    [Fact, Slow(Tier.Full)]
    public Task The_neighbour_goes_on_while_clients_repeat_each_frame_and_packet() =>
        RepeatAsync([.. Repeats.Amqp, .. Repeats.Amqp10, .. Repeats.Mqtt]);

    [Fact, Slow]
    public Task The_neighbour_goes_on_while_clients_look_at_large_messages() => RepeatAsync(Repeats.All.Where(way =>
        way.Name is "HTTP: GET /v1/queues/jobs/messages/a" or "AMQP 1.0: read a stream and detach" or "MQTT: Subscribe, PubAck"));

    /// <summary>Runs for <c>FLOOD_MINUTES</c>, with the seed <c>FLOOD_SEED</c>.</summary>
    [Fact(Explicit = true)]
    public async Task The_neighbour_goes_on_during_random_mixes()
    {
        var random = new Random(NumberOf("FLOOD_SEED"));
        Repeat[][] repeats = [[.. Repeats.Http], [.. Repeats.Amqp], [.. Repeats.Amqp10], [.. Repeats.Mqtt]];
        Hold[] holds = [.. Driver.All.SelectMany(driver => driver.Holds).Where(way => way.Use != MemoryUse.Outgoing)];
        Pile[] piles = [.. Driver.All.SelectMany(driver => driver.Piles)];
        using Pod pod = await StartAsync();
        await pod.RetainLargeAsync();
        for (var clock = Stopwatch.StartNew(); clock.Elapsed.TotalMinutes < NumberOf("FLOOD_MINUTES");)
        {
            await pod.PrepareRepeatsAsync();
            Repeat[] chosen = [.. random.GetItems(repeats, random.Next(1, 6)).Select(ways => ways[random.Next(ways.Length)])];
            Hold hold = holds[random.Next(holds.Length)];
            Pile pile = piles[random.Next(piles.Length)];
            await (random.Next(3) == 0 ? pod.FillVirtualHostAsync() : Task.CompletedTask);
            Task flood = Task.WhenAll(
            [
                .. chosen.Select(way => Damage(way, random).FloodAsync(pod, random.Next(1, 300), random.Next(1, 500))),
                hold.FloodAsync(pod), pile.AddAsync(pod, random.Next()),
            ]);
            string name = string.Join("; ", chosen.Concat<Way>([hold, pile]).Select(way => way.Name));
            await EndureAsync(pod, name, flood, random.Next(ConfirmsOfRepeat, 4 * ConfirmsOfHold));
        }

        static int NumberOf(string name) => int.Parse(Environment.GetEnvironmentVariable(name)!, CultureInfo.InvariantCulture);
    }

    private static Repeat Damage(Repeat way, Random random)
    {
        byte[] request = [.. way.Request];
        for (int changes = random.Next(-3, 3); changes > 0; changes--)
        {
            request[random.Next(request.Length)] = (byte)random.Next(256);
        }

        return way with { Request = request };
    }

    private async Task<Pod> StartAsync()
    {
        Pod pod = await Pod.StartAsync();
        _idle = (await pod.ConfirmAsync(ConfirmsOfHold))[ConfirmsOfHold / 2];
        output.WriteLine($"idle: the neighbour's median is {_idle.TotalMilliseconds:F2} ms");
        return pod;
    }

    private async Task RepeatAsync(IEnumerable<Repeat> ways)
    {
        using Pod pod = await StartAsync();
        await pod.RetainLargeAsync();
        foreach (Repeat way in ways)
        {
            await pod.PrepareRepeatsAsync();
            await EndureAsync(pod, way.Name, way.FloodAsync(pod, Clients, Requests), ConfirmsOfRepeat);
        }
    }

    /// <param name="flood">May fail or hang, because the node may close its clients or stop reading them.</param>
    private async Task EndureAsync(Pod pod, string name, Task flood, int confirms)
    {
        TimeSpan[] waits = await pod.ConfirmAsync(confirms);
        output.WriteLine(
            $"median {waits[confirms / 2] / _idle,5:F1} times idle, longest {waits[^1].TotalMilliseconds,5:F0} ms, "
            + $"peak {pod.PeakBytes >> 20,4} MiB: {name}");
        while (!flood.IsCompleted)
        {
            pod.DisposeClients();
            await Task.WhenAny(flood, Eventually.PauseAsync());
        }

        await pod.CleanUpAsync();
    }
}
