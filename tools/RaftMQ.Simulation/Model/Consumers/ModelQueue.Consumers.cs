using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// The part of the queue that chooses the next consumer, and deletes an auto-delete queue when its last consumer ends.
/// </summary>
internal sealed partial class ModelQueue
{
    private ModelConsumer? _singleActive;
    private int _lastTurn;
    private int _lastServedTurn;

    /// <summary>
    /// The end of the grace period that starts when an auto-delete queue is declared again; 0 if there is no grace period. During
    /// this period, the queue is kept even if its last consumer disappears with a lost node or a broken connection.
    /// </summary>
    public long KeptUntilMs { get; set; }

    /// <summary>Whether the queue is deleted when it is served next.</summary>
    public bool IsAbandoned { get; set; }

    public bool HasReady => Ready.Any();

    /// <summary>In an MQTT session, only a claim takes a turn.</summary>
    public ulong Claims => (ulong)_lastTurn;

    private int Subscribers => Consumers.Count(consumer => consumer.IsActive);

    public void Subscribe(ModelConsumer consumer)
    {
        Consumers.Add(consumer);
        (consumer.Turn, HadSubscriber, KeptUntilMs) = (++_lastTurn, true, 0);
        if (_singleActive is null || (Settings.Type != QueueType.Classic && consumer.Priority > _singleActive.Priority))
        {
            _singleActive = consumer;
        }
    }

    /// <summary>Cancels or ends a consumer.</summary>
    public void Unsubscribe(ModelConsumer consumer, bool ends, bool withNode, bool hasBroken = false)
    {
        bool wasSubscribed = consumer.IsActive;
        consumer.IsCancelled = true;
        consumer.IsWaiting = false;
        consumer.HasEnded |= ends;
        if (wasSubscribed)
        {
            _singleActive = _singleActive == consumer ? InOrder.FirstOrDefault(other => other.IsActive) : _singleActive;
            UsedMs = engine.NowMs;
            bool isLast = Subscribers == 0 && Settings.AutoDelete;
            long declaredMs = KeptUntilMs - EngineLimits.SubscribeGraceMs;
            if (isLast && hasBroken && engine.Features.KeepsRedeclaredQueues && KeptUntilMs > 0
                && engine.NowMs < declaredMs + EngineLimits.ReconnectGraceMs)
            {
                engine.Record("outlives a broken connection");
                KeptUntilMs = declaredMs + EngineLimits.ReconnectGraceMs;
            }
            else
            {
                IsAbandoned |= isLast && !(withNode && KeptUntilMs > engine.NowMs);
            }
        }
    }

    /// <summary>Whether the prefetch and the held messages of a consumer allow another delivery.</summary>
    public bool HasSpace(ModelConsumer consumer) => consumer.IsActive
        && (consumer.IsMetered ? 0 : HeldBy(consumer.Id).Count()) < consumer.Prefetch
        && !HeldBy(consumer.Id).Any(message => message.IsAlone);

    /// <summary>
    /// Called when a full consumer has space again. Moves the consumer to the end of the round robin. In a quorum queue the
    /// consumer always moves. In other queues the consumer moves only if a delivery skipped it while it was full.
    /// </summary>
    public void Rejoin(ModelConsumer? consumer, bool hadSpace, bool hadReady)
    {
        if (consumer is not null && !hadSpace && HasSpace(consumer) && !consumer.IsWaiting && Subscribers > 1
            && (Settings.Type == QueueType.Quorum || _lastServedTurn > consumer.Turn || hadReady))
        {
            consumer.Turn = ++_lastTurn;
        }
    }

    /// <summary>Removes the cancelled and ended consumers that no longer hold messages.</summary>
    public void RemoveConsumersWithoutMessages()
    {
        if (Consumers.RemoveAll(consumer => !consumer.IsActive && !HeldBy(consumer.Id).Any()) > 0)
        {
            UsedMs = Settings.Type == QueueType.Classic ? UsedMs : engine.NowMs;
        }
    }

    /// <summary>Deletes a queue that has lost its last consumer with AutoDelete, or its last member.</summary>
    public void DeleteIfAbandoned()
    {
        if (IsAbandoned)
        {
            engine.QueueChanges.Delete(this);
        }
    }

    private void OnServed(ModelConsumer consumer)
    {
        consumer.Prefetch -= consumer.IsMetered ? 1 : 0;
        if (Subscribers > 1)
        {
            (_lastServedTurn, consumer.Turn) = (Math.Max(_lastServedTurn, consumer.Turn), ++_lastTurn);
        }

        if (consumer.Pool is { } pool)
        {
            pool.LastServed = consumer.Id;
            consumer.IsWaiting = pool.IsFull || pool.Waiting.Any(other => other != consumer);
        }
    }

    private ModelConsumer? FirstCalled => InOrder.FirstOrDefault(consumer => consumer.IsCalled);

    /// <summary>A called consumer that gets no message stops waiting, so that its pool calls the next consumer.</summary>
    private void PassTurn(ModelConsumer consumer)
    {
        engine.Record("passes a turn in a pool");
        consumer.IsWaiting = false;
        if (Subscribers > 1 && _lastServedTurn > consumer.Turn)
        {
            consumer.Turn = ++_lastTurn;
        }
    }

    /// <summary>
    /// The consumer for the next delivery: the first in the round robin among the free consumers with the highest priority. If
    /// <paramref name="idle"/> is true, the consumer must also hold no messages.
    /// </summary>
    private ModelConsumer? Next(bool idle) => Consumers
        .Where(consumer => IsFree(consumer) && !(idle && HeldBy(consumer.Id).Any()))
        .OrderByDescending(consumer => consumer.Priority).ThenBy(consumer => consumer.Turn)
        .FirstOrDefault();

    private bool IsFree(ModelConsumer consumer) => !IsPaused && HasSpace(consumer) && (!consumer.IsWaiting || consumer.IsCalled)
        && (!Settings.SingleActiveConsumer
        || (consumer == _singleActive && !Consumers.Any(other => other.IsActive && other != consumer && HeldBy(other.Id).Any())));
}
