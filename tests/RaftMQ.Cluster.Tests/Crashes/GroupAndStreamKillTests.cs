using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using System.Threading.Channels;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Crashes;

/// <summary>AMQP clients of groups and of a stream, while messages are published and each node is killed in turn.</summary>
[Collection(QuietMachine.Name)]
public sealed class GroupAndStreamKillTests : IAsyncDisposable
{
    private const string Queue = "orders";
    private const int Groups = 1_000;
    private const int Prefetch = 100;
    private const int BatchMessages = 100;

    /// <summary>So many consecutive messages have the same group. Without groups, they would be delivered together.</summary>
    private const int Burst = 3;

    /// <summary>The progress of the clients before and during each absence of a node, in messages.</summary>
    private const int Step = 1_000;

    private readonly ServeCluster _cluster = new(
        3, wal: new { snapshotAfterBytes = 1 << 20, tailBytes = 1 << 20 },
        timeouts: ServeCluster.LongTimeouts,
        machines: [.. Machine.OnLoopback(3).Select(machine => machine with { Amqp = FreePorts.TakeAddress() })]);

    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _clients = [];

    /// <summary>The messages that a client has decided to acknowledge. The body of a message is its number.</summary>
    private readonly ConcurrentDictionary<int, bool> _done = [];
    private volatile bool _isPublishing = true;
    private volatile int _published;

    /// <summary>The publisher waits while so many messages are not done.</summary>
    private volatile int _maxLag = Groups * Burst;
    private int _requests;

