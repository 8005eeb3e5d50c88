using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// One queue. Each rule of the README of the engine is a query over its messages and consumers.
/// This part hands messages out.
/// </summary>
internal sealed partial class ModelQueue(ModelEngine engine, uint number, DeclareQueue declaration, ulong owner)
{
    private bool _isAbandoned;

    public uint Number { get; } = number;

    public QueueName Name { get; } = declaration.Queue;

    public ulong Owner { get; } = owner;

    /// <summary>Its type and arguments, with later changes.</summary>
    public QueueDeclaration Declaration { get; set; } = declaration.Declaration;

    /// <summary>The settings that hold, also those of a policy.</summary>
    public QueueSettings Settings => engine.Policies.SettingsOf(this);

    /// <summary>In the order of their positions.</summary>
    public List<ModelMessage> Messages { get; } = [];

    /// <summary>The oldest first.</summary>
    public List<ModelConsumer> Consumers { get; } = [];

    public ulong NextSequence { get; set; } = 1;

    public long UsedMs { get; set; }

    /// <summary>Whether it has ever had a subscribed consumer.</summary>
    public bool HadSubscriber { get; set; }

    public QueueCounters Counters { get; set; }

    private int LastServed { get; set; }

    /// <summary>
    /// The consumers of the highest priority first, and the oldest of these first.
    /// </summary>
    public IEnumerable<ModelConsumer> InOrder => Consumers
        .OrderByDescending(consumer => consumer.Priority).ThenBy(consumer => consumer.Since);

    private IEnumerable<ModelMessage> Ready => Messages.Where(message => message.Holder == 0);

    private IEnumerable<ModelMessage> Isolated => Messages.Where(message => message.Holder == Holder.Isolated);

    /// <summary>The messages that count towards the limits of the queue.</summary>
    public IEnumerable<ModelMessage> Waiting =>
        Messages.Where(message => message.Holder is 0 or Holder.Delayed or Holder.Isolated);

    /// <summary>Whether it has to give up ready messages.</summary>
    private bool IsOverfull => Settings.Overflow != QueueOverflow.Reject && Ready.Any()
        && (Waiting.Count() > Settings.MaxMessages || Waiting.Sum(message => message.Length) > Settings.MaxBytes);

    /// <summary>Whether it is within its limits if this message waits in it, too.</summary>
    public bool HasSpaceFor(ModelMessage message)
    {
        ModelMessage[] all = [.. Waiting.Where(other => !ReferenceEquals(other, message)), message];
        return all.Length <= (Settings.MaxMessages ?? long.MaxValue)
            && all.Sum(each => each.Length) <= (Settings.MaxBytes ?? long.MaxValue);
    }

    public IEnumerable<ModelMessage> HeldBy(ulong holder) => Messages.Where(message => message.Holder == holder);

    public ModelMessage? Find(ulong position) => Messages.Find(message => message.Position == position);

    /// <summary>Gives a message the next position of its priority.</summary>
    public void Add(int priority, ModelMessage message)
    {
        ulong position = Position.Of(Math.Min(priority, Settings.MaxPriority), NextSequence++);
        Messages.Insert(Messages.Count(other => other.Position < position), message with { Position = position });
        Counters = Counters with { Published = Counters.Published + 1 };
        engine.Work += engine.Limits.WorkPerMessage;
        engine.MarkChanged(this);
    }

    public bool HasWork => NextEnded is not null
        || (Isolated.Any() && Next(idle: true) is not null) || (Ready.Any() && Next(idle: false) is not null)
        || IsOverfull;

    /// <summary>Does one unit of work.</summary>
    public void Serve()
    {
        if (NextEnded is { } ended)
        {
            ModelMessage message = HeldBy(ended.Id).First();
            Return(message, closesReceipt: true, fails: ended.End == ModelEnd.Lost, delayMs: 0);
        }
        else if (Isolated.Any() && Next(idle: true) is { } idle)
        {
            HandOut(Isolated.First(), idle, isAlone: true);
        }
        else if (Ready.Any() && Next(idle: false) is { } free)
        {
            HandOut(Ready.First(), free, isAlone: false);
        }
        else
        {
            GiveUpOldest();
        }

        RemoveConsumersWithoutMessages();
        DeleteIfAbandoned();
    }

