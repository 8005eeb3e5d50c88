using System.Diagnostics;
using System.Globalization;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary>The measurements of <c>queues</c>, on one cluster.</summary>
/// <param name="port">The leader's client port.</param>
/// <param name="connections">The number of requests in flight.</param>
/// <param name="duration">How long each row is measured.</param>
/// <param name="messages">The size of a large backlog.</param>
internal sealed class QueuesBenchmark(Report report, int port, int connections, TimeSpan duration, int messages)
{
    private const string Live = "live";
    private const string Large = "large";
    private const int BatchSize = 100;
    private const int KeyedPerSecond = 5_000;
    private const int LongMs = 3_600_000;

    /// <summary>
    /// The number of connections that send normal requests during a bulk operation. The number is small, so that processor time
    /// is left for the operation.
    /// </summary>
    private const int LiveConnections = 4;

    /// <summary>The maximum factor by which a backlog or many queues may reduce the throughput (engine.md).</summary>
    private const double MaxSlowdown = 1.2;

    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private double _perSecond;

    /// <summary>Measures each kind of request, with one message and with 100 messages per request.</summary>
    public void MeasureRequests()
    {
        Create(Live);

        // Warm up: the JIT compiles the code of the nodes during the first seconds.
        Run((client, _, _) => Work(client, Live, 1));
        foreach (int size in (int[])[1, BatchSize])
        {
            string key = size == 1 ? "One" : "Batch";
            string what = size == 1 ? "1 message" : $"{size} messages";
            Add($"publish {what}", $"publish{key}", Run((client, _, _) => client.Publish(Live, size)), size);
            MeasureReceiveAndAccept(what, key, size);
            Purge(Live);
            Add($"publish, receive, accept {what}", $"work{key}", Run((client, _, _) => Work(client, Live, size)), size);
            Purge(Live);
        }
    }

    /// <summary>Measures publishes that each have a new idempotency key.</summary>
    public void MeasureKeys()
    {
        LoadResult load = Run((client, lane, count) => client.PublishWithKey(Live, $"{lane}-{count}"));
        Add("publish with an idempotency key", "keyed", load, 1);
        report.Aim("keyed", $"at least {KeyedPerSecond:#,0} a second", load.PerSecond >= KeyedPerSecond, $"{load.PerSecond:#,0}");
        Purge(Live);
    }

    /// <summary>Measures the same load with a growing number of queues.</summary>
    public void MeasureManyQueues()
    {
        foreach (int queues in (int[])[1, 1_000, 10_000])
        {
            string[] names = [.. Enumerable.Range(0, queues).Select(number => $"many-{number}")];
            All(queues, (client, number) => Create(client, names[number]));
            LoadResult load = Run((client, lane, count) => Work(client, names[((count * connections) + lane) % queues], 1));
            Compare($"work in {queues:#,0} queues", $"queues{queues}", load, isFirst: queues == 1);
        }
    }

    /// <summary>Measures the same load in an empty queue, with a backlog, and with unacknowledged messages.</summary>
    public void MeasureBacklog()
    {
        Create(Large);
        string many = messages.ToString("#,0", CultureInfo.InvariantCulture);
        Compare("work, nothing waits", "waiting0", Run((client, _, _) => Work(client, Large, 1)), isFirst: true);
        Fill(Large);
        Compare($"work, {many} wait", "waiting", Run((client, _, _) => Work(client, Large, 1)), isFirst: false);
        All(messages / BatchSize, (client, _) => client.Receive(Large, BatchSize, LongMs));
        Compare($"work, {many} are held", "held", Run((client, _, _) => Work(client, Large, 1)), isFirst: false);
    }

    /// <summary>Measures the latency of normal requests during bulk operations on a large backlog, such as a purge.</summary>
    public void MeasureLargeChanges()
    {
        using var live = new QueueLoad(port, LiveConnections, (client, _, _) => Work(client, Live, 1));
        using var client = new QueueClient(port);
        string many = messages.ToString("#,0", CultureInfo.InvariantCulture);
        Beside(live, $"{many} held are deleted", "delete", () =>
            client.Send(HttpConnection.Request("DELETE", $"/v1/queues/{Large}")));

        Create(Large);
        Stopwatch filling = Stopwatch.StartNew();
        Fill(Large);
        long due = Environment.TickCount64 + (long)((1.5 * filling.Elapsed.TotalMilliseconds) + (2 * duration.TotalMilliseconds));
        Purge(Large);
        All(messages / QueueClient.LargestBatch, (filler, _) =>
            filler.PublishDelayed(Large, QueueClient.LargestBatch, Math.Max(1, due - Environment.TickCount64)));
        if (due - Environment.TickCount64 < 0)
        {
            throw new BenchFailedException("messages were due before all were published; run it again");
        }

        WaitUntil(() => due - Environment.TickCount64 < 2 * duration.TotalMilliseconds);
        Beside(live, $"{many} become due at once", "due", () => WaitUntil(() => client.Count(Large, "delayed") == 0));
        Beside(live, $"{many} are purged", "purge", () => Purge(Large));

        Create("dead");
        Fill(Large);
        byte[] shrink = HttpConnection.Request(
            "PATCH", $"/v1/queues/{Large}", """{"maxMessages":0,"overflow":"dead-letter-oldest","deadLetterQueue":"dead"}""");
        Beside(live, $"{many} become dead letters", "deadLetter", () =>
        {
            client.Send(shrink);
            WaitUntil(() => client.Count(Large, "ready") == 0);
        });
    }

