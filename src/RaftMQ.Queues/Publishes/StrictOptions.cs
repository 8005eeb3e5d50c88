namespace RaftMQ.Queues.Publishes;

/// <summary>
/// Makes the options of a strict publish act, or refuses the publish (src/RaftMQ.Queues/README.md#strict-publishes). One queue
/// that obeys an option is enough, so that a new binding of another team cannot stop the publisher.
/// </summary>
internal sealed class StrictOptions(EngineState state, RequestScope scope)
{
    /// <summary>The queues with presets that get a setting if the planned message is stored.</summary>
    private readonly List<(Queue Queue, QueueSetting Setting)> _switches = [];

    /// <summary>Whether the planned message has a group, which is needed even if no target stores groups yet.</summary>
    public bool NeedsGroup { get; private set; }

    /// <summary>An upper bound for the memory of the new settings, and of the message's group in these queues.</summary>
    public long MemoryBytes => _switches.Count * (Footprint.QueueSettings + Footprint.QueueSetting + QueueGroups.BytesOf(1));

    /// <summary>The steps of <see cref="Work"/> for the new settings.</summary>
    public long Steps => (long)_switches.Count * (Work.Definition + Work.Group);

    public void Forget()
    {
        _switches.Clear();
        NeedsGroup = false;
    }

    /// <summary>Plans the settings that a message needs, and returns a refusal if one of its options would not act.</summary>
    /// <param name="reached">The queues that get the message, now or after the delay of an exchange.</param>
    public RequestResult Plan(in Publish publish, bool hasGroup, List<Queue> reached)
    {
        if (reached.Count == 0)
        {
            return default;
        }

        scope.Work += reached.Count * Work.Comparison;
        NeedsGroup = hasGroup;
        if ((publish.Priority > 0 || publish.TimeToLiveMs is not null) && reached.TrueForAll(static queue => queue.IsStream))
        {
            return Idle(QueueSetting.None);
        }

        if (hasGroup && !TryObey(QueueSetting.MaxPerGroup, reached))
        {
            return Idle(QueueSetting.MaxPerGroup);
        }

        return publish.Priority > 0 && !TryObey(QueueSetting.MaxPriority, reached) ? Idle(QueueSetting.MaxPriority) : default;
    }

    /// <summary>Stores the planned settings as overrides, where users can see and change them.</summary>
    public void Execute()
    {
        foreach ((Queue queue, QueueSetting setting) in _switches)
        {
            int value = setting == QueueSetting.MaxPerGroup ? 1 : Position.MaxPriority;
            SettingChanges changes = new SettingChanges().Set(setting, value);
            scope.Work += Work.Definition;
            state.Events.OnChanged(queue, new ChangeQueue(queue.Name, changes));
            state.LastDefiningEntry = state.LastIndex;
            QueueTable.Change(queue, queue.Layers.With(changes), state);
            scope.Change(queue);
        }
    }

    public static RequestResult Idle(QueueSetting missing) => new() { Refusal = Refusal.IdleOption, Setting = missing };

    private bool TryObey(QueueSetting setting, List<Queue> reached)
    {
        bool isObeyed = false;
        foreach (Queue queue in reached)
        {
            // A stream gives each reader all messages in order, and a quorum queue always has priorities.
            QueueType needsNoSetting = setting == QueueSetting.MaxPerGroup ? QueueType.Stream : QueueType.Quorum;
            if (queue.Settings[setting] > 0 || queue.Settings.Type == needsNoSetting)
            {
                isObeyed = true;
            }
            else if (MaySwitchOn(queue, setting))
            {
                _switches.Add((queue, setting));
                isObeyed = true;
            }
        }

        return isObeyed;
    }

    /// <summary>A queue without presets behaves as in RabbitMQ, and a 0 that somebody has set stays.</summary>
    private bool MaySwitchOn(Queue queue, QueueSetting setting)
    {
        if (queue is not { Role: QueueRole.Ordinary, IsStream: false, Layers.Declaration.HasPresets: true })
        {
            return false;
        }

        scope.Work += Work.Definition;
        return new EffectiveSettings(queue.Layers).OriginOf(setting) == SettingOrigin.Default;
    }
}
