using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// A pending change in the number and size of messages. A space check must include the change, although it is not applied yet. If
/// <c>Queue</c> is null, the change counts only for the limits that queues share. These limits use <c>BodyBytes</c>.
/// </summary>
internal readonly record struct ModelChange(ModelQueue? Queue, int Messages, long Bytes, long BodyBytes);

/// <summary>The part of the engine model that checks and stores published messages.</summary>
internal sealed class ModelPublishing(ModelEngine engine)
{
    /// <summary>The message ids that queues remember for deduplication.</summary>
    public ModelKeys Ids { get; } = new(engine, Resource.DeduplicationIds);

    public RequestResult Do(Publish publish)
    {
        RequestResult check = Check(publish, []);
        return check.Refusal == Refusal.None ? Store(publish) : check;
    }

    /// <summary>
    /// Checks whether a publish is refused. Adds the changes of an accepted publish to <paramref name="changes"/>.
    /// </summary>
    /// <param name="changes">The changes of earlier operations in the same transaction.</param>
    /// <param name="place">The index of the publish among the transaction's operations.</param>
    /// <param name="ignoresFullQueues">Whether to assume that each queue takes a message that is not too large for it.</param>
    public RequestResult Check(Publish publish, List<ModelChange> changes, int place = 0, bool ignoresFullQueues = false)
    {
        ModelQueue? session = engine.Sessions.ClaimedBy(publish.Session);
        if (publish is { Session: not 0, IsUnfenced: false } && session?.Name.VirtualHost != publish.VirtualHost)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        return session?.Claim!.Unreleased.Contains(publish.PacketId) == true ? default
            : CheckNew(publish, changes, place, ignoresFullQueues);
    }

    private RequestResult CheckNew(Publish publish, List<ModelChange> changes, int place, bool ignoresFullQueues)
    {
        int length = publish.Content.EncodedBytes;
        var exchangeName = new Utf8Text(publish.Content.Exchange);
        ModelExchange? exchange = engine.Exchanges.Find(publish.VirtualHost, exchangeName);
        bool hasRoute = Route(publish).Length > 0 || (publish.Cancels && OtherRoute(publish).Length > 0);
        ModelQueue[] all = Targets(publish);
        ModelQueue[] queues = WithoutDuplicates(all, publish);
        ModelQueue[] reached = Reached(publish);
        int newIds = queues.Count(queue => Deduplicates(queue, publish));
        (Refusal refusal, long limit) =
            publish.Content.Body.Length > engine.Limits.MaxMessageBytes ? (Refusal.MessageTooLarge, engine.Limits.MaxMessageBytes)
            : !engine.Exchanges.HasVirtualHost(publish.VirtualHost) ? (Refusal.NoSuchVirtualHost, 0)
            : exchange is null && !exchangeName.IsEmpty ? (Refusal.NoSuchExchange, 0)
            : publish.Retains && !engine.Retained.MayRetain(publish.VirtualHost) ? (Refusal.QueueExists, 0)
            : exchange?.Settings.IsInternal == true ? (Refusal.InternalExchange, 0)
            : !hasRoute && publish.MustRoute ? (Refusal.NoRoute, 0)
            : (all.Any(queue => queue.Settings.MaxPerGroup > 0) || (IsStrict(publish) && reached.Length > 0))
                && GroupHeaderOf(publish) is not (null or { Type: 'S' or 'x', Value.Length: >= 1 and <= 255 })
                ? (Refusal.InvalidGroup, 0)
            : (Refusal.None, 0L);
        if (refusal != Refusal.None)
        {
            string? inTheWay = refusal == Refusal.QueueExists ? MqttQueues.Retained : null;
            return new RequestResult { Refusal = refusal, Limit = limit, FullQueue = inTheWay };
        }

        if (IdleOptionOf(publish, reached) is { } missing)
        {
            return new RequestResult { Refusal = Refusal.IdleOption, Setting = missing };
        }

        if (engine.Features.RefusesIdleIds && publish is { IsStrict: true, Id.IsEmpty: false } && reached.Length > 0
            && !reached.Any(queue => Deduplicates(queue, publish)))
        {
            return new RequestResult { Refusal = Refusal.IdleOption, Setting = QueueSetting.DeduplicationWindowMs };
        }

        if (newIds > 0 && Ids.Check(publish.VirtualHost, newIds, place) is { Refusal: not Refusal.None } tooManyIds)
        {
            return tooManyIds;
        }

        ModelMessage message = MessageOf(publish);
        bool hasOptions = publish.Priority > 0 || publish.TimeToLiveMs is not null || !publish.Key.IsEmpty
            || OwnDelayMsOf(publish) > 0;
        if (!ignoresFullQueues && publish.IsStrict && hasOptions && queues.Length > 0
            && queues.All(queue => queue.Settings.IsStream))
        {
            return new RequestResult { Refusal = Refusal.IdleOption };
        }

        ModelChange[] planned = [.. changes, .. Replaced(queues, publish)];
        bool Refuses(ModelQueue queue) => CheckSpace(queue, message, planned, publish.IsStrict) is { IsRefused: true } refused
            && (!ignoresFullQueues || refused.IsInvalidMessage);
        ModelQueue[] full = [.. queues.Where(Refuses)];
        ModelQueue[] targets = [.. queues.Where(queue => !full.Contains(queue) || DeadLettersRefused(queue))];
        ModelQueue? refusing = Array.Find(full, queue => ignoresFullQueues || !publish.MayBePartial || queue.Settings.AllOrNone)
            ?? (targets.Length == 0 ? full.FirstOrDefault() : null);
        RequestResult space = refusing is null ? CheckShared(targets, length, changes)
            : CheckSpace(refusing, message, planned, publish.IsStrict);
        if (space.Refusal == Refusal.None)
        {
            changes.AddRange(
                targets.Select(queue => new ModelChange(queue, 1, message.BodyLength, queue == targets[0] ? length : 0)));
        }

        return space;
    }

