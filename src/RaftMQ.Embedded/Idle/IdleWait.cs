using System.Net;
using RaftMQ.Broker.Cluster;
using RaftMQ.Broker.Streams;
using RaftMQ.Contracts;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Embedded.Idle;

/// <summary>
/// Waits until a broker has no work in progress (src/RaftMQ.Embedded/DESIGN.md#idle). Each attempt reads the queues, then follows
/// the path of a request from the sockets to the log, and then reads the queues again. A consumer sends what it publishes before
/// its ack. So if no message was unacked at the first read, and none was delivered until the second, no work is on its way.
/// </summary>
internal sealed class IdleWait(EmbeddedBroker broker)
{
    /// <summary>The bound of <see cref="Expected"/>. Clients can poll any number of names, even of missing queues.</summary>
    public const int MaxExpectedQueues = 10_000;

    /// <summary>The bound of <see cref="EmbeddedBrokerOptions.IdleTimeout"/>.</summary>
    public static readonly TimeSpan LongestTimeout = TimeSpan.FromDays(1);

    private const string Advice = "if this is intended, advance the time with waitForConsumers set to false";

    /// <summary>How long an HTTP consumer may take from one message to its next long poll. After that, it has left.</summary>
    private static readonly TimeSpan BetweenPolls = TimeSpan.FromSeconds(2);

    /// <summary>How long a consumer may take to come back after a fault. Many libraries reconnect after five seconds.</summary>
    private static readonly TimeSpan ReconnectTime = TimeSpan.FromSeconds(8);

    /// <summary>How long the cluster may take to give up a lost node. It usually needs a few seconds.</summary>
    private static readonly TimeSpan LostNodeTime = TimeSpan.FromMinutes(1);

    /// <summary>The time after a delivery for a consumer that acks first, or not at all, and then publishes.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(50);

    /// <summary>Steady traffic is never quiet, so the wait for <see cref="QuietTime"/> ends after this time.</summary>
    private static readonly TimeSpan LongestWaitForQuiet = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// The queues whose consumers the state does not know: they are between two long polls, or have lost their node. Each has the
    /// timestamp of the last sign of such a consumer, and the time for which it may be absent.
    /// </summary>
    private readonly ConcurrentDictionary<QueueName, (long SeenAt, TimeSpan Patience)> _expected = [];

    /// <summary><see cref="Checkpoint.Delivered"/> of the last attempt.</summary>
    private long _delivered;

    /// <summary>The queues whose consumers are expected back.</summary>
    public ICollection<QueueName> Expected => _expected.Keys;

    private static TimeProvider Clock => TimeProvider.System;

    private TimeSpan ClientTimeout => broker.Options.IdleTimeout;

    /// <summary>Thread-safe.</summary>
    public void OnLongPoll(QueueName? queue)
    {
        if (queue is { } name)
        {
            Expect(name with { Utf8 = name.Utf8.ToArray() }, BetweenPolls);
        }

        WatchedInputs.ExcuseRequest();
    }

    /// <summary>Thread-safe.</summary>
    public void OnConsumerLost(QueueName queue) => Expect(queue, ReconnectTime);

    public void Reset()
    {
        _expected.Clear();
        _delivered = 0;
    }

    /// <summary>
    /// Gives AMQP clients a moment to send what the test has just published. RabbitMQ.Client and amqplib return from a publish
    /// without confirms before its bytes have reached a socket.
    /// </summary>
    public Task LetClientsSendAsync(CancellationToken cancellation) =>
        broker.Reachable.Any(node => node.Host?.Broker.Clients.Count > 0)
            ? Task.Delay(QuietTime, Clock, cancellation)
            : Task.CompletedTask;

