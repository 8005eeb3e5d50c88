namespace RaftMQ.Broker.Problems;

/// <summary>Maps the outcomes of the replica and the refusals of the queue engine to problems, for all protocols.</summary>
public static class Outcomes
{
    /// <summary>Why a request was not executed; null if the request was executed.</summary>
    /// <param name="result">The result of the request. Its outcome must not be <see cref="RequestOutcome.Cancelled"/>, because no
    /// client waits for the response to a cancelled request.</param>
    /// <param name="status">The node's current status, which explains why the node is not ready or has no leader.</param>
    public static Problem? ProblemOf(in OperationResult result, string queue, NodeStatus status)
    {
        LimitReached limit = result.Limit;
        return result.Outcome switch
        {
            RequestOutcome.Replied when result.IsLargerThanEntry => LargerThanEntry(result.Reply.Limit),
            RequestOutcome.Replied => ProblemOf(result.Reply, result.Reply.FullQueue ?? queue),
            RequestOutcome.NoLeader => NoLeader(status),
            RequestOutcome.NotLeader => new Problem(Reason.NotLeader),
            RequestOutcome.NotReady when status.Phase == NodePhase.Recovering => new Problem(Reason.NotReady),
            RequestOutcome.NotReady => new Problem(Reason.NotReady, "this node is receiving a snapshot from the leader"),
            RequestOutcome.Overloaded when result.FollowsTimeout =>
                new Problem(Reason.Overloaded, "not sent, because an earlier message got no result in time"),
            RequestOutcome.Overloaded => OfTheNode(Reason.Overloaded, limit),
            RequestOutcome.DiskFull when limit.Limit == NodeLimit.NodesWithSpace => OfTheNode(Reason.NodesFull, limit),
            RequestOutcome.DiskFull => OfTheNode(Reason.DiskFull, limit),
            RequestOutcome.NoHeadroom => ProblemOf(result.Reply, queue),
            RequestOutcome.Stopping => new Problem(Reason.Stopping),
            RequestOutcome.OutcomeUnknown => new Problem(Reason.OutcomeUnknown),
            _ => new Problem(Reason.Internal),
        };
    }

    /// <summary>Why a request that names an exchange was not executed; null if the request was executed.</summary>
    public static Problem? ProblemOfExchange(in OperationResult result, string exchange, NodeStatus status) =>
        (result.Outcome == RequestOutcome.Replied ? result.Reply.Refusal : Refusal.None) switch
        {
            Refusal.NoRoute => new Problem(Reason.NoRoute, $"\"{exchange}\"") { Exchange = exchange },
            Refusal.SettingsDiffer => new Problem(Reason.ExchangeDiffers, $"\"{exchange}\"") { Exchange = exchange },
            Refusal.InUse => new Problem(Reason.ExchangeInUse, $"\"{exchange}\"") { Exchange = exchange },
            Refusal.NoSuchExchange => NoSuchExchange(exchange),

            // The limit of the cluster concerns no queue.
            Refusal.MessageTooLarge when result.Reply.Setting == QueueSetting.None => ProblemOf(result, "", status),
            _ => ProblemOf(result, exchange, status),
        };

    /// <summary>Why a message was not published; null if it was. A message that one full queue has refused counts, too.</summary>
    /// <param name="queue">The queue that the client has named instead of an exchange, if any.</param>
    internal static Problem? ProblemOfPublish(in OperationResult result, Utf8Text exchange, QueueName? queue, NodeStatus node) =>
        result.Reply switch
        {
            { Refusal: Refusal.None, FullQueue: { } full } => Problem.Of(
                Reason.QueueFull,
                "other queues may have the message, but "
                    + ProblemOf(result.Reply with { Refusal = Refusal.QueueFull }, full)!.Text) with
            {
                Queue = full,
            },
            _ => queue is null ? ProblemOfExchange(result, $"{exchange}", node) : ProblemOf(result, $"{queue}", node),
        };

    public static Problem NoSuchExchange(string name) => new(Reason.NoSuchExchange, $"\"{name}\"") { Exchange = name };

    public static Problem NoSuchQueue(string queue) => new(Reason.NoSuchQueue, $"\"{queue}\"") { Queue = queue };

