namespace RaftMQ.Queues.Apply;

/// <summary>What changes in the state when the cluster version rises.</summary>
internal static class VersionRaise
{
    /// <summary>
    /// Gives the existing queues the defaults of version 4, for parked messages and for MQTT. This visits every queue once. It
    /// only removes limits, so it leaves no work behind.
    /// </summary>
    public static void RenewDefaults(EngineState state)
    {
        QueueDeclaration unlimited = MqttQueues.DeclarationOfStored(MqttQueues.MaxQos0Messages, state.Features);
        foreach (Queue queue in state.Queues.InOrder)
        {
            SettingLayers layers = queue.Layers;
            if (queue.Traits.LimitsQos0
                && layers.Declaration.Settings.MaxMessages is MqttQueues.MaxQos0Messages or MqttQueues.NoLimit)
            {
                layers = layers with { Declaration = unlimited };
            }

            QueueTable.Change(queue, layers, state);
            state.Queues.Reindex(queue);
        }
    }

    /// <summary>
    /// Makes the sessions with the former default expiry open-ended. Version 4 stored that default like a chosen expiry. If
    /// somebody has chosen one day, that expiry returns with the client's next connection.
    /// </summary>
    public static void OpenSessions(EngineState state)
    {
        SettingChanges openEnded = new SettingChanges().Set(QueueSetting.ExpiresUnusedMs, MqttQueues.OpenEndedMs);
        foreach (Queue queue in state.Queues.InOrder)
        {
            if (queue.Claim is not null && queue.Layers.Overrides.TryGet(QueueSetting.ExpiresUnusedMs, out long? expiryMs)
                && expiryMs == MqttQueues.DormantAfterMs)
            {
                long usedAtMs = queue.UsedAtMs;
                QueueTable.Change(queue, queue.Layers.With(openEnded), state);
                queue.UsedAtMs = usedAtMs;
                state.Queues.Reindex(queue);
            }
        }
    }

    /// <summary>
    /// Repairs the virtual hosts that the packing of version 4 has taken beyond their share of the memory. This may decode all
    /// their blocks at once, because the node might not survive further entries. No later state can need it again.
    /// </summary>
    public static void UnpackCostlyBlocks(EngineState state)
    {
        HashSet<VirtualHostState> overfull = [.. state.VirtualHosts.States.Where(
            host => state.Check(host, Resource.MemoryBytes, amount: 1).Refusal == Refusal.LimitReached)];
        foreach (Queue queue in state.Queues.InOrder.Where(queue => queue.Messages.Packed > 0 && overfull.Contains(queue.Host)))
        {
            queue.Messages.UnpackCostlyBlocks();
            state.Queues.Reindex(queue);
        }
    }
}