    /// <summary>One call at a time.</summary>
    /// <param name="forConsumers">False to wait only for the requests of clients.</param>
    /// <exception cref="TimeoutException">The broker stays busy. The message names the client.</exception>
    public async Task<Checkpoint> WaitAsync(bool forConsumers, CancellationToken cancellation)
    {
        long called = Clock.GetTimestamp();
        long began = called;
        long? activeAt = null;
        long? deliveredAt = null;
        TimeSpan waitedForQuiet = TimeSpan.Zero;
        while (true)
        {
            long attemptBegan = Clock.GetTimestamp();
            Checkpoint before = await ReadCheckpointAsync(cancellation).ConfigureAwait(false);
            string? obstacle = FindBusyClient(ignoresBlocked: !forConsumers);
            Checkpoint now = await ReadCheckpointAsync(cancellation).ConfigureAwait(false);
            deliveredAt = activeAt is not null && now.Delivered != _delivered ? Clock.GetTimestamp() : deliveredAt;
            activeAt = now.Held > 0 || now.Delivered != _delivered ? Clock.GetTimestamp() : activeAt;
            _delivered = now.Delivered;
            obstacle = FindLostConsumer(now) ?? (forConsumers ? FindBusyConsumer(before, now, began) : null) ?? obstacle
                ?? (now.HasDueWork ? "the broker still moves messages" : null);
            bool isQuiet = activeAt is null || Clock.GetElapsedTime(activeAt.Value) >= QuietTime;
            if (obstacle is null && (isQuiet || !forConsumers || waitedForQuiet >= LongestWaitForQuiet))
            {
                return now;
            }

            // No client is to blame for the consumers of a lost node. The cluster ends them when it gives the node up.
            began = now.HasConsumersAtLostNode && Clock.GetElapsedTime(called) < LostNodeTime ? Clock.GetTimestamp() : began;

            // The wait for a consumer that may have left ends by itself, so it must not fail the test.
            bool awaitsReturn = forConsumers && now is { Held: 0, AwaitedQueues: [_, ..] };
            if (obstacle is not null && Clock.GetElapsedTime(began) >= ClientTimeout + (awaitsReturn ? ReconnectTime : default))
            {
                bool makesProgress = deliveredAt is { } last && Clock.GetElapsedTime(last) < ClientTimeout / 3;
                throw await TimeoutAsync(obstacle, forConsumers, makesProgress, cancellation).ConfigureAwait(false);
            }

            await Task.Delay(Pause, Clock, cancellation).ConfigureAwait(false);
            waitedForQuiet += obstacle is null ? Clock.GetElapsedTime(attemptBegan) : TimeSpan.Zero;
        }
    }

    /// <summary>Such a consumer would get the next due message, and that delivery would count as a failure.</summary>
    private static string? FindLostConsumer(Checkpoint now) =>
        now.HasConsumersAtLostNode ? "a lost node still has consumers" : null;

    private static string NameOf(IListedClient client) =>
        client.Label is { Name: not "" } label ? $"the client {label.Name} ({client.Remote})" : $"the client {client.Remote}";

    private static (QueueName Queue, MessageId Id)? FirstHeld(QueueEngine state) =>
        state.Counts().Where(each => each.Counts.Held > 0)
            .SelectMany(each => state.Messages(each.Name, MessageState.Held), (each, held) => (each.Name, held.Message))
            .Select(first => ((QueueName, MessageId)?)(first.Name, new MessageId(first.Message.Entry, first.Message.Offset)))
            .FirstOrDefault();

    /// <summary>Above the bound, forgets the older half. A consumer that is still there returns with its next poll.</summary>
    private void Expect(QueueName queue, TimeSpan patience)
    {
        _expected[queue] = (Clock.GetTimestamp(), patience);
        if (_expected.Count > MaxExpectedQueues)
        {
            foreach (KeyValuePair<QueueName, (long, TimeSpan)> old in
                _expected.ToArray().OrderByDescending(each => each.Value.SeenAt).Skip(MaxExpectedQueues / 2))
            {
                _expected.TryRemove(old);
            }
        }
    }

    /// <summary>
    /// Checks each stage that a request passes, in the order of the stages. So the check cannot miss a request that moves on
    /// meanwhile.
    /// </summary>
    /// <param name="ignoresBlocked">Whether to ignore blocked publishers. Only consumers or time can make space for them.</param>
    private string? FindBusyClient(bool ignoresBlocked)
    {
        HashSet<EndPoint?> ignored =
        [
            .. from node in broker.Reachable
               from client in node.Host?.Broker.Clients.All ?? []
               where ignoresBlocked && client.IsBlocked
               select client.Remote,
        ];
        if (broker.BalancedInputs.FindBusy(ignored) is { } balanced)
        {
            return $"the client {balanced} keeps sending";
        }

        foreach (EmbeddedNode node in broker.Reachable)
        {
            EndPoint? sending = node.Inputs.FindBusy(ignored);
            IReadOnlyList<IListedClient> clients = node.Host?.Broker.Clients.All ?? [];
            IListedClient? busy = clients.FirstOrDefault(
                client => (client.WaitsForNode && !ignored.Contains(client.Remote)) || client.Remote.Equals(sending));
            if (busy is not null || sending is not null)
            {
                return $"{(busy is null ? $"the client {sending}" : NameOf(busy))} keeps sending, or its request is blocked";
            }

            if (node.Host?.Node.ActiveRequests > 0)
            {
                return $"clients keep sending requests to node {node.Id}";
            }
        }

        return null;
    }

    /// <param name="began">The timestamp of the beginning of the wait.</param>
    private string? FindBusyConsumer(Checkpoint before, Checkpoint now, long began)
    {
        if ((now.BusyReader ?? before.BusyReader) is { } reader)
        {
            return $"{NameOf(reader)} has not acked all messages of a stream; {Advice}";
        }

        if (before.Held + now.Held > 0 || before.Delivered != now.Delivered)
        {
            return "consumers keep getting messages";
        }

        foreach (QueueName queue in now.AwaitedQueues)
        {
            (long seenAt, TimeSpan patience) = _expected.GetValueOrDefault(queue);

            // A long poll at a node that is cut off goes to another node only when the first one gives up.
            patience = broker.Nodes.Any(node => node.IsCutOff) ? ReconnectTime : patience;
            if (Clock.GetElapsedTime(Math.Max(began, seenAt)) < patience)
            {
                return $"the consumers of the queue {queue} still receive its messages";
            }

            _expected.TryRemove(queue, out _);
        }

        return null;
    }