    public static Problem LastAdmin { get; } = Problem.Of(
        Reason.BadValue, "the cluster would lose its last administrator", "give the role admin to another user first");

    public static Problem NoSuchUser(string name) => new(Reason.NoSuchUser, $"\"{name}\"") { User = name };

    public static Problem NoSuchPolicy(string name) => new(Reason.NoSuchPolicy, $"\"{name}\"") { Policy = name };

    public static Problem NoSuchVirtualHost(string name) => new(Reason.NoSuchVirtualHost, $"\"{name}\"") { VirtualHost = name };

    /// <summary>Creates the <see cref="Problem"/> for a message whose body exceeds the cluster's size limit.</summary>
    /// <param name="limit">The maximum size of a body, in bytes.</param>
    /// <param name="queue">The target queue; empty if the message goes to an exchange.</param>
    public static Problem MessageTooLarge(long limit, QueueName queue) => OfTheCluster(
        Reason.MessageTooLarge,
        EngineLimit.MaxMessageBytes,
        limit,
        $"its body may have {limit} bytes (limits.maxMessageBytes)") with
    {
        Queue = queue.Utf8.IsEmpty ? null : queue.ToString(),
        Advice = "send smaller messages, or raise the limit with raftmq cluster limits",
    };

    private static Problem LargerThanEntry(long limit) => new(
        Reason.MessageTooLarge, $"all parts of one request together may have {limit} bytes, the size of a log entry")
    {
        Limit = limit,
        Advice = "send fewer or smaller messages in one request",
    };