    /// <summary>Hands out messages to a take. Returns how many.</summary>
    public int HandOut(Take take, ulong holder)
    {
        long untilMs = take.LeaseMs > 0 ? engine.NowMs + take.LeaseMs
            : take.RemoveAtDeadline ? engine.NowMs + engine.Limits.IdempotencyKeyWindowMs : long.MaxValue;
        var taken = new List<ModelMessage>();
        for (int work = engine.Limits.WorkPerRequest + take.MaxMessages; work > 0 && taken.Count < take.MaxMessages; work--)
        {
            bool isAlone = taken.Count == 0 && Isolated.Any();
            ModelMessage? next = isAlone ? Isolated.First() : Ready.FirstOrDefault();
            long bytes = taken.Sum(message => message.Length) + (next?.Length ?? 0);
            if (next is null || (taken.Count > 0 && take.MaxBytes > 0 && bytes > take.MaxBytes))
            {
                break;
            }

            if (HandOut(next, holder, untilMs, isAlone, take.RemoveAtDeadline))
            {
                taken.Add(next);
            }

            if (next.IsAlone)
            {
                break;
            }
        }

        return taken.Count;
    }

    /// <summary>Gives up the oldest ready message of the lowest priority.</summary>
    private void GiveUpOldest()
    {
        ModelMessage oldest = Ready.MinBy(message => Position.PriorityOf(message.Position))!;
        if (Settings.Overflow == QueueOverflow.DeadLetterOldest)
        {
            engine.DeadLetters.Die(this, oldest, DeathReason.QueueFull);
            return;
        }

        engine.Record("drops");
        Messages.Remove(oldest);
        Counters = Counters with { Dropped = Counters.Dropped + 1 };
    }

    private void HandOut(ModelMessage message, ModelConsumer consumer, bool isAlone)
    {
        if (HandOut(message, consumer.Id, long.MaxValue, isAlone, isRemovedAtDeadline: false))
        {
            LastServed = consumer.Since;
        }
    }

    private bool HandOut(ModelMessage message, ulong holder, long untilMs, bool isAlone, bool isRemovedAtDeadline)
    {
        if (IsExpired(message))
        {
            engine.DeadLetters.Die(this, message, DeathReason.Expired);
            return false;
        }

        message.HandOuts++;
        (message.Holder, message.UntilMs) = (holder, untilMs);
        (message.IsAlone, message.IsRemovedAtDeadline, message.IsReceiptClosed) = (isAlone, isRemovedAtDeadline, false);
        engine.Results.Deliveries.Add(new ModelDelivery(Number, message with { UntilMs = 0 }));
        return true;
    }

    /// <summary>The ended consumer that returns a message next.</summary>
    private ModelConsumer? NextEnded => InOrder.FirstOrDefault(consumer => consumer.End != ModelEnd.None);

    /// <summary>The next free or idle consumer: of the highest priority, and in turn.</summary>
    private ModelConsumer? Next(bool idle) => Consumers
        .Where(consumer => IsFree(consumer) && !(idle && HeldBy(consumer.Id).Any()))
        .OrderByDescending(consumer => consumer.Priority)
        .ThenBy(consumer => consumer.Since <= LastServed)
        .ThenBy(consumer => consumer.Since)
        .FirstOrDefault();

    private bool IsFree(ModelConsumer consumer) => consumer.IsActive
        && HeldBy(consumer.Id).Count() < consumer.Credit
        && !HeldBy(consumer.Id).Any(message => message.IsAlone)
        && (!Settings.SingleActiveConsumer || IsTheActiveOne(consumer));

    private bool IsTheActiveOne(ModelConsumer consumer)
    {
        IEnumerable<ModelConsumer> active = InOrder.Where(other => other.IsActive);
        return consumer == active.First()
            && !active.Any(other => other != consumer && HeldBy(other.Id).Any());
    }

    /// <summary>A cancelled or ended consumer exists as long as it holds something.</summary>
    public void RemoveConsumersWithoutMessages()
    {
        if (Consumers.RemoveAll(consumer => !consumer.IsActive && !HeldBy(consumer.Id).Any()) > 0)
        {
            UsedMs = engine.NowMs;
            _isAbandoned = Settings.AutoDelete && HadSubscriber && Consumers.Count == 0;
        }
    }

    /// <summary>Deletes a queue with AutoDelete that has lost its last consumer.</summary>
    public void DeleteIfAbandoned()
    {
        if (_isAbandoned)
        {
            engine.QueueChanges.Delete(this);
        }
    }
}
