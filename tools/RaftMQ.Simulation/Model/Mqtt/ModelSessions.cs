using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Simulation.Model;

/// <summary>What the queue of an MQTT session has beyond an ordinary queue.</summary>
internal sealed class ModelClaim
{
    public long ExpiryMs { get; set; }

    /// <summary>The will of the last owner. It may have left its delay queue.</summary>
    public (ModelQueue Queue, ModelMessage Message)? Will { get; set; }

    public long WillDelayMs { get; set; }

    /// <summary>Whether the user had an account at the claim, and so needs permissions for its will.</summary>
    public bool HadAccount { get; set; }

    /// <summary>The highest position that has returned from an ended consumer.</summary>
    public ulong LastReturned { get; set; }

    public long ArrivedMs { get; set; }

    /// <summary>Whether the user had an account at the source of an import. A claim resets this flag.</summary>
    public bool NeedsAccount { get; set; }

    /// <summary>The oldest first.</summary>
    public List<ModelScan> Scans { get; } = [];

    public SortedSet<ushort> Unreleased { get; } = [];

    public SortedSet<ushort> Uncompleted { get; } = [];
}

/// <summary>The owners, wills and packet ids of MQTT sessions.</summary>
internal sealed class ModelSessions(ModelEngine engine, ModelConsuming consuming)
{
    public ModelQueue? ClaimedBy(uint session) =>
        engine.Queues.Find(queue => session != 0 && queue.Claim is not null && queue.Owner == engine.SessionOf(session));

    public RequestResult Do(ClaimQueue claim)
    {
        ModelQueue? former = engine.Find(claim.Queue);
        if (Check(claim, former) is { Refusal: not Refusal.None } refused)
        {
            return refused;
        }

        bool resumes = former?.Claim?.ExpiryMs > 0 && !claim.StartsClean;
        bool hadOwner = former is { Owner: not 0 };
        SendDueWillsOf(claim.Queue);
        if (former is not null)
        {
            TakeOver(former, resumes);
        }

        QueueDeclaration declaration = MqttQueues.DeclarationOf(claim.MaxMessages, engine.Features);
        var declare = new DeclareQueue(claim.Queue, declaration) { OwningUser = claim.User };
        ModelQueue queue = resumes ? former! : engine.QueueChanges.Add(engine.QueueChanges.New(declare, QueueRole.Session));
        queue.Layers = queue.Layers with { Declaration = declaration };
        SetExpiry(queue, claim.ExpiryMs);
        queue.Owner = engine.SessionOf(claim.Session);
        queue.Claim!.Will = claim.Will is { } will ? Store(will, claim.Queue) : null;
        queue.Claim.ArrivedMs = Math.Min(claim.ArrivedMs, engine.NowMs);
        queue.Claim.NeedsAccount = false;
        queue.Claim.HadAccount = engine.Features.ChoosesRecipients && engine.Recipients.HasUser(claim.User);
        queue.Claim.WillDelayMs = claim.WillDelayMs;
        consuming.Add(queue, new Subscribe(claim.Queue, claim.Consumer, claim.Session, claim.Prefetch) { User = claim.User });
        engine.Work = hadOwner ? engine.Limits.WorkPerAdvance : engine.Work;
        return new RequestResult { Claimed = new(queue.Id, resumes, queue.NextSequence) };
    }

    public RequestResult Do(SettlePackets settle)
    {
        if (ClaimedBy(settle.Session) is not { Claim: { } claim } queue)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        claim.Unreleased.ExceptWith(settle.Released);
        claim.Uncompleted.ExceptWith(settle.Completed);
        foreach (Receipt receipt in settle.Received)
        {
            engine.Work += engine.Limits.WorkPerMessage;
            if (queue.Settle(receipt, new Settle(queue.Id, SettleOutcome.Accept, default)) == SettleResult.Done)
            {
                engine.Record("opens an outgoing id");
                claim.Uncompleted.Add((ushort)(1 + ((Position.SequenceOf(receipt.Position) - 1) % 32_767)));
            }
        }

        if (settle.WithdrawsWill)
        {
            RemoveWill(queue);
        }

        SetExpiry(queue, settle.ExpiryMs ?? claim.ExpiryMs);
        engine.MarkChanged(queue);
        return default;
    }

    /// <summary>Opens the packet id of a publish. Returns false if the id is open already.</summary>
    public bool TryOpen(Publish publish)
    {
        ModelQueue queue = ClaimedBy(publish.Session)!;
        bool isNew = queue.Claim!.Unreleased.Add(publish.PacketId);
        if (isNew)
        {
            engine.MarkChanged(queue);
        }

        return isNew;
    }