    /// <summary>Why the queue engine has refused a request; null if the request was not refused.</summary>
    public static Problem? ProblemOf(in RequestResult reply, string queue) => reply.Refusal switch
    {
        Refusal.None => null,
        Refusal.QueueExists => new Problem(Reason.QueueExists, $"\"{queue}\"") { Queue = queue },
        Refusal.SettingsDiffer when reply.Setting == QueueSetting.None => new Problem(
            Reason.SettingsDiffer, $"\"{queue}\" was declared with other flags or arguments")
        {
            Queue = queue,
        },
        Refusal.SettingsDiffer when reply.Setting == QueueSetting.DeadLetters => new Problem(
            Reason.SettingsDiffer, $"\"{queue}\" has another dead-letter target")
        {
            Queue = queue,
        },
        Refusal.SettingsDiffer => OfTheQueue(
            Reason.SettingsDiffer, queue, reply,
            $"the setting {SettingText.NameOf(reply.Setting)} of \"{queue}\" is "
            + SettingText.ValueOf(reply.Setting, reply.Limit)),
        Refusal.NoSuchQueue or Refusal.NoRoute => NoSuchQueue(queue),
        Refusal.NotEmpty => new Problem(Reason.QueueNotEmpty, $"\"{queue}\"") { Queue = queue },
        Refusal.InUse => new Problem(Reason.QueueInUse, $"\"{queue}\"") { Queue = queue },
        Refusal.SingleActiveConsumer => new Problem(Reason.SingleActiveConsumer, $"\"{queue}\"") { Queue = queue },
        Refusal.ExclusiveConsumer => new Problem(Reason.ExclusiveConsumer, $"\"{queue}\"") { Queue = queue },
        Refusal.LimitReached => LimitReached(reply),
        Refusal.QueueFull when reply.Setting == QueueSetting.MaxMessages => OfTheQueue(
            Reason.QueueFull, queue, reply, $"\"{queue}\" holds {Plural.Of(reply.Limit, "message")}, its limit (maxMessages)"),
        Refusal.QueueFull => OfTheQueue(
            Reason.QueueFull, queue, reply,
            $"with this message \"{queue}\" would hold more than {reply.Limit} bytes, "
            + $"its limit ({SettingText.NameOf(reply.Setting)})"),
        Refusal.MessageTooLarge when reply.Setting != QueueSetting.None => OfTheQueue(
            Reason.MessageTooLarge, queue, reply,
            $"at most {reply.Limit} bytes fit into \"{queue}\" ({SettingText.NameOf(reply.Setting)} of the queue)"),
        Refusal.MessageTooLarge => MessageTooLarge(reply.Limit, QueueName.Of(queue)),
        Refusal.InvalidName => new Problem(Reason.BadQueueName),
        Refusal.Locked => Locked(queue) with { Queue = queue },
        Refusal.NoSuchExchange => new Problem(Reason.NoSuchExchange),
        Refusal.Reserved => new Problem(Reason.ReservedExchange),
        Refusal.InternalExchange => new Problem(Reason.InternalExchange),
        Refusal.NoSuchVirtualHost => new Problem(Reason.NoSuchVirtualHost),
        Refusal.VirtualHostBeingDeleted => new Problem(Reason.VirtualHostBeingDeleted),
        Refusal.TooManyVirtualHosts => new Problem(Reason.TooManyVirtualHosts, $"{reply.Limit}"),
        Refusal.NoSuchPolicy => NoSuchPolicy(queue),
        Refusal.StaleReceipt => new Problem(Reason.StaleReceipt, $"a receipt of the queue \"{queue}\"; nothing was done")
        {
            Queue = queue,
            Advice = "receive the message again",
        },
        Refusal.TooManyReceipts => new Problem(Reason.TransactionTooLarge, $"it may settle at most {reply.Limit} messages")
        {
            Limit = reply.Limit,
        },
        Refusal.TooManyRoutedMessages => new Problem(
            Reason.TransactionTooLarge, $"it may add at most {reply.Limit} messages to queues, counted once for each queue")
        {
            Limit = reply.Limit,
        },
        Refusal.TooMuchWork => OfTheCluster(
            Reason.TooMuchWork, EngineLimit.MaxWorkPerRequest, reply.Limit, $"{reply.Limit} steps (limits.maxWorkPerRequest)"),
        Refusal.NoSuchUser => NoSuchUser(queue),
        Refusal.UserExists => new Problem(Reason.UserExists, $"\"{queue}\"") { User = queue },
        Refusal.LastAdmin => LastAdmin,
        Refusal.NoSuchToken => new Problem(Reason.NoSuchToken),
        Refusal.TooManyAccounts => new Problem(Reason.TooManyAccounts, $"{reply.Limit}") { Limit = reply.Limit },
        Refusal.KeyReused => new Problem(Reason.IdempotencyKeyReused),
        Refusal.InvalidGroup => Problem.Of(
            Reason.BadValue,
            $"the header {MessageGroup.Header} is not a valid group name", "use a text of 1 to 255 bytes, not a number"),
        Refusal.InvalidWeight => Problem.Of(Reason.BadValue, "the routing key of the binding is not a valid weight"),
        Refusal.IsStream => new Problem(Reason.IsStream, $"\"{queue}\" is a stream") { Queue = queue },
        Refusal.NotStream => new Problem(Reason.NotStream, $"\"{queue}\" is an ordinary queue") { Queue = queue },
        Refusal.NoSuchMessage => new Problem(Reason.NoSuchMessage) { Queue = queue },
        Refusal.MessageHeld => new Problem(Reason.MessageHeld) { Queue = queue },
        Refusal.NotParked => Problem.Of(
            Reason.BadValue, "the message is neither parked nor waiting for a retry", "move or delete it instead"),
        Refusal.InvalidTarget => Problem.Of(
            Reason.BadValue, "the target is missing, exclusive or a stream, or has the time to live 0",
            "name another queue of this virtual host"),
        Refusal.InvalidImport => Problem.Of(
            Reason.BadValue, $"\"{queue}\" is another kind of queue than the one that the messages come from",
            "give both queues the same type, and send the bookmark of a stream"),
        Refusal.TooManyGaps => Problem.Of(
            Reason.BadValue, $"the messages of \"{queue}\" would have a fifth gap, because the source removes them too fast",
            "raise the retention at the source, delete this stream, and import it again"),
        Refusal.Superseded => new Problem(Reason.QueueLocked) { Queue = queue },
        Refusal.TargetFull => new Problem(Reason.QueueFull, "the target has no space, so the message stays where it is"),
        Refusal.NoSuchTrash => new Problem(Reason.NoSuchTrashEntry, queue),
        Refusal.WouldExpire => Problem.Of(
            Reason.RestoreBlocked, $"messages would expire at once in \"{queue}\", so the trash keeps them",
            "restore with the option renew, so that their time to live begins again"),
        Refusal.NoSuchOffset => new Problem(Reason.NoSuchOffset) { Queue = queue },
        Refusal.OffsetAfterEnd => Problem.Of(
            Reason.BadValue, $"the offset is after the end of \"{queue}\"",
            $"use 0 to {reply.Limit}; the next published message gets offset {reply.Limit}"),
        Refusal.IdleOption when reply.Setting == QueueSetting.DeduplicationWindowMs => Problem.Of(
            Reason.BadValue, "the message has a deduplication id, but none of its queues remembers ids",
            "set deduplicationWindowMs (raftmq queue set QUEUE --deduplication-window 10m), or leave the id out"),
        Refusal.IdleOption when reply.Setting == QueueSetting.MaxPerGroup => Problem.Of(
            Reason.BadValue, "the message has a group, but none of its queues keeps groups in order",
            "set maxPerGroup (raftmq queue set QUEUE --max-per-group 1), or leave the group out"),
        Refusal.IdleOption when reply.Setting == QueueSetting.MaxPriority => Problem.Of(
            Reason.BadValue, "the message has a priority, but none of its queues has priorities",
            "set maxPriority (raftmq queue set QUEUE --max-priority 9), or leave the priority out"),
        Refusal.IdleOption => Problem.Of(
            Reason.BadValue, "a message in a stream, or a direct reply, has no delay, priority, key or time to live of its own",
            "leave them out, or publish to a classic or quorum queue"),
        _ => new Problem(Reason.Internal),
    };

