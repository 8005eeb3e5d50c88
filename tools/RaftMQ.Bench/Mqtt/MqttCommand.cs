using System.CommandLine;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Comparison;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Mqtt;

/// <summary>Runs the scenarios of MQTT. Only one cluster runs at a time.</summary>
internal sealed class MqttCommand(ParseResult parsed)
{
    private static readonly string[] Scenarios = ["fan-in", "fan-out", "idle", "reconnect"];

    private string Data => parsed.GetRequiredValue<string>("--data");

    public static Command Build()
    {
        var command = new Command("mqtt", "Measures MQTT: throughput beside Mosquitto and RabbitMQ, idle sessions, reconnects.");
        var scenarios = new Argument<string[]>("scenarios") { Description = "What to measure. The default is everything." };
        command.Arguments.Add(scenarios.AcceptOnlyFromAmong(Scenarios));
        command.Server();
        command.Data();
        command.With(new Option<string>("--mosquitto")
        {
            Description = "The program mosquitto. By default, it is searched on the PATH and in /usr/sbin.",
            HelpName = "PATH",
        });
        command.With(new Option<string>("--rabbitmq") { Description = "The script rabbitmq-server.", HelpName = "PATH" });
        command.Number("--clients", "The size. Default: 1,000, but 15,000 for idle and 5,000 for reconnect.", 0, 1, 1_000_000);
        command.Number("--seconds", "How long fan-in, fan-out and idle are measured.", 5, 1, 600);
        command.Number("--warm-up", "Seconds before that measurement.", 8, 0, 600);
        command.Number("--rounds", "How often fan-in and fan-out run on each broker.", 1, 1, 99);
        command.Number("--window", "Unacked messages of the publisher in fan-out.", 16, 1, 1_000);
        command.Number("--backlog", "How far a subscriber may lag. Default: 5,000 messages, but 100 for fan-out.", 0, 1, 50_000);
        command.Number("--sync-delay", "Milliseconds that are added to each sync.", 0, 0, 100);
        command.With(new Option<string>("--kill")
        {
            Description = "The node of the devices in reconnect.",
            DefaultValueFactory = _ => "follower",
        }).AcceptOnlyFromAmong("follower", "leader");
        command.With(new Option<bool>("--own-passwords") { Description = "In reconnect, each device has its own user." });
        command.SetAction(parsed =>
        {
            string[] chosen = parsed.GetValue(scenarios) is { Length: > 0 } named ? named : Scenarios;
            return chosen.Count(new MqttCommand(parsed).Run) == chosen.Length ? 0 : 1;
        });
        return command;
    }

    private static string? FindMosquitto() => $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin".Split(':')
        .Select(folder => Path.Combine(folder, "mosquitto")).FirstOrDefault(File.Exists);

    private static string[] RowOf(Contestant broker, Contestant ours)
    {
        double Median(Func<ThroughputResult, double> figure) => Tables.Median(broker.Rounds, figure);
        double rate = Median(round => round.DeliveriesPerSecond);
        return
        [
            broker.Name,
            $"{rate:N0}",
            $"{Tables.Median(ours.Rounds, round => round.DeliveriesPerSecond) / rate:F2}",
            $"{FlowReport.Figure(Median(round => round.BrokerMicroseconds))} µs",
            $"{Median(round => round.ClientCores):F2}",
            $"{broker.Rounds.Sum(round => round.Lost):N0}",
            $"{broker.Rounds.Sum(round => round.Repeated):N0}",
        ];
    }

    /// <summary>Returns whether RaftMQ has passed the checks of the scenario.</summary>
    private bool Run(string scenario)
    {
        if (scenario == "idle")
        {
            using RaftMqCluster node = StartRaftMq(SetUp.OneNode with { MemoryBytes = 2L << 30 });
            return Devices.Idle(node, Number("--clients", 15_000), Number("--warm-up"), Number("--seconds"));
        }

        if (scenario == "reconnect")
        {
            using RaftMqCluster cluster = StartRaftMq(SetUp.ThreeNodes);
            bool killsLeader = parsed.GetValue<string>("--kill") == "leader";
            return Devices.Reconnect(cluster, Number("--clients", 5_000), killsLeader, parsed.GetValue<bool>("--own-passwords"));
        }

        int clients = Number("--clients", 1_000);
        return Compare(scenario, scenario == "fan-in"
            ? new Fan(Publishers: clients, Subscribers: 1, Window: 1, Number("--backlog", 5_000))
            : new Fan(Publishers: 1, Subscribers: clients, Number("--window"), Number("--backlog", 100)));
    }

    private bool Compare(string scenario, Fan fan)
    {
        Contestant[] brokers = [.. Brokers()];
        for (int round = 0; round < Number("--rounds"); round++)
        {
            foreach (Contestant broker in brokers)
            {
                using Cluster cluster = broker.Start();
                ThroughputResult result = Throughput.Measure(cluster, fan, Number("--warm-up"), Number("--seconds"));
                broker.Rounds.Add(result);
                Console.Error.WriteLine(
                    $"{broker.Name}, {scenario}: {result.DeliveriesPerSecond:N0} deliveries/s, {result.BrokerMicroseconds:F1} "
                    + $"µs each, {result.Lost:N0} lost, {result.Disconnects:N0} connections lost");
            }
        }

        Console.WriteLine($"### {scenario}: {fan.Publishers:N0} to {fan.Subscribers:N0}");
        Console.WriteLine(Tables.Table(
            ["broker", "deliveries/s", "RaftMQ ÷ broker", "processor per delivery", "benchmark's cores", "lost", "repeated"],
            brokers.Select(broker => RowOf(broker, brokers[0]))));
        Console.WriteLine();
        return brokers[0].Rounds.All(round => round is { Lost: 0, Repeated: 0, Disconnects: 0 });
    }

    private IEnumerable<Contestant> Brokers()
    {
        yield return new("RaftMQ", () => StartRaftMq(SetUp.OneNode));
        if ((parsed.GetValue<string>("--mosquitto") ?? FindMosquitto()) is { } program && File.Exists(program))
        {
            yield return new("Mosquitto", () => new MosquittoCluster(program, WithMqtt(SetUp.OneNode), Data));
        }
        else
        {
            Console.Error.WriteLine("bench: Mosquitto is skipped, because its program was not found; name it with --mosquitto");
        }

        if (parsed.GetValue<string>("--rabbitmq") is { } script && File.Exists(script))
        {
            yield return new("RabbitMQ", () => new RabbitMqCluster(script, WithMqtt(SetUp.OneNode), Data));
        }
        else
        {
            Console.Error.WriteLine("bench: RabbitMQ is skipped, because its script was not found; name it with --rabbitmq");
        }
    }

    private RaftMqCluster StartRaftMq(SetUp setUp) => new(parsed.GetRequiredValue<string>("--server"), WithMqtt(setUp), Data);

    private SetUp WithMqtt(SetUp setUp) =>
        setUp with { HasMqtt = true, SyncDelay = TimeSpan.FromMilliseconds(Number("--sync-delay")) };

    private int Number(string option, int ifNotGiven = 0) =>
        parsed.GetValue<long>(option) is > 0 and var value ? (int)value : ifNotGiven;

    private sealed record Contestant(string Name, Func<Cluster> Start)
    {
        public List<ThroughputResult> Rounds { get; } = [];
    }
}