    public void Release(ModelQueue queue)
    {
        queue.Owner = 0;
        engine.MarkChanged(queue);
        MakeWillDue(queue, engine.NowMs + queue.Claim!.WillDelayMs);
        if (queue.Claim.ExpiryMs == 0)
        {
            engine.QueueChanges.Delete(queue);
        }

        SendWillIfDue(queue);
    }

    /// <summary>Gives the will of a queue a deadline, unless it has an earlier one.</summary>
    public void MakeWillDue(ModelQueue queue, long dueMs)
    {
        if (WillOf(queue) is var (delayQueue, will) && will.UntilMs > dueMs)
        {
            engine.Record("gives a will its deadline");
            will.ExpiresMs += will.ExpiresMs == 0 ? 0 : dueMs - will.PublishedMs;
            will.PublishedMs = dueMs;
            will.UntilMs = dueMs;
            engine.MarkChanged(delayQueue);
        }
    }

    /// <returns>Whether the queue had a will that its user may not publish.</returns>
    public bool RemoveForbiddenWill(ModelQueue queue)
    {
        if (!engine.Features.ChecksWills || WillOf(queue) is not var (_, will) || !queue.Claim!.HadAccount
            || engine.Recipients.MayWrite(queue, will.Origin!.RoutingKey))
        {
            return false;
        }

        engine.Record("forbids a will");
        RemoveWill(queue);
        return true;
    }

    private static (ModelQueue Queue, ModelMessage Message)? WillOf(ModelQueue queue) =>
        queue.Claim?.Will is var (delayQueue, will) && will.Holder == Holder.Delayed
            && delayQueue.Find(will.Position) is not null ? queue.Claim.Will : null;

    private RequestResult Check(ClaimQueue claim, ModelQueue? former)
    {
        uint host = claim.Queue.VirtualHost;
        Refusal refusal = former switch
        {
            _ when !claim.Queue.IsValid => Refusal.InvalidName,
            _ when !engine.Exchanges.HasVirtualHost(host) => Refusal.NoSuchVirtualHost,
            _ when consuming.FindConsumer(claim.Consumer).Consumer is not null => Refusal.ConsumerExists,
            _ when engine.Queues.Exists(queue => queue.Owner == engine.SessionOf(claim.Session)) => Refusal.Locked,
            _ when $"{claim.Queue}" == MqttQueues.Retained => Refusal.Locked,
            null or { Role: QueueRole.Ordinary, Owner: 0, Messages: [], Consumers: [] } => Refusal.None,
            _ when former.Role != QueueRole.Session || former.OwningUser != claim.User => Refusal.Locked,
            { Owner: 0 } => Refusal.None,
            _ => claim.ArrivedMs > 0 && former.Claim!.ArrivedMs - claim.ArrivedMs > 100 ? Refusal.Superseded : Refusal.None,
        };
        int largeWillBytes = claim.Will?.Content.EncodedBytes is > 1_024 and var bytes ? bytes : 0;
        int maxBytes = engine.Limits.MaxMessageBytes;
        RequestResult[] checks =
        [
            new() { Refusal = refusal },
            engine.Shared.Check(host, Resource.Queues, former is null ? 1 : 0),
            former is { Owner: not 0 } ? default : engine.Shared.CheckConsumer(host, claim.User),
            largeWillBytes > 0 && claim.Will!.Value.Content.Body.Length > maxBytes
                ? new() { Refusal = Refusal.MessageTooLarge, Limit = maxBytes } : default,
            engine.Shared.Check(host, Resource.Messages, Math.Sign(largeWillBytes)),
            engine.Shared.Check(host, Resource.Bytes, largeWillBytes),
        ];
        return Array.Find(checks, check => check.Refusal != Refusal.None);
    }

    private void TakeOver(ModelQueue former, bool resumes)
    {
        engine.Record(resumes ? "resumes a session" : $"replaces {former.Role}");
        if (former.Owner != 0)
        {
            EndConsumersOf(former.Owner);
            Release(former);
        }

        if (!resumes)
        {
            engine.QueueChanges.Delete(former);
        }

        SendWillIfDue(former);
        RemoveWillUnlessDue(former);
    }

    public void RemoveWillUnlessDue(ModelQueue queue)
    {
        if (WillOf(queue)?.Message.UntilMs > engine.NowMs)
        {
            RemoveWill(queue);
        }
    }