    /// <summary>Creates the <see cref="Problem"/> for a queue that exists with another type.</summary>
    public static Problem OtherType(string queue, QueueType type) =>
        new(Reason.SettingsDiffer, $"\"{queue}\" has the type {QueueDeclaration.NameOf(type)}")
        {
            Queue = queue,
            Setting = "type",
            Advice = "the type cannot change: create another queue",
        };

    /// <summary>Creates the <see cref="Problem"/> for an override that cannot act in a queue of a type.</summary>
    public static Problem IdleSetting(SettingRow row, QueueType type)
    {
        IEnumerable<string> ofStreams = SettingTable.Rows.Where(each => each.IsOf(QueueType.Stream)).Select(each => each.Name);
        (string what, string advice) = (row.IsOf(type), type) switch
        {
            (true, _) => ($"this value of {row.Name} needs {row.Needs!.Value.What}", "change both"),
            (_, QueueType.Quorum) => ($"only a classic queue has the setting {row.Name}",
                "leave it out; a quorum queue always has 32 priorities"),
            _ => ($"a stream does not have the setting {row.Name}", $"use only {string.Join(", ", ofStreams)}"),
        };
        return Problem.Of(Reason.BadValue, what, advice) with { Field = row.Name };
    }

    internal static Problem FieldOutsideLimits => Problem.Of(
        Reason.BadValue, "a field is outside its limits", "names, routing keys and patterns have at most 255 bytes");

    /// <summary>The exception for a refusal that a read has found, without a request to the engine.</summary>
    internal static ProblemException Refused(in RequestResult reply, QueueName queue) =>
        new(ProblemOf(reply, $"{queue}")! with { Refusal = reply.Refusal });

    /// <summary>The engine's reply does not have the role of the queue, so the name must tell it.</summary>
    private static Problem Locked(string queue) => MqttQueues.RoleByName(queue) switch
    {
        QueueRole.Session => Problem.Of(
            Reason.QueueLocked, $"\"{queue}\" is the session of an MQTT client, and only that client can use it",
            "bind your own queue to amq.topic; over HTTP you can browse, purge or delete the session"),
        QueueRole.SharedSubscription => Problem.Of(
            Reason.QueueLocked, $"\"{queue}\" is a shared subscription of MQTT, and only its members can use it",
            "bind your own queue to amq.topic; the subscription ends when its last member has left"),
        QueueRole.Retained => Problem.Of(
            Reason.QueueLocked, $"\"{queue}\" is reserved for the retained messages of MQTT",
            "publish and subscribe over MQTT; over HTTP an administrator can browse or delete the messages"),
        QueueRole.Ordinary => new Problem(Reason.QueueLocked, $"\"{queue}\""),
        _ => throw new UnreachableException(),
    };

