using System.Diagnostics;
using System.Globalization;
using RaftMQ.Amqp.Wire;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Backlogs;

internal enum BacklogStep
{
    /// <summary>Consumers without a prefetch receive all that they get, acknowledge nothing, and disconnect.</summary>
    Hoard,

    /// <summary>All nodes are killed, and start again.</summary>
    Restart,

    /// <summary>The leader is killed. It starts again after a surviving node has confirmed a publish.</summary>
    Kill,

    /// <summary>A follower starts with an empty folder, and receives the whole state.</summary>
    Wipe,

    /// <summary>Includes a snapshot.</summary>
    Backup,

    /// <summary>The queue is purged, and restored from the trash.</summary>
    Undo,

    /// <summary>One consumer receives all messages, and checks their order.</summary>
    Drain,
}

/// <summary>Fills a backlog and runs the steps. Each prints its time, and the largest resident memory of a node.</summary>
internal sealed class BacklogRun(RaftMqCluster cluster, string program, BacklogKind kind)
{
    private const int Hoarders = 100;

    /// <summary>The node of the clients. After a wipe, it is the new node, so that the bodies come from its disk.</summary>
    private int _node;
    private long _messages;

    private IEnumerable<int> RunningNodes => cluster.AllNodes.Where(node => cluster.ProcessIdOf(node) is not null);

    public void Run(long messages, BacklogStep[] steps)
    {
        Measure("Fill", () =>
        {
            _messages = new BacklogPublisher(cluster, kind).Fill(messages);
            string count = _messages < messages ? $"full at {_messages:N0} messages" : $"{_messages:N0} messages";
            return $"{count}, {(double)ChargedBytes() / _messages:F1} bytes each";
        });
        foreach (BacklogStep step in steps)
        {
            if (step == BacklogStep.Kill)
            {
                KillLeader();
            }
            else
            {
                Measure($"{step}", () => Execute(step));
            }
        }
    }

    private void Measure(string name, Func<string> step)
    {
        foreach (int node in RunningNodes)
        {
            // This value resets the peak of resident memory (proc(5)).
            File.WriteAllText($"/proc/{cluster.ProcessIdOf(node)}/clear_refs", "5");
        }

        long began = Stopwatch.GetTimestamp();
        string result = step();
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        cluster.RequireRunningNodes();
        long peakBytes = RunningNodes.Max(node => NodeMeter.PeakResidentBytes(cluster, node));
        Console.WriteLine(
            $"{name,-8} {seconds,6:F2} s  peak {peakBytes >> 20,4} MiB  charged {ChargedBytes() >> 20,4} MiB  {result}");
    }

    private string Execute(BacklogStep step) => step switch
    {
        BacklogStep.Hoard => Hoard(),
        BacklogStep.Restart => Restart(),
        BacklogStep.Wipe => WipeFollower(),
        BacklogStep.Backup => Backup(),
        BacklogStep.Undo => PurgeAndRestore(),
        BacklogStep.Drain => Drain(),
        _ => throw new UnreachableException(),
    };

    private string Hoard()
    {
        AmqpConnection[] consumers = [.. Enumerable.Range(0, Hoarders).Select(_ => new AmqpConnection(cluster.AddressOf(_node)))];
        long deliveries = BacklogConsumers.Hoard(consumers);
        foreach (AmqpConnection consumer in consumers)
        {
            consumer.Dispose();
        }

        using var watcher = new AmqpConnection(cluster.AddressOf(_node));
        cluster.WaitUntil(() => watcher.Declare(BacklogPublisher.Queue, isPassive: true) == _messages, "all messages are ready");
        return $"{Hoarders} consumers have received and returned {deliveries:N0} messages";
    }

    private string Restart()
    {
        foreach (int node in cluster.AllNodes)
        {
            cluster.Kill(node);
        }

        cluster.StartAll();
        return "";
    }

    /// <summary>Clients wait only for the fail-over. The restart of the killed node is a second figure.</summary>
    private void KillLeader()
    {
        const string Probe = "probe";
        int leader = cluster.WaitUntilCaughtUp("");
        _node = (leader + 1) % cluster.AllNodes.Count;
        using var publisher = new AmqpConnection(cluster.AddressOf(_node));
        publisher.Declare(Probe);
        publisher.Call(AmqpConnection.Channel, AmqpMethod.ConfirmSelect, AmqpMethod.ConfirmSelectOk, all => all.Octet(0));
        var content = new FrameWriter();
        content.Content(AmqpConnection.Channel, BacklogPublisher.Persistent, [0], BrokerConnection.MaxFrameBytes);

        Measure("Kill", () =>
        {
            cluster.Kill(leader);
            publisher.Append(AmqpConnection.PublishMethod(Probe).Span);
            publisher.Append(content.Written.Span);
            publisher.WaitFor(AmqpMethod.BasicAck);
            return "until the first confirm on a surviving node";
        });
        Measure("Return", () =>
        {
            cluster.StartAll();
            return "until the killed node is ready again";
        });
    }

    private string WipeFollower()
    {
        _node = (cluster.WaitUntilCaughtUp("") + 1) % cluster.AllNodes.Count;
        cluster.Kill(_node);
        Directory.Delete(cluster.FolderOf(_node), recursive: true);
        cluster.StartAll();
        return "";
    }

    private string Backup()
    {
        var file = new FileInfo($"{cluster.FolderOf(0)}.backup");
        Command("backup", file.FullName);
        long bytes = file.Length;
        file.Delete();
        return $"{bytes >> 20:N0} MiB";
    }

    private string PurgeAndRestore()
    {
        string purged = Command("queue", "purge", BacklogPublisher.Queue, "--yes");
        string entry = purged.Split(' ')[^1];
        return uint.TryParse(entry, out _) ? Command("trash", "restore", entry) : throw new BenchFailedException(purged);
    }

    private string Drain()
    {
        using var consumer = new AmqpConnection(cluster.AddressOf(_node));
        long began = Stopwatch.GetTimestamp();
        BacklogConsumers.Drain(consumer, _messages);
        return $"{_messages / Stopwatch.GetElapsedTime(began).TotalSeconds:N0} messages a second, all in order";
    }

    /// <returns>The last line of the output.</returns>
    private string Command(params string[] arguments)
    {
        using var command = ChildProcess.Start(program, [.. arguments, "--url", $"{cluster.HttpAddressOf(_node)}"]);
        return command.ReadToEnd()?[^1] ?? throw new BenchFailedException($"{arguments[0]} has failed: {command.LastLines}");
    }

    private long ChargedBytes()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string metrics = http.GetStringAsync(new Uri(cluster.HttpAddressOf(_node), "/metrics")).GetAwaiter().GetResult();
        string line = metrics.Split('\n').First(each => each.StartsWith("raftmq_memory_usage_bytes", StringComparison.Ordinal));
        return (long)double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }
}