    private void EndConsumersOf(ulong owner)
    {
        foreach ((ModelQueue queue, ModelConsumer consumer) in engine.Queues
            .SelectMany(queue => queue.Consumers, (queue, consumer) => (queue, consumer))
            .Where(each => each.consumer.Session == owner).OrderBy(each => each.consumer.Id).ToArray())
        {
            if (consumer.IsActive)
            {
                engine.Record("ends a former owner");
                engine.Results.EndedConsumers.Add(new ConsumerEnd(consumer.Id, queue.Id, IsTakenOver: true));
            }

            queue.Unsubscribe(consumer, ends: true, withNode: false);
            queue.RemoveConsumersWithoutMessages();
            engine.MarkChanged(queue);
        }
    }

    public void OpenThoseOfOneDay()
    {
        foreach (ModelQueue queue in engine.Queues.Where(each => OwnExpiryOf(each) == MqttQueues.DormantAfterMs))
        {
            queue.Claim!.ExpiryMs = queue.Claim.ExpiryMs == 0 ? 0 : MqttQueues.OpenEndedMs;
            queue.Layers = queue.Layers.With(new SettingChanges().Set(QueueSetting.ExpiresUnusedMs, MqttQueues.OpenEndedMs));
        }
    }

    public bool IsDormant(ModelQueue queue) => queue is { Owner: 0, Claim.ExpiryMs: > 0 }
        && OwnExpiryOf(queue) == MqttQueues.OpenEndedMs && queue.UsedMs + MqttQueues.DormantAfterMs <= engine.NowMs;

    private static long? OwnExpiryOf(ModelQueue queue) =>
        queue.Claim is not null && queue.Layers.Overrides.TryGet(QueueSetting.ExpiresUnusedMs, out long? ms) ? ms : null;

    private void SetExpiry(ModelQueue queue, long expiryMs)
    {
        long before = queue.Settings.ExpiresUnusedMs;
        queue.Claim!.ExpiryMs = expiryMs;
        queue.Layers = queue.Layers.With(new SettingChanges().Set(QueueSetting.ExpiresUnusedMs, expiryMs));
        queue.UsedMs = queue.Settings.ExpiresUnusedMs == before ? queue.UsedMs : engine.NowMs;
    }

    private (ModelQueue, ModelMessage) Store(Publish will, QueueName session)
    {
        var name = QueueName.OfExchange(will.VirtualHost, ModelFilters.Exchange);
        ModelQueue queue = engine.Find(name) ?? engine.QueueChanges.Add(new DeclareQueue(name, QueueSettings.Default), owner: 0);
        ModelMessage message = engine.Publishing.MessageOf(will);
        Retention retention = will.Retains ? Retention.Due : Retention.None;
        ModelOrigin origin = !engine.Features.OrdersConnects ? message.Origin!
            : message.Origin! with { Key = KeyOf(session), IsTransient = !ModelPublishing.IsPersistent(will) };
        queue.Add(message with
        {
            Holder = Holder.Delayed,
            UntilMs = long.MaxValue,
            Origin = origin with { WasDelayed = true, PendingId = new(will.Id), Retention = retention },
        });
        return (queue, queue.Messages[^1]);
    }

    private static MessageKey KeyOf(QueueName session) => new(new(session.Utf8), ulong.MaxValue);

    /// <summary>The engine looks at the eight newest wills of a client.</summary>
    private void SendDueWillsOf(QueueName session)
    {
        ModelQueue? queue = engine.Find(QueueName.OfExchange(session.VirtualHost, ModelFilters.Exchange));
        foreach (ModelMessage will
            in queue?.Messages.Where(each => each.Origin!.Key == KeyOf(session)).TakeLast(8).ToList() ?? [])
        {
            if (will.Holder == Holder.Delayed && will.UntilMs <= engine.NowMs)
            {
                engine.Record("sends an earlier will");
                engine.Delays.Send(queue!, will);
                engine.MarkChanged(queue!);
            }
        }
    }

    private void SendWillIfDue(ModelQueue queue)
    {
        if (WillOf(queue) is var (delayQueue, will) && will.UntilMs <= engine.NowMs)
        {
            engine.Delays.Send(delayQueue, will);
            engine.MarkChanged(delayQueue);
        }
    }

    private void RemoveWill(ModelQueue queue)
    {
        if (WillOf(queue) is var (delayQueue, will))
        {
            engine.Record("removes a will");
            delayQueue.Purge([will], Departure.Deleted);
            engine.MarkChanged(delayQueue);
        }
    }
}