    [Fact, Slow(Tier.Full)]
    public async Task Failing_workers_accept_all_messages_of_each_group_in_publish_order()
    {
        await _cluster.StartAllAsync();
        await SendAsync(HttpMethod.Put, "", new { maxPerGroup = 1, maxFailures = 0, retryDelayMs = 10 });
        Task publishing = Start(PublishAsync());
        int deliveries = 0;
        int[] failures = new int[_cluster.Nodes.Count];
        _clients.AddRange(_cluster.Nodes.Select(node => ConsumeAsync(node.Id, [], async (channel, delivery) =>
        {
            await RequireTurnAsync(channel, delivery.Number);
            if (Interlocked.Increment(ref deliveries) % 10 == 0)
            {
                failures[node.Id - 1]++;
                await channel.BasicRejectAsync(delivery.Tag, requeue: true);
            }
            else
            {
                await AcceptAsync(channel, delivery);
            }
        }, _stop.Token)));

        foreach (NodeClient node in _cluster.Nodes)
        {
            await UntilProgressAsync();
            _cluster.Kill(node.Id);
            await UntilProgressAsync();
            await RestartAsync(node.Id);
        }

        await FinishAsync(publishing);
        await UntilAsync(async () => (await SendAsync(HttpMethod.Get, "")).As<QueueResponse>().Bytes == 0, "empty queue");
        await _cluster.UntilEqualAsync();
        failures.ShouldAllBe(count => count > 0);
        TestLength.Print($"{_published:N0} messages in {Groups:N0} groups, {failures.Sum():N0} failures");
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_named_reader_misses_nothing_and_all_nodes_have_the_same_message_at_each_offset()
    {
        var bulk = new Bulk(_cluster, keptBytes: 1 << 20);
        await bulk.CreateAsync(await _cluster.StartAllAsync());
        await SendAsync(HttpMethod.Put, "", new { stream = true });
        Task publishing = Start(PublishAsync());

        // These readers begin again after the restart of their node, so they also read what a snapshot has brought.
        long[] read = new long[_cluster.Nodes.Count];
        _clients.AddRange(_cluster.Nodes.Select(node => ConsumeAsync(node.Id, FromFirst(), async (channel, delivery) =>
        {
            (delivery.Offset, delivery.Number).ShouldBe(((long)delivery.Tag - 1, (int)delivery.Tag - 1));
            read[node.Id - 1] = (long)delivery.Tag;
            await channel.BasicAckAsync(delivery.Tag, multiple: false);
        }, _stop.Token)));

        // The named reader is always at the next victim, and leaves one early message unacknowledged there.
        int stored = 0;
        foreach (NodeClient node in _cluster.Nodes)
        {
            using var moves = new CancellationTokenSource();
            int withheld = _done.Count + (Step / 2);
            Task reader = Start(ReadByNameAsync(node.Id, stored, withheld, moves.Token));
            await UntilProgressAsync();
            await UntilAsync(async () => await StoredOffsetAsync() >= withheld, "stored offset");
            _cluster.Kill(node.Id);
            await moves.CancelAsync();
            await reader;
            stored = withheld;
            _maxLag += Step;
            await UntilAsync(() => Task.FromResult(_published - _done.Count >= _maxLag), "publish that the node misses");
            await (node.Id == 2 ? OutrunAsync(bulk) : Task.CompletedTask);
            await RestartAsync(node.Id);
        }

        _clients.Add(ReadByNameAsync(1, stored, withheld: -1, _stop.Token));
        await UntilProgressAsync();
        await FinishAsync(publishing);
        await UntilAsync(() => Task.FromResult(read.All(count => count == _published)), "complete replay on each node");
        await UntilAsync(async () => await StoredOffsetAsync() == _published, "stored offset at the end");
        await _cluster.UntilEqualAsync();
        _cluster.Process(2).Output.LinesOf(LogEvent.SnapshotInstalled).ShouldNotBeEmpty();
        TestLength.Print($"{_published:N0} messages in the stream");
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _cluster.Dispose();
        _stop.Dispose();
    }

    private static Dictionary<string, object?> FromFirst() => new() { ["x-stream-offset"] = "first" };

    /// <summary>Checks that the previous message of the group is accepted, and that the next message is not.</summary>
    private async Task RequireTurnAsync(IChannel channel, int number)
    {
        const int OfOtherGroups = (Groups - 1) * Burst;
        int previous = number - 1 - (number % Burst == 0 ? OfOtherGroups : 0);
        int next = number + 1 + ((number + 1) % Burst == 0 ? OfOtherGroups : 0);
        (previous < 0 || _done.ContainsKey(previous)).ShouldBeTrue($"{number} has overtaken {previous}");
        if (_done.ContainsKey(next))
        {
            // A worker may still have old deliveries of a killed node, but cannot accept them. Then this request fails.
            await channel.QueueDeclarePassiveAsync(Queue);
            throw new ShouldAssertException($"{number} was delivered after {next} was accepted");
        }
    }

    private async Task AcceptAsync(IChannel channel, Delivery delivery)
    {
        _done[delivery.Number] = true;
        await channel.BasicAckAsync(delivery.Tag, multiple: false);
    }

    /// <summary>Acknowledges ten messages at a time, the newest first.</summary>
    private Task ReadByNameAsync(int node, int stored, int withheld, CancellationToken stop)
    {
        var open = new Stack<Delivery>();
        return ConsumeAsync(node, new(FromFirst()) { ["x-stream-automatic-offset-tracking"] = true }, async (channel, delivery) =>
        {
            if (delivery.Tag == 1)
            {
                open.Clear();
                delivery.Number.ShouldBeGreaterThanOrEqualTo(stored, "the stored offset is lost");
                Enumerable.Range(0, delivery.Number).Except(_done.Keys).ShouldBeEmpty("the reader has missed messages");
            }

            open.Push(delivery);
            while (delivery.Number % 10 == 9 && open.TryPop(out Delivery? newest))
            {
                await (newest.Number == withheld ? Task.CompletedTask : AcceptAsync(channel, newest));
            }
        }, stop);
    }

    /// <summary>Consumes at one node until cancelled, and connects again after a failure.</summary>
    private async Task ConsumeAsync(
        int node, Dictionary<string, object?> arguments, Func<IChannel, Delivery, Task> handle, CancellationToken stop)
    {
        var factory =
            new ConnectionFactory { Uri = new($"amqp://{_cluster.MachineOf(node).Amqp}"), AutomaticRecoveryEnabled = false };
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _stop.Token);
        stop = either.Token;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await using IConnection connection = await factory.CreateConnectionAsync(stop);
                IChannel channel = await connection.CreateChannelAsync(cancellationToken: stop);
                var deliveries = Channel.CreateUnbounded<Delivery>();
                var consumer = new AsyncEventingBasicConsumer(channel);
                consumer.ReceivedAsync += (_, message) => Task.FromResult(deliveries.Writer.TryWrite(Delivery.Of(message)));
                consumer.UnregisteredAsync += (_, _) => Task.FromResult(deliveries.Writer.TryComplete());
                await channel.BasicQosAsync(0, Prefetch, global: false, stop);
                await channel.BasicConsumeAsync(Queue, autoAck: false, "audit", arguments, consumer, stop);
                await foreach (Delivery delivery in deliveries.Reader.ReadAllAsync(stop))
                {
                    await handle(channel, delivery);
                }
            }
            catch (Exception failure) when (failure is not ShouldAssertException)
            {
                // The client reports a lost connection with many types of exceptions.
                await Eventually.PauseAsync();
            }
        }
    }

    private async Task PublishAsync()
    {
        while (_isPublishing && !_stop.IsCancellationRequested)
        {
            if (_published - _done.Count >= _maxLag)
            {
                await Eventually.PauseAsync();
                continue;
            }

            var messages = Enumerable.Range(_published, BatchMessages)
                .Select(number => new { body = $"{number}", group = $"g{number / Burst % Groups}" });
            await SendAsync(HttpMethod.Post, "/messages", new { messages }, key: $"from-{_published}");
            _published += BatchMessages;
        }
    }

    /// <summary>Repeats a request about the queue at any node until it succeeds.</summary>
    private async Task<JsonElement> SendAsync(HttpMethod method, string path, object? body = null, string? key = null)
    {
        NodeResponse? response = null;
        await Eventually.TrueAsync(
            async () =>
            {
                _stop.Token.ThrowIfCancellationRequested();
                try
                {
                    using JsonContent? content = body is null ? null : JsonContent.Create(body);
                    NodeClient node = _cluster.Nodes[Interlocked.Increment(ref _requests) % _cluster.Nodes.Count];
                    response = await node.SendAsync(method, $"/v1/queues/{Queue}{path}", content, key);
                    return response.IsDone;
                }
                catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
                {
                    return false;
                }
            },
            () => $"{method} {path}: {response?.Body}\n{_cluster.Outputs()}");
        return JsonElement.Parse(response!.Body);
    }

    private async Task<long> StoredOffsetAsync() =>
        (await SendAsync(HttpMethod.Get, "/offsets/audit")).As<OffsetResponse>().Offset;

    /// <summary>Writes until the running nodes have deleted the log that the killed node would need.</summary>
    private async Task OutrunAsync(Bulk bulk)
    {
        string[] segments = [.. _cluster.Running.SelectMany(node => Directory.GetFiles(_cluster.DataOf(node.Id), "*.wal"))];
        using var stop = new CancellationTokenSource();
        Task writing = bulk.RunAsync(clients: 2, stop.Token);
        try
        {
            await UntilAsync(() => Task.FromResult(!segments.Any(File.Exists)), "compaction");
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
        }
    }

    private async Task RestartAsync(int node)
    {
        _cluster.Start(node);
        await _cluster.UntilCaughtUpAsync(node);
    }

    private async Task FinishAsync(Task publishing)
    {
        _isPublishing = false;
        await publishing;
        await UntilAsync(() => Task.FromResult(_done.Count == _published), "delivery of all messages");
    }

    private Task Start(Task client)
    {
        _clients.Add(client);
        return client;
    }

    private Task UntilProgressAsync()
    {
        int goal = _done.Count + Step;
        return UntilAsync(() => Task.FromResult(_done.Count >= goal), "progress");
    }

    /// <summary>Waits for a condition, and fails at once if a client has failed.</summary>
    private Task UntilAsync(Func<Task<bool>> condition, string what) => Eventually.TrueAsync(
        async () =>
        {
            bool isTrue = await condition();
            await Task.WhenAll(_clients.Where(client => client.IsFaulted));
            return isTrue;
        },
        () => $"no {what}; {_done.Count} of {_published} messages are done\n{_cluster.Outputs()}");

    private sealed record Delivery(ulong Tag, int Number, long? Offset)
    {
        public static Delivery Of(BasicDeliverEventArgs message) => new(
            message.DeliveryTag, int.Parse(message.Body.Span, CultureInfo.InvariantCulture),
            message.BasicProperties.Headers!.TryGetValue("x-stream-offset", out object? offset) ? (long?)offset : null);
    }
}