    private static void Work(QueueClient client, string queue, int size)
    {
        client.Publish(queue, size);
        IReadOnlyList<string> receipts = client.Receive(queue, size);
        if (receipts.Count > 0)
        {
            client.Accept(queue, receipts);
        }
    }

    private static void Create(QueueClient client, string queue) =>
        client.Send(HttpConnection.Request("PUT", $"/v1/queues/{queue}", "{}"));

    private static void WaitUntil(Func<bool> condition)
    {
        long began = Stopwatch.GetTimestamp();
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(began) > Patience)
            {
                throw new BenchFailedException($"a change was not complete after {Patience.TotalMinutes} minutes");
            }

            Thread.Sleep(20);
        }
    }

    /// <summary>Receives all messages of the queue, and then accepts them.</summary>
    private void MeasureReceiveAndAccept(string what, string key, int size)
    {
        using var counter = new QueueClient(port);
        string[][] receipts = new string[counter.Count(Live, "ready") / size][];
        LoadResult received = QueueLoad.Repeat(
            port, connections, receipts.Length, (client, number) => receipts[number] = [.. client.Receive(Live, size, LongMs)]);
        Add($"receive {what}", $"receive{key}", received, size);
        LoadResult accepted = QueueLoad.Repeat(
            port, connections, receipts.Length, (client, number) => client.Accept(Live, receipts[number]));
        Add($"accept {what}", $"accept{key}", accepted, size);
        if (counter.Count(Live, "ready") + counter.Count(Live, "held") is > 0 and var left)
        {
            throw new BenchFailedException($"{left} messages were not received and accepted");
        }
    }

    private void Create(string queue)
    {
        using var client = new QueueClient(port);
        Create(client, queue);
    }

    private void Purge(string queue)
    {
        using var client = new QueueClient(port);
        client.Send(HttpConnection.Request("POST", $"/v1/queues/{queue}/purge"));
    }

    private void Fill(string queue) =>
        All(messages / QueueClient.LargestBatch, (client, _) => client.Publish(queue, QueueClient.LargestBatch));

    /// <summary>Executes an action <paramref name="times"/> times in total, spread over eight connections.</summary>
    private void All(int times, Action<QueueClient, int> action) => QueueLoad.Repeat(port, connections: 8, times, action);

    private LoadResult Run(QueueStep step)
    {
        using var load = new QueueLoad(port, connections, step);
        Thread.Sleep(WarmUp);
        return load.Measure(duration);
    }

    private void Add(string name, string key, LoadResult load, int size)
    {
        report.Add(name, $"{key}Latency", load.Latency);
        report.Add("", $"{key}PerSecond", load.PerSecond * size, "messages/s", "#,0");
    }

    private void Compare(string name, string key, LoadResult load, bool isFirst)
    {
        Add(name, key, load, 1);
        if (isFirst)
        {
            _perSecond = load.PerSecond;
            return;
        }

        double slowdown = _perSecond / load.PerSecond;
        report.Aim(
            key, $"at most {MaxSlowdown} times slower", slowdown <= MaxSlowdown,
            slowdown.ToString("0.00", CultureInfo.InvariantCulture));
    }

    private void Beside(QueueLoad live, string name, string key, Action change)
    {
        LoadResult before = live.Measure(duration);
        long began = Stopwatch.GetTimestamp();
        change();
        TimeSpan took = Stopwatch.GetElapsedTime(began);

        // Measure one more second, because background work of the operation may delay requests after the operation has ended.
        Thread.Sleep(TimeSpan.FromSeconds(1));
        LoadResult during = live.Take();
        report.Add(name, $"{key}Seconds", took.TotalSeconds, "s", "0.00");
        report.Add("  live traffic before", $"{key}Before", before.Latency);
        report.Add("  live traffic meanwhile", $"{key}Meanwhile", during.Latency);
        TimeSpan rise = during.Latency.Percentile(0.99) - before.Latency.Percentile(0.99);
        report.Aim(key, $"p99 rises by less than {MaxDelay.TotalMilliseconds} ms", rise < MaxDelay, Report.Ms(rise));
    }
}