    /// <summary>The queues that do not take a message for a duplicate.</summary>
    public ModelQueue[] WithoutDuplicates(ModelQueue[] queues, Publish publish)
    {
        bool isKnown = IsStrict(publish) && queues.Any(queue => FindId(queue, publish) is not null);
        return [.. queues.Where(queue => Deduplicates(queue, publish) ? FindId(queue, publish) is null
            : !isKnown || queue.Role == QueueRole.Retained)];
    }

    private bool IsStrict(Publish publish) => publish.IsStrict && engine.Features.ObeysStrictOptions;

    /// <summary>The queues that a message reaches, now or after the delay of an exchange.</summary>
    private ModelQueue[] Reached(Publish publish) =>
        Targets(publish) is var all && all.Any(queue => queue.Name.IsOfExchange) ? Route(publish, delayMs: 0) : all;

    /// <summary>The settings without which a queue ignores the options of a strict publish.</summary>
    private QueueSetting[] NeededSettings(Publish publish) => !IsStrict(publish) ? [] :
    [
        .. GroupHeaderOf(publish) is null ? [] : (QueueSetting[])[QueueSetting.MaxPerGroup],
        .. publish.Priority > 0 ? (QueueSetting[])[QueueSetting.MaxPriority] : [],
    ];

    private QueueSetting? IdleOptionOf(Publish publish, ModelQueue[] reached)
    {
        QueueSetting[] needed = NeededSettings(publish);
        if (!IsStrict(publish) || reached.Length == 0 || (needed.Length == 0 && publish.TimeToLiveMs is null))
        {
            return null;
        }

        bool isIdleInStream = publish.Priority > 0 || publish.TimeToLiveMs is not null;
        return isIdleInStream && reached.All(queue => queue.Settings.IsStream) ? QueueSetting.None
            : needed.Where(setting => !reached.Any(queue => Obeys(queue, setting) || SwitchesOn(queue, setting)))
                .Cast<QueueSetting?>().FirstOrDefault();
    }

    private static bool Obeys(ModelQueue queue, QueueSetting setting) => queue.Settings[setting] > 0
        || (setting, queue.Settings.Type) is (QueueSetting.MaxPriority, QueueType.Quorum)
            or (QueueSetting.MaxPerGroup, QueueType.Stream);

    private bool SwitchesOn(ModelQueue queue, QueueSetting setting) => !Obeys(queue, setting)
        && queue is { Role: QueueRole.Ordinary, Settings.IsStream: false, Layers.Declaration.HasPresets: true }
        && new EffectiveSettings(engine.Policies.LayersOf(queue)).OriginOf(setting) == SettingOrigin.Default;

