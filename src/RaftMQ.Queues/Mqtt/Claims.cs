namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// The life of an MQTT session: its owners, its wills and its open packet ids (src/RaftMQ.Mqtt/README.md#sessions). Each request
/// of a session names its connection, and is refused unless that connection still owns the queue. So a late request of a former
/// owner changes nothing, whichever node it comes from.
/// </summary>
internal sealed class Claims(
    EngineState state, RequestScope scope, Subscribing subscribing, Settling settling, QueueRemoval removal, Wills wills)
{
    /// <summary>Nearly all claims have the same limit, so their queues share one declaration.</summary>
    private (long MaxMessages, ClusterFeatures Features, QueueDeclaration Declaration) _last;

    public RequestResult Execute(in ClaimQueue claim)
    {
        scope.Work += 4 * Work.Definition;
        Queue? former = state.Queues.Find(claim.Queue);
        bool resumes = former is { Claim.OutlivesOwner: true } && !claim.StartsClean;
        if (Check(claim, former, resumes, out SettingLayers layers) is { IsRefused: true } refused)
        {
            return refused;
        }

        wills.SendDueOf(claim.Queue);
        if (former is not null)
        {
            TakeOver(former, resumes);
        }

        Queue queue = resumes ? former! : Create(claim, layers);
        if (layers != queue.Layers)
        {
            QueueTable.Change(queue, layers, state);
        }

        state.Queues.SetOwner(queue, Holder.Of(scope.Run, claim.Session));
        queue.Claim = queue.Claim! with
        {
            OutlivesOwner = claim.ExpiryMs > 0,
            Will = claim.Will is { } will ? wills.Store(will, queue.Name) : default,
            WillDelayMs = claim.WillDelayMs,
            ArrivedMs = Math.Min(claim.ArrivedMs, state.NowMs),
            IsOfStoredUser = state.Features.ChoosesRecipients && state.Accounts.HasUser(claim.User),
        };
        subscribing.Add(queue, new Subscribe(queue.Name, claim.Consumer, claim.Session, claim.Prefetch) { User = claim.User });
        return new RequestResult { Claimed = new(queue.Id, resumes, queue.NextSequence) };
    }

    public RequestResult Execute(in SettlePackets settle)
    {
        if (state.Queues.ClaimedBy(scope.Run, settle.Session) is not { } queue)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        foreach (int id in settle.Released.Select(OpenPacketIds.Incoming).Concat(settle.Completed.Select(OpenPacketIds.Outgoing)))
        {
            scope.Work += Work.Message;
            queue.PacketIds = queue.PacketIds.With(queue.Id, id, isOpen: false);
        }

        foreach (Receipt receipt in settle.Received)
        {
            // An open packet id needs less memory than the accepted message frees. So no limit is checked here.
            scope.Work += Work.Message;
            if (settling.TryAccept(queue, receipt))
            {
                int id = OpenPacketIds.Outgoing(SettlePackets.PacketIdOf(receipt.Position));
                queue.PacketIds = queue.PacketIds.With(queue.Id, id, isOpen: true);
            }
        }

        if (settle.WithdrawsWill)
        {
            wills.Withdraw(queue.Claim!.Will);
        }

        if (settle.ExpiryMs is { } expiryMs)
        {
            scope.Work += Work.Definition;
            QueueTable.Change(queue, WithExpiry(queue.Layers, expiryMs), state);
            queue.Claim = queue.Claim! with { OutlivesOwner = expiryMs > 0 };
        }

        scope.Change(queue);
        return default;
    }

    /// <summary>Takes a queue from its owner, whose consumers have ended. The delay of the will begins.</summary>
    public void Release(Queue queue)
    {
        Claim claim = queue.Claim!;
        state.Queues.SetOwner(queue, 0);
        scope.Change(queue);
        if (claim.OutlivesOwner)
        {
            wills.MakeDueWithin(claim.Will, claim.WillDelayMs);
        }
        else
        {
            removal.Remove(queue, EventCause.OwnerLeft);
        }

        wills.SendIfDue(claim.Will);
    }

    /// <summary>The layers of a session that comes from another cluster. Changes nothing.</summary>
    public SettingLayers LayersOfImported(in ClaimQueue claim)
    {
        long steps = 0;
        var declared = new SettingLayers(MqttQueues.DeclarationOfStored(claim.MaxMessages, state.Features));
        SettingLayers layers = state.Policies.Apply(claim.Queue, declared, ref steps);
        scope.Work += steps;
        return WithExpiry(layers, claim.ExpiryMs);
    }

    /// <summary>
    /// Sets the expiry as an override. The override is stored even for 0, so that a later change of the expiry needs no further
    /// memory.
    /// </summary>
    private static SettingLayers WithExpiry(SettingLayers layers, long expiryMs) =>
        layers.Overrides.TryGet(QueueSetting.ExpiresUnusedMs, out long? present) && present == expiryMs ? layers
        : layers.With(new SettingChanges().Set(QueueSetting.ExpiresUnusedMs, expiryMs));

    /// <summary>The log time of a busy node can lag. So a claim is refused only if it would close a connection.</summary>
    private static bool IsOlder(in ClaimQueue claim, Queue session) => session.Owner != 0
        && claim.ArrivedMs > 0 && claim.ArrivedMs + ClaimQueue.ArrivalToleranceMs < session.Claim!.ArrivedMs;

    /// <param name="layers">The layers that the queue has afterwards.</param>
    private RequestResult Check(in ClaimQueue claim, Queue? former, bool resumes, out SettingLayers layers)
    {
        layers = resumes ? former!.Layers : new SettingLayers(DeclarationOf(claim));
        Refusal refusal = former switch
        {
            _ when !claim.Queue.IsValid => Refusal.InvalidName,
            _ when !state.VirtualHosts.Exists(claim.Queue.VirtualHost) => Refusal.NoSuchVirtualHost,
            _ when state.Consumers.Find(Holder.Of(scope.Run, claim.Consumer)) is not null => Refusal.ConsumerExists,
            _ when state.Queues.FirstOwnedBy(Holder.Of(scope.Run, claim.Session)) is not null => Refusal.Locked,
            _ when claim.Queue == MqttQueues.RetainedOf(claim.Queue.VirtualHost) => Refusal.Locked,
            { Role: QueueRole.Session } when former.OwningUser != claim.User => Refusal.Locked,
            { Role: QueueRole.Session } => IsOlder(claim, former) ? Refusal.Superseded : Refusal.None,

            // Definitions that were exported from RabbitMQ list its MQTT sessions as ordinary queues. If such a queue is unused,
            // the session replaces it. Otherwise the device could not connect.
            null or { Role: QueueRole.Ordinary, Owner: 0, Messages.Count: 0, Consumers.Count: 0 } => Refusal.None,
            _ => Refusal.Locked,
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        long steps = 0;
        layers = resumes ? layers with { Declaration = DeclarationOf(claim) }
            : state.Policies.Apply(claim.Queue, layers, ref steps);
        layers = WithExpiry(layers, claim.ExpiryMs);
        scope.Work += steps;
        return CheckLimits(claim, former, layers);
    }

    /// <summary>A client that replaces its own connection or its own queue needs no further consumer or queue.</summary>
    private RequestResult CheckLimits(in ClaimQueue claim, Queue? former, SettingLayers layers)
    {
        VirtualHostState host = state.VirtualHosts.Find(claim.Queue.VirtualHost)!;
        long bytes = QueueTable.MemoryBytesOf(claim.Queue, layers, QueueRole.Session)
            - (former is null ? 0 : QueueTable.MemoryBytesOf(former.Name, former.Layers, former.Role))
            + (claim.Will is { } will ? wills.MemoryBytesOf(will, claim.Queue) : 0);
        RequestResult result = state.CheckDefinition(host, Resource.Queues, former is null ? 1 : 0, bytes);
        if (result.Refusal == Refusal.None && former is not { Owner: not 0 })
        {
            result = state.CheckConsumer(host, isFirst: true, claim.User);
        }

        return result.Refusal == Refusal.None && claim.HasLargeWill ? wills.CheckLarge(host, claim.Will!.Value) : result;
    }

    private QueueDeclaration DeclarationOf(in ClaimQueue claim)
    {
        if (_last.MaxMessages != claim.MaxMessages || _last.Features != state.Features)
        {
            _last = (claim.MaxMessages, state.Features, MqttQueues.DeclarationOf(claim.MaxMessages, state.Features));
        }

        return _last.Declaration;
    }

    /// <summary>
    /// Closes the former connection as if it had broken [MQTT-3.1.4-3]. A will that is due goes out now, before anything that the
    /// new owner publishes. Otherwise "offline" could replace the "online" of the new connection.
    /// </summary>
    private void TakeOver(Queue former, bool resumes)
    {
        MessageHandle will = former.Claim?.Will ?? default;
        if (former.Owner != 0)
        {
            subscribing.EndTakenOver(former.Owner);
            Release(former);
        }

        if (!resumes && !former.IsDeleted)
        {
            removal.Remove(former);
        }

        wills.SendIfDue(will);
        wills.WithdrawUnlessDue(will);
    }

    public Queue Create(in ClaimQueue claim, SettingLayers layers)
    {
        var name = new QueueName(claim.Queue.Utf8.ToArray(), claim.Queue.VirtualHost);
        var queue = new Queue(state.Memory, state.VirtualHosts.Find(name.VirtualHost)!, state.Queues.FreeId, name, 0, layers)
        {
            Role = QueueRole.Session,
            OwningUser = claim.User,
            Claim = new Claim(),
        };
        state.AddNew(queue);
        return queue;
    }
}
