namespace RaftMQ.Queues;

// What a node reads for its MQTT clients (src/RaftMQ.Mqtt/README.md#sessions).
public sealed partial class QueueEngine
{
    /// <summary>The steps of <see cref="Work"/> after which <see cref="AreUnroutable"/> gives up: about a millisecond.</summary>
    private const int UnroutableSearchSteps = 20_000;

    /// <summary>
    /// The limit of steps for a single message. A more expensive publish goes through the log, where the work is charged to its
    /// virtual host.
    /// </summary>
    private const int UnroutableStepsPerMessage = 400;

    /// <summary>The log time at which the next offline session expires; <see cref="long.MaxValue"/> for none.</summary>
    public long NextSessionEndMs => _state.Queues.NextSessionEndMs;

    /// <summary>The session with this queue; null if the queue is missing or has another role.</summary>
    public SessionInfo? FindSession(QueueName name) =>
        _state.Queues.Find(name) is { Role: QueueRole.Session } queue ? SessionInfo.Of(queue) : null;

    /// <summary>
    /// The dormant session that should end because a virtual host lacks a resource; null for none. For messages, bytes and
    /// memory, it is the largest one, and otherwise the one that is offline longest, if possible without
    /// messages. Visits all queues.
    /// </summary>
    /// <param name="isForDevice">Whether another session or its subscription needs the resource.</param>
    /// <param name="nowMs">The current log time.</param>
    public QueueName? FindSessionToEvict(uint virtualHost, Resource resource, bool isForDevice, long nowMs) =>
        Features.HasOpenEndedSessions && NextSessionEndMs < long.MaxValue && _state.VirtualHosts.Find(virtualHost) is { } host
            ? DormantSessions.FindVictim(_state, host, resource, isForDevice, nowMs)?.Name
            : null;

    public ScanState ScanStateOf(QueueName session) => RetainedCopies.StateOf(_state.Queues.Find(session));

    /// <summary>
    /// The retained messages that may match a filter, in the order of their topics. The caller must still match each topic, so
    /// that it can bound its work. Apply no entry while you enumerate.
    /// </summary>
    /// <param name="from">The first topic; empty for the beginning.</param>
    public IEnumerable<(Utf8Text Topic, StoredMessage Message)> RetainedCandidates(
        uint virtualHost, Utf8Text filter, Utf8Text from)
    {
        if (_state.Queues.Find(MqttQueues.RetainedOf(virtualHost)) is not { Role: QueueRole.Retained, Messages: var messages })
        {
            yield break;
        }

        foreach (KeyIndex.Entry entry in messages.Keys?.CandidatesOf(filter, from) ?? [])
        {
            messages.TryGet(entry.Position, out StoredMessage stored);
            yield return (entry.Key.Name, stored);
        }
    }

    /// <summary>
    /// Whether none of these publishes with QoS 0 would reach a queue. They then need no log entry, and a linearizable read is
    /// enough. Also false if the search is too expensive, because the engine's work limits apply only to log entries.
    /// </summary>
    /// <param name="publishes">An encoded <see cref="RequestList"/>.</param>
    public bool AreUnroutable(ReadOnlyMemory<byte> publishes)
    {
        long rest = UnroutableSearchSteps;
        foreach (Request request in RequestList.Read(publishes))
        {
            PayloadReader reader = request.Reader;
            long budget = Math.Min(rest, UnroutableStepsPerMessage);
            rest -= budget;
            if (!_rules.Publishing.IsUnroutable(OperationType.Read<Publish>(ref reader), ref budget))
            {
                return false;
            }

            rest += budget;
        }

        return true;
    }

    /// <summary>Shows publishes that were dropped after <see cref="AreUnroutable"/> to a tap.</summary>
    /// <param name="publishes">An encoded <see cref="RequestList"/>.</param>
    public static void ShowUnroutable(ReadOnlyMemory<byte> publishes, in Sender sender, IPublishTap tap)
    {
        foreach (Request request in RequestList.Read(publishes))
        {
            PayloadReader reader = request.Reader;
            Publish publish = OperationType.Read<Publish>(ref reader);
            tap.OnPublish(new TappedPublish(publish.VirtualHost, publish.Content, sender, PublishOutcome.Unroutable));
        }
    }

    /// <summary>Counts publishes that were dropped after <see cref="AreUnroutable"/>. The counters are not replicated.</summary>
    public void CountUnroutable(uint virtualHost, long count, long logTimeMs)
    {
        if (_state.Topology.Find(virtualHost, MqttTopics.Exchange) is { } exchange)
        {
            exchange.Host.Counters.Published += count;
            exchange.Counters.Published += count;
            _state.CountUnroutable(exchange.Host, ref exchange.Counters, isUnheard: true, count, logTimeMs);
        }
    }
}