    private void SwitchOn(Publish publish, ModelQueue[] reached)
    {
        foreach (QueueSetting setting in NeededSettings(publish))
        {
            foreach (ModelQueue queue in reached.Where(queue => SwitchesOn(queue, setting)))
            {
                engine.Record("switches a setting on for a publish");
                int value = setting == QueueSetting.MaxPerGroup ? 1 : 255;
                queue.Layers = queue.Layers.With(new SettingChanges().Set(setting, value));
                engine.MarkChanged(queue);
            }
        }
    }

    /// <summary>Stores a message in each target queue in which the message is not a duplicate.</summary>
    public RequestResult Store(Publish publish)
    {
        MessageId id = IdOf(publish);
        if (publish.PacketId != 0 && !engine.Sessions.TryOpen(publish))
        {
            engine.Record("knows the packet id");
            return new RequestResult { IsDuplicate = true, Published = new(id, QueueCount: 0) };
        }

        if (publish.GoesToTrash && engine.Sessions.ClaimedBy(publish.Session) is { } session)
        {
            engine.Trash.TakeRefused(session, MessageOf(publish with { DelayMs = 0, DeliveryTimeMs = 0 }));
        }

        if (publish.Retains)
        {
            ModelQueue[] targets = [.. WithoutDuplicates(Targets(publish), publish).Where(queue => GetsCopy(queue, publish))];
            engine.Retained.CopyBeforeReplacement(publish.VirtualHost, new(publish.Content.RoutingKey), targets);
            engine.Retained.Remove(publish.VirtualHost, new(publish.Content.RoutingKey));
        }

        if (publish.Cancels)
        {
            int removed = OtherRoute(publish).Concat(Route(publish)).Sum(queue => queue.RemoveFoundBy(publish.Key));
            return new RequestResult { Published = new(id, QueueCount: 0, Cancelled: removed) };
        }

        return StoreNew(publish, id);
    }

    private RequestResult StoreNew(Publish publish, MessageId id)
    {
        ModelQueue[] all = Targets(publish);
        ModelQueue[] queues = WithoutDuplicates(all, publish);
        if (queues.Length == 0 && all.Length > 0)
        {
            ModelKey first = all.Select(queue => FindId(queue, publish)).First(known => known is not null)!;
            return new RequestResult { IsDuplicate = true, Published = first.Result.Published };
        }

        if (queues.Length < all.Length)
        {
            engine.Record("knows the id in some queues");
        }

        ModelMessage message = MessageOf(publish);
        RequestResult Check(ModelQueue queue) => CheckSpace(queue, message, [.. Replaced([queue], publish)], publish.IsStrict);
        ModelQueue[] full = [.. queues.Where(queue => publish.MayBePartial && Check(queue).Refusal != Refusal.None)];
        RequestResult firstFull = full.Length > 0 ? Check(full[0]) : default;
        queues = [.. queues.Where(queue => !full.Contains(queue) || DeadLettersRefused(queue))];
        bool isRepeat = OtherRoute(publish).Any(queue => FindId(queue, publish) is not null);
        queues.Concat(OtherRoute(publish)).Where(queue => queue.Role != QueueRole.Retained && !isRepeat).ToList()
            .ForEach(queue => queue.RemoveFoundBy(publish.Key));
        SwitchOn(publish, queues.Length > 0 ? Reached(publish) : []);
        ulong? group = GroupHeaderOf(publish) is { Type: 'S' or 'x', Value.Length: >= 1 and <= 255 } valid
            ? MessageGroup.IdOf(valid.Value) : null;
        ulong groupOfKey = GroupHeaderOf(publish) is null ? MessageGroup.IdOf(publish.Content.RoutingKey) : 0;
        foreach (ModelQueue queue in queues)
        {
            if (queue.Name.IsOfExchange)
            {
                engine.Delays.Hold(
                    queue, message with { Group = group, IsShared = queues.Length > 1 }, DelayMsOf(publish), new(publish.Id));
                continue;
            }

            Remember(queue, full.Contains(queue) ? default : publish, id);
            queue.Add(message with
            {
                Group = group ?? (queue.Settings.GroupByRoutingKey ? groupOfKey : null),
                IsShared = queues.Length > 1,
                Holder = full.Contains(queue) ? Holder.DeadLetter : message.Holder,
            });
        }

        return firstFull with { Refusal = Refusal.None, Published = new(id, queues.Length) };
    }