    private async Task<Checkpoint> ReadCheckpointAsync(CancellationToken cancellation)
    {
        // Only its own connection knows how far the consumer of a stream has come.
        List<(IListedClient Client, ReaderProgress At)> readers = [];
        foreach (IListedClient client in broker.Reachable.SelectMany(node => node.Host?.Broker.Clients.All ?? []).ToArray())
        {
            ReaderProgress[] own = await client.UseChannelsAsync(each => each.StreamReaders.ToArray()).ConfigureAwait(false);
            readers.AddRange(own.Select(progress => (client, progress)));
        }

        return await broker.ReadAsync(state => CheckpointOf(state, [.. readers]), cancellation).ConfigureAwait(false);
    }

    /// <summary>Runs on the replica's thread.</summary>
    private Checkpoint CheckpointOf(QueueEngine state, (IListedClient Client, ReaderProgress At)[] readers)
    {
        foreach (QueueName queue in _expected.Keys.Where(queue => state.CountsOf(queue)?.Held > 0))
        {
            _expected[queue] = _expected.GetValueOrDefault(queue) with { SeenAt = Clock.GetTimestamp() };
        }

        MessageCounts all = state.Totals();
        long delivered = readers.Aggregate(all.Delivered, (sum, reader) => unchecked(sum + reader.At.Offset));
        return new Checkpoint(state.LastTimeMs, state.NextAdvanceMs, all.Held, delivered)
        {
            HasDueWork = state.NextAdvanceMs <= state.LastTimeMs || state.NextHostWithoutHeaders(0) is not null,
            AwaitedQueues = [.. _expected.Keys.Where(state.CanReceiveFrom)],
            BusyReader = Array.Find(
                readers, each => each.At.Unacked > 0 || each.At.Offset < state.FindStream(each.At.Stream)?.NextOffset).Client,
            HasConsumersAtLostNode = HasConsumersAtLostNode(state),
        };
    }

    private bool HasConsumersAtLostNode(QueueEngine state)
    {
        uint[] lostRuns =
            [.. state.LiveRuns.Where(run => !broker.Reachable.Any(node => node.Id == run.Node)).Select(run => run.Id)];
        return lostRuns.Length > 0 && state.Counts().SelectMany(queue => state.ConsumersOf(queue.Name))
            .Any(consumer => lostRuns.Contains(Holder.RunOf(consumer.Id)));
    }

    private async Task<TimeoutException> TimeoutAsync(
        string obstacle, bool forConsumers, bool makesProgress, CancellationToken cancellation)
    {
        (QueueName Queue, MessageId Id)? held =
            forConsumers ? await broker.ReadAsync(FirstHeld, cancellation).ConfigureAwait(false) : null;
        if (held is var (queue, id))
        {
            // The state does not know who has received a message over HTTP, but the journal does.
            TraceResponse trace = await (broker.FindLeader() ?? broker.Reachable.First()).InspectAsync(
                (_, monitor) => monitor.Journal.TraceAsync(queue.VirtualHost, $"{id}", limit: 1)).ConfigureAwait(false);
            EventResponse? delivery = trace.Messages.SelectMany(message => message.Events)
                .LastOrDefault(step => step.Kind == "delivered" && step.Queue == $"{queue}");
            string client = delivery is null ? "a client" : $"the client {delivery.Client ?? $"of the user {delivery.User}"}";
            obstacle = makesProgress
                ? $"{client} still works on the queue {queue}; use fewer messages, or raise the idle timeout"
                : $"{client} has not acked or rejected the message {id} of the queue {queue}; {Advice}";
        }

        return new TimeoutException($"the broker is not idle after {ClientTimeout.TotalSeconds} s: {obstacle}");
    }
}

/// <summary>The state of the queues at one moment.</summary>
/// <param name="TimeMs">The log time of the last entry.</param>
/// <param name="DueMs">The next deadline.</param>
/// <param name="Held">The unacked messages of all queues.</param>
/// <param name="Delivered">Changes with each delivery.</param>
internal sealed record Checkpoint(long TimeMs, long DueMs, long Held, long Delivered)
{
    /// <summary>Whether the broker has work of its own, such as dead letters to route.</summary>
    public required bool HasDueWork { get; init; }

    /// <summary>The queues that have a message for a consumer that is expected back.</summary>
    public required QueueName[] AwaitedQueues { get; init; }

    /// <summary>A client whose consumer of a stream has unacked messages, or has not reached the end; null for none.</summary>
    public required IListedClient? BusyReader { get; init; }

    /// <summary>Whether the state still has consumers of a node that is killed or cut off.</summary>
    public required bool HasConsumersAtLostNode { get; init; }
}
