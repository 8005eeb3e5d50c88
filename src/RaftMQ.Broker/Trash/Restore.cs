using RaftMQ.Broker.Exchanges;

namespace RaftMQ.Broker.Trash;

/// <summary>
/// Undoes a removal: declares the queue or the exchange if it is missing, moves the messages back, and then adds the bindings and
/// the stored offsets. The entry ends last, and each step can be repeated. So a repeated restore only continues.
/// </summary>
/// <remarks>The bindings come after the messages, so that new messages do not overtake the old ones.</remarks>
internal sealed class Restore(BrokerSession session, TrashInfo entry, RestoreTrash move)
{
    /// <summary>How many bindings or offsets are submitted together, so that they can share one commit.</summary>
    private const int RequestsInFlight = 32;

    private readonly ConcurrentQueue<string> _notes = [];
    private long _messages;
    private bool _isCreated;
    private bool _lacksExchange;

    private QueueName Target => move.TargetName;

    /// <summary>
    /// Whether the restore also brings back the queue itself and its bindings. False for another target, and for the queues of
    /// delayed exchanges and of MQTT, which the engine creates itself.
    /// </summary>
    private bool RestoresQueue =>
        move.Target.IsEmpty && !Target.IsOfExchange && Target != MqttQueues.RetainedOf(Target.VirtualHost) && !IsToMqttClient;

    private bool IsToMqttClient => entry.Removal.IsRoutine && move.Target.IsEmpty && !Target.IsOfExchange
        && MqttQueues.RoleByName($"{Target}") != QueueRole.Ordinary;

    public Task<RestoreResponse> RunAsync() =>
        entry.Definitions.Count > 0 && move.Target.IsEmpty ? RestoreExchangeAsync() : RestoreQueueAsync();

    private async Task<RestoreResponse> RestoreExchangeAsync()
    {
        var definitions = new DefinitionRestore(session, entry.Definitions.For(Target.VirtualHost));
        await definitions.RequirePermissionsAsync();
        _isCreated = await definitions.RunAsync<DeclareExchange>() > 0;
        int added = await definitions.RunAsync<Bind>();

        // The delayed messages come last, because a due one needs its bindings at once.
        if (entry.Messages > 0 || entry.IsOpen)
        {
            await MoveMessagesAsync();
        }

        if (definitions.LacksObjects)
        {
            definitions.Notes.Enqueue("the trash keeps the entry; to add these bindings, restore it again");
        }
        else
        {
            await EndEntryAsync();
        }

        return new RestoreResponse($"{Target}", _messages, _isCreated, added, [.. definitions.Notes]);
    }

    private async Task<RestoreResponse> RestoreQueueAsync()
    {
        bool exists = await session.ReadAsync(state => state.ViewOf(Target) is not null);
        DeclareQueue? declare = exists || !RestoresQueue ? null
            : new DeclareQueue(Target, entry.Layers!.Declaration) { Overrides = entry.Layers.Overrides };
        Binding[] bindings = RestoresQueue ? [.. entry.Bindings.Select(Binding.Of)] : [];
        await RequirePermissionsAsync(declare, bindings);
        if (declare is { } missing)
        {
            _isCreated = await TryDeclareAsync(missing);
        }

        if (_isCreated && entry.IsPaused)
        {
            await session.ExecuteAsync(new PauseQueue(Target, IsPaused: true), $"{Target}");
            _notes.Enqueue("the queue is paused, as it was before");
        }

        try
        {
            await MoveMessagesAsync();
        }
        catch (ProblemException refused) when (_isCreated && refused.Problem.Cause?.Reason == Reason.RestoreBlocked)
        {
            // The queue is back, so its publishers should reach it while a person looks into the refusal.
            await BindIfPossibleAsync(bindings, refused.Problem);
            throw;
        }

        int added = await BindAsync(bindings);
        await StoreOffsetsAsync();
        await NoteDifferencesAsync();
        if (_lacksExchange || (!RestoresQueue && entry.Bindings.Count > 0))
        {
            _notes.Enqueue($"the trash keeps the bindings of {entry.Removal.Queue}; to add them, restore the entry again");
        }
        else
        {
            await EndEntryAsync();
        }

        return new RestoreResponse($"{Target}", _messages, _isCreated, added, [.. _notes]);
    }

    /// <summary>Comes first, so that a missing permission leaves nothing half done.</summary>
    private async Task RequirePermissionsAsync(DeclareQueue? declare, Binding[] bindings)
    {
        await session.Caller.RequireAsync(move, session.Aborted);
        if (declare is { } operation)
        {
            await session.Caller.RequireAsync(operation, session.Aborted);
        }

        foreach (Binding binding in bindings)
        {
            await session.Caller.RequireAsync(session.Exchanges.OperationOf(binding, removes: false), session.Aborted);
        }
    }

    /// <returns>False if a client has declared the queue first, with any settings.</returns>
    private async Task<bool> TryDeclareAsync(DeclareQueue declare) => !(await session.ExecuteAsync(
        declare with { MustBeNew = true },
        (in result) => result.Reply.Refusal == Refusal.QueueExists ? null : session.Usual($"{Target}")(result))).Reply.IsRefused;

    private async Task MoveMessagesAsync()
    {
        for (Restored step = default; !step.IsComplete;)
        {
            step = (await session.ExecuteAsync(move, Explain)).Reply.Restored;
            _messages += step.Messages;
            if (step is { IsComplete: false, Messages: 0 })
            {
                await Task.Delay(BrokerSession.RetryInterval, Scheduler.Current.Stopwatch, session.Aborted);
            }
        }
    }