    /// <summary>Lets a queue that deduplicates remember the id of a publish, if the publish has one.</summary>
    public void Remember(ModelQueue queue, Publish publish, MessageId id)
    {
        if (Deduplicates(queue, publish))
        {
            Ids.Add(new ModelKey(NameOf(queue, publish), publish.VirtualHost, engine.NowMs, queue.Settings.DeduplicationWindowMs)
            { Result = new RequestResult { Published = new(id, QueueCount: 0) } });
        }
    }

    /// <summary>Whether a full queue dead-letters the messages that it refuses.</summary>
    public static bool DeadLettersRefused(ModelQueue queue) =>
        queue.Settings.Overflow == QueueOverflow.RejectAndDeadLetter && queue.Settings.DeadLetters is not null;

    /// <summary>Checks that a queue has space for one more message. Returns the refusal otherwise.</summary>
    public static RequestResult CheckSpace(
        ModelQueue queue, ModelMessage message, IReadOnlyList<ModelChange> changes, bool isStrict = false)
    {
        QueueSettings settings = queue.Settings;
        ModelChange[] own = [.. changes.Where(change => change.Queue == queue)];
        ModelMessage[] counted = settings.Type == QueueType.Quorum ? [.. queue.Counted] : [.. queue.Counted, message];
        long messages = counted.Length + own.Sum(change => change.Messages);
        long bytes = counted.Sum(each => each.BodyLength) + own.Sum(change => change.Bytes);
        (Refusal refusal, QueueSetting setting, long? limit) =
            (isStrict || settings.IsStream) && message.BodyLength > settings.MaxBytes
                ? (Refusal.MessageTooLarge, QueueSetting.MaxBytes, settings.MaxBytes)
            : queue.Rejects && messages > settings.MaxMessages
                ? (Refusal.QueueFull, QueueSetting.MaxMessages, settings.MaxMessages)
            : queue.Rejects && bytes > settings.MaxBytes ? (Refusal.QueueFull, QueueSetting.MaxBytes, settings.MaxBytes)
            : default;
        return refusal == Refusal.None ? default
            : new RequestResult { Refusal = refusal, Setting = setting, Limit = limit!.Value, FullQueue = queue.Name.ToString() };
    }

    private static Field? GroupHeaderOf(Publish publish) =>
        ((List<Field?>)[.. ModelPatterns.HeadersIn(publish.Content.Properties)])
            .Find(header => header!.Value.Name.Span.SequenceEqual("x-group-id"u8));

    /// <summary>What the key of a publish would remove from the queues.</summary>
    private static IEnumerable<ModelChange> Replaced(ModelQueue[] queues, Publish publish) => queues.SelectMany(
        queue => queue.FoundBy(publish.Key), (queue, found) => new ModelChange(queue, -1, -found.BodyLength, 0));

    public ModelMessage MessageOf(Publish publish)
    {
        MessageContent content = publish.Content;
        long delayMs = OwnDelayMsOf(publish);
        long publishedMs = engine.NowMs + delayMs;
        return new ModelMessage
        {
            Id = IdOf(publish),
            Length = (uint)content.EncodedBytes,
            BodyLength = (uint)content.Body.Length,
            Priority = publish.Priority == 255 ? 254 : publish.Priority,
            PublishedMs = publishedMs,
            ExpiresMs = publishedMs + publish.TimeToLiveMs ?? 0,
            Holder = delayMs > 0 ? Holder.Delayed : 0,
            UntilMs = delayMs > 0 ? publishedMs : 0,
            Origin = content.Exchange.IsEmpty && !publish.HasMoreKeys && publish.Key.IsEmpty ? null
                : new ModelOrigin(new Utf8Text(content.Exchange), new Utf8Text(content.RoutingKey))
                {
                    HasMoreKeys = publish.HasMoreKeys,
                    Key = publish.Key,
                },
        };
    }