    private static Problem LimitReached(in RequestResult reply)
    {
        if (reply.Scope == LimitScope.Trash)
        {
            return Problem.Of(
                Reason.MemoryFull, "this would take memory that the trash needs to keep its messages",
                "consume messages, or erase entries of the trash that you do not need, and try again");
        }

        var row = ResourceRow.Of(reply.Resource);
        bool isOwn = reply.Scope == LimitScope.VirtualHost;
        string? setting = isOwn ? row.LimitName : ClusterLimits.SettingOf(row);
        string limit = $"{reply.Limit} {(reply.Limit == 1 ? Plural.SingularOf(row.Unit) : row.Unit)}"
            + $"{(setting is null ? "" : $" ({setting})")}";
        bool isBudget = !isOwn && row.Resource == Resource.MemoryBytes;
        (Reason reason, string remedy) = row switch
        {
            _ when isBudget => (Reason.MemoryFull, Reason.FreeSpace),
            { IsSpace: true } => (Reason.ClusterFull, Reason.FreeSpace),
            { ClusterLimit: EngineLimit.MaxKeys } => (Reason.IdempotencyKeysFull, "try again later"),
            _ => (Reason.LimitReached, "delete some"),
        };
        string raise = isBudget ? "give the smallest node more memory"
            : $"raise the limit with raftmq {(isOwn ? "vhost" : "cluster")} limits";
        string what = reply.Scope switch
        {
            LimitScope.VirtualHost => $"the virtual host may have {limit}",
            LimitScope.VirtualHostShare => $"the last tenth of {limit} is kept for other virtual hosts",
            LimitScope.UserShare => $"the last tenth of {limit} is kept for other users",
            _ => $"the cluster may have {limit}",
        };
        return new Problem(reason, what)
        {
            Limit = reply.Limit,
            Setting = setting,
            Advice = setting is null ? remedy : $"{remedy}, or {raise}",
            RetryAfterSeconds = reason == Reason.IdempotencyKeysFull ? (int)Math.Max(1, (reply.RetryAfterMs + 999) / 1_000)
                : reason.RetryAfterSeconds,
        };
    }

    private static Problem OfTheQueue(Reason reason, string queue, in RequestResult reply, string what) => new(reason, what)
    {
        Queue = queue,
        Setting = SettingText.NameOf(reply.Setting),
        Limit = reason == Reason.SettingsDiffer ? null : reply.Limit,
    };

    private static Problem OfTheNode(Reason reason, LimitReached limit) => new(reason, NodeLimitText.Describe(limit))
    {
        Limit = limit.Value == 0 ? null : limit.Value,
        Setting = NodeLimitText.SettingOf(limit.Limit),
    };

    private static Problem OfTheCluster(Reason reason, EngineLimit limit, long value, string what) =>
        new(reason, what) { Limit = value, Setting = $"limits.{ClusterLimits.NameOf(limit)}" };

    /// <summary>Creates the <see cref="Problem"/> for a request that needs a leader while no leader is known.</summary>
    public static Problem NoLeader(NodeStatus status) => status.Phase switch
    {
        NodePhase.Recovering => new Problem(Reason.NotReady),
        NodePhase.Uninitialised when status.WaitingFor.Count > 0 => new Problem(
            Reason.NoLeader, $"the cluster has not been created yet; this node waits for {Plural.Nodes(status.WaitingFor)}"),
        NodePhase.OlderCopy when status.OlderCopy is { IsOtherHistory: true } =>
            new Problem(Reason.NotReady, "there are two histories; keep its data folder; its log and /v1/node say what to do"),
        NodePhase.OlderCopy =>
            new Problem(Reason.NotReady, "its data folder is an older copy; its log and /v1/node say what to do"),
        NodePhase.Standby => new Problem(Reason.Standby),
        NodePhase.Removed => new Problem(Reason.NotAMember),
        NodePhase.Uninitialised => new Problem(Reason.NoLeader, "the cluster has not been created yet"),
        _ => new Problem(Reason.NoLeader),
    };
}