    /// <param name="stopped">Why the messages are not back. The user must learn that, too.</param>
    private async Task BindIfPossibleAsync(Binding[] bindings, Problem stopped)
    {
        try
        {
            await BindAsync(bindings);
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.MemoryFull)
        {
            throw new ProblemException(stopped with { Advice = "until then, the queue also lacks bindings" });
        }
    }

    /// <returns>How many bindings are new.</returns>
    private async Task<int> BindAsync(Binding[] bindings)
    {
        int added = 0;
        foreach (Binding[] together in bindings.Chunk(RequestsInFlight))
        {
            added += (await Task.WhenAll(together.Select(TryBindAsync))).Count(isNew => isNew);
        }

        return added;
    }

    private async Task<bool> TryBindAsync(Binding binding)
    {
        try
        {
            return (await session.Exchanges.BindAsync(binding)).IsNew;
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.NoSuchExchange)
        {
            _lacksExchange = true;
            _notes.Enqueue(
                $"the binding \"{binding.RoutingKey}\" is not back, because the exchange {binding.Exchange} is deleted");
            return false;
        }
    }

    /// <summary>
    /// Restores the stored offsets of a stream's readers. They are valid only if the stream has received no other messages,
    /// because only then do the restored messages have their old offsets.
    /// </summary>
    private async Task StoreOffsetsAsync()
    {
        if (entry.Offsets.Count == 0 || !RestoresQueue)
        {
            return;
        }

        QueueInfo? stream = await session.ReadAsync(state => state.FindQueue(Target));
        if (stream is not { Offsets.Next: var end } || stream.Counters.Published != entry.Restored + _messages)
        {
            _notes.Enqueue("the stored offsets of the readers are not back, because the messages have other offsets now");
            return;
        }

        foreach (KeyValuePair<Utf8Text, long>[] together in entry.Offsets.Chunk(RequestsInFlight))
        {
            await Task.WhenAll(together.Select(reader =>
                session.Streams.StoreOffsetAsync(Target, reader.Key, Math.Min(reader.Value, end), stream.Id, key: null)));
        }
    }

    /// <summary>
    /// Erases the entry once it is empty. A purge that is still running may have added messages, and those are restored first.
    /// </summary>
    private async Task EndEntryAsync()
    {
        var erase = new EraseTrash(entry.Id, entry.Removal.Queue) { IfEmpty = true };
        while ((await session.ExecuteAsync(erase, Usual)).Reply.Refusal == Refusal.NotEmpty)
        {
            await MoveMessagesAsync();
        }

        Problem? Usual(in OperationResult result) =>
            result.Reply.Refusal is Refusal.NotEmpty or Refusal.NoSuchTrash ? null : session.Usual($"{Target}")(result);
    }

    private async Task NoteDifferencesAsync()
    {
        (SettingLayers? now, long? lost) =
            await session.ReadAsync(state => (state.FindQueue(Target)?.Layers, state.FindTrash(entry.Id)?.Lost));
        if (lost - entry.Lost is > 0 and var skipped)
        {
            _notes.Enqueue($"{Plural.Of(skipped, "message is", "messages are")} not back, because a newer one has the same key");
        }

        if (entry.Removal.IsOfWholeQueue && RestoresQueue && !_isCreated && now is not null
            && new SettingLayers(now.Declaration) { Overrides = now.Overrides }.ToSettings() != entry.Layers!.ToSettings())
        {
            _notes.Enqueue("the queue existed again, and keeps its new settings");
        }
    }

    private Problem? Explain(in OperationResult result)
    {
        Problem? problem = result.Reply.Refusal switch
        {
            Refusal.QueueFull => Blocked(
                $"\"{Target}\" would exceed its limit ({SettingText.NameOf(result.Reply.Setting)} "
                    + $"{SettingText.ValueOf(result.Reply.Setting, result.Reply.Limit)})",
                entry.Removal.Policy.IsEmpty ? "raise the limit, or restore into another queue"
                    : $"first correct or delete the policy {entry.Removal.Policy}, or restore into another queue") with
            {
                Setting = SettingText.NameOf(result.Reply.Setting),
                Limit = result.Reply.Limit,
            },
            Refusal.InvalidTarget => Blocked(
                $"\"{Target}\" cannot hold these messages",
                "messages of a delayed exchange return only to that exchange, and a stream takes no delayed or parked messages"),
            Refusal.NoSuchQueue when Target.IsOfExchange => Blocked(
                $"no delayed exchange has the name \"{Target}\"", "create the exchange again"),
            Refusal.NoSuchQueue or Refusal.Locked when entry.Removal.Cause == TrashCause.Refused && IsToMqttClient => Blocked(
                "these messages have no valid topic", "restore them into a queue, with raftmq trash restore ENTRY --to QUEUE"),
            Refusal.NoSuchQueue or Refusal.Locked when IsToMqttClient => Blocked(
                $"the same user has no session \"{Target}\" now",
                "let the client connect first, or restore into another queue"),
            Refusal.LimitReached when result.Reply.Resource == Resource.MemoryBytes => Blocked(
                $"the memory has no room for more messages in \"{Target}\"",
                "let its consumers ack some, or erase other entries of the trash; then restore the entry again"),
            _ => session.Usual($"{(result.Reply.Refusal == Refusal.NoSuchTrash ? entry.Id : Target)}")(result),
        };
        string? done = _messages > 0 ? $"{Plural.Of(_messages, "message is", "messages are")} back"
            : _isCreated ? "the queue is back without its messages" : null;
        return problem is null || done is null ? problem : problem.After(done) with { Advice = null };

        Problem Blocked(string what, string advice) =>
            Problem.Of(Reason.RestoreBlocked, $"{what}, so the trash keeps the messages", advice) with { Queue = $"{Target}" };
    }
}