    /// <summary>Checks that the virtual host has space for all copies and one more body.</summary>
    private RequestResult CheckShared(ModelQueue[] queues, long length, IReadOnlyList<ModelChange> changes) =>
        queues.Length == 0 ? default : Array.Find(
            [
                engine.Shared.Check(
                    queues[0].Name.VirtualHost, Resource.Messages, changes.Sum(change => change.Messages) + queues.Length),
                engine.Shared.Check(queues[0].Name.VirtualHost, Resource.Bytes, changes.Sum(change => change.BodyBytes) + length),
            ],
            result => result.Refusal != Refusal.None);

    public MessageId IdOf(Publish publish) => new(engine.Index, (uint)publish.Content.Offset);

    private long DelayMsOf(Publish publish) => Math.Max(
        OwnDelayMsOf(publish),
        publish.DelayMs > 0 ? 0 : DelayHeader.DelayMsIn(ModelPatterns.HeadersIn(publish.Content.Properties)));

    /// <summary>The delay without the header of a delayed exchange.</summary>
    private long OwnDelayMsOf(Publish publish) => Math.Max(
        publish.DelayMs, publish.DeliveryTimeMs == 0 ? 0 : engine.Calendar.LogTimeOf(publish.DeliveryTimeMs) - engine.NowMs);

    public static bool Deduplicates(ModelQueue queue, Publish publish) =>
        queue.Settings.DeduplicationWindowMs > 0 && !publish.Id.IsEmpty;

    private static string NameOf(ModelQueue queue, Publish publish) => $"{queue.Id} {Convert.ToHexString(publish.Id.Span)}";

    public ModelKey? FindId(ModelQueue queue, Publish publish) =>
        Deduplicates(queue, publish) ? Ids.Find(NameOf(queue, publish), engine.NowMs) : null;

    /// <summary>The queues that get a message, unless they are full or know its id.</summary>
    public ModelQueue[] Targets(Publish publish)
    {
        bool isFromMqtt = ((List<Field>)[.. ModelPatterns.HeadersIn(publish.Content.Properties)])
            .Exists(header => header.Name.Span.SequenceEqual("x-mqtt-client-id"u8));
        bool isTransient = !IsPersistent(publish) && (isFromMqtt || !engine.Features.KeepsSessionMessages);
        IEnumerable<ModelQueue> route =
            Route(publish).Where(queue => !isTransient || queue is not { Role: QueueRole.Session, Owner: 0 });
        return publish.Cancels ? [] :
        [
            .. engine.Recipients.Of(route, KeysOf(publish), isTransient, engine.Sessions.ClaimedBy(publish.Session)),
            .. publish.Retains ? engine.Retained.RouteOf(publish.VirtualHost, publish.Content.Body.Length) : [],
        ];
    }

    public static bool IsPersistent(Publish publish) =>
        MessageProperties.TryRead(publish.Content.Properties, out MessageProperties properties) && properties.DeliveryMode == 2;

    private bool GetsCopy(ModelQueue queue, Publish publish) => !publish.MayBePartial || DeadLettersRefused(queue)
        || !CheckSpace(queue, MessageOf(publish), [.. Replaced([queue], publish)], publish.IsStrict).IsRefused;

    private ModelQueue[] Route(Publish publish) => publish.GoesToTrash ? [] : Route(publish, DelayMsOf(publish));

    /// <summary>The further queues in which the key of a publish acts.</summary>
    private ModelQueue[] OtherRoute(Publish publish)
    {
        ModelQueue[] own = publish.Key.IsEmpty ? [] : Route(publish);
        return publish.Key.IsEmpty ? [] : [.. Route(publish, own.Any(queue => queue.Name.IsOfExchange) ? 0 : 1).Except(own)];
    }

    private ModelQueue[] Route(Publish publish, long delayMs)
    {
        MessageContent content = publish.Content;
        FieldTable headers = ModelPatterns.HeadersIn(content.Properties);
        return engine.Exchanges.Route(
            publish.VirtualHost, new(content.Exchange), KeysOf(publish), headers, content.Properties, delayMs).Queues;
    }

    private static Utf8Text[] KeysOf(Publish publish) => ModelPatterns.RoutingKeys(
        new Utf8Text(publish.Content.RoutingKey),
        publish.HasMoreKeys ? ModelPatterns.HeadersIn(publish.Content.Properties) : default);
}
