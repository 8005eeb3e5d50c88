namespace RaftMQ.Queues.Limits;

/// <summary>
/// Checks whether queues and the cluster have space for a message. A transaction first records the messages that it will add and
/// remove (the plan). The checks count the planned changes as if they were already made.
/// </summary>
internal sealed class Space(EngineState state)
{
    /// <summary>
    /// Due messages may exceed the limits for publishes by 5 %. That is half of the 10 % that <see cref="SharedLimit"/> keeps for
    /// other virtual hosts.
    /// </summary>
    private const int DueHeadroomDivisor = 20;

    private readonly Dictionary<Queue, (long Messages, long Bytes)> _planned = [];
    private (long Messages, long Bytes) _plannedInAll;

    /// <summary>
    /// The memory that the publishes of the transaction will add, and the memory that its settle operations will free, in bytes.
    /// </summary>
    private (long Added, long Freed) _plannedMemory;

    /// <summary>Whether the transaction accepts a message, so that its publishes are a move.</summary>
    private bool _plansAcceptance;

    /// <inheritdoc cref="Transaction.UsesHeadroom"/>
    public bool UsesHeadroom { get; set; }

    /// <summary>Whether the shared limits were checked for the current messages together, and are not checked again.</summary>
    public bool IsGranted { get; set; }

    public int PlannedQueues => _planned.Count;

    /// <summary>
    /// An upper bound for the memory that a message adds if it is stored in these queues, in bytes of <see cref="Footprint"/>.
    /// </summary>
    /// <param name="countsGroup">False if the caller counts the memory of groups itself.</param>
    public static long MemoryBytesOf(List<Queue> queues, Origin? origin, bool countsGroup = true)
    {
        long bytes = queues.Count > 1 ? Footprint.SharedBody : 0;
        foreach (Queue queue in queues)
        {
            bytes += queue.Messages.BytesOfNext + (origin is null ? 0 : origin.ReferenceBytes + origin.MemoryBytes);
            if (queue.Traits.Keys == ReplacingKey.Topic)
            {
                // The message gets a key and a shared body there, and the first message creates the queue.
                bytes += Footprint.MessageKey + (2 * QueueName.MaxBytes) + Footprint.SharedBody
                    + (queue.NextSequence == 1 ? QueueTable.MemoryBytesOf(queue.Name, queue.Layers) : 0);
            }

            if (queue.StoresGroups && countsGroup)
            {
                bytes += queue.Messages.Groups is { Count: > 0 } ? Footprint.GroupMember : QueueGroups.BytesOf(1);
            }
        }

        return bytes;
    }

    /// <summary>Whether the queue, when full, dead-letters the messages that it refuses.</summary>
    public static bool DeadLettersRefused(Queue queue) =>
        queue.Settings is { Overflow: QueueOverflow.RejectAndDeadLetter, DeadLetters: not null };

    /// <summary>Checks whether the limits of a queue admit a message with a body of this length.</summary>
    /// <param name="isStrict">See <see cref="Publish.IsStrict"/>.</param>
    /// <param name="replaced">The messages that leave the queue for the new one, and the bytes of their bodies.</param>
    public RequestResult CheckQueue(
        Queue queue, long bodyLength, bool isStrict = false, (long Messages, long Bytes) replaced = default)
    {
        if ((isStrict || queue.Traits.RefusesOversized) && bodyLength > queue.Settings.MaxBytes)
        {
            return Full(queue, Refusal.MessageTooLarge, QueueSetting.MaxBytes);
        }

        (long messages, long bytes) = _planned.Count == 0 ? default : _planned.GetValueOrDefault(queue);
        QueueSetting limit = queue.RefusingLimit(bodyLength, (messages - replaced.Messages, bytes - replaced.Bytes));
        return limit == QueueSetting.None ? default : Full(queue, Refusal.QueueFull, limit);
    }

    /// <summary>Checks the shared limits for a new message.</summary>
    /// <param name="queues">The target queues, all in one virtual host. If the list is empty, no space is needed.</param>
    /// <param name="bytes">The length of the message, which is stored only once.</param>
    /// <param name="memoryBytes">The memory that the message adds to the state.</param>
    public RequestResult Check(List<Queue> queues, long bytes, long memoryBytes) =>
        queues.Count == 0 || IsGranted ? default : Check(queues[0].Host, queues.Count, bytes, memoryBytes);

    /// <summary>Checks the shared limits for a new message that goes to so many queues.</summary>
    public RequestResult Check(VirtualHostState host, int copies, long bytes, long memoryBytes)
    {
        long messages = _plannedInAll.Messages + copies;
        if (state.Check(host, Resource.Messages, messages, usesHeadroom: UsesHeadroom) is { IsRefused: true } tooMany)
        {
            return tooMany;
        }

        long allBytes = _plannedInAll.Bytes + bytes;
        if (state.Check(host, Resource.Bytes, allBytes, usesHeadroom: UsesHeadroom) is { IsRefused: true } tooLarge)
        {
            return tooLarge;
        }

        // The memory of a new message is an upper bound. So each result seems to need more than its input frees.
        return UsesHeadroom && messages <= 0 ? CheckMemory(host, memoryBytes, Growth.Definition) : CheckMemory(host, memoryBytes);
    }

    /// <summary>Checks the memory that a publish adds, together with that of the transaction so far.</summary>
    public RequestResult CheckMemory(VirtualHostState host, long memoryBytes)
    {
        Growth growth = _plansAcceptance || UsesHeadroom ? Growth.Move : Growth.Publish;
        return IsGranted ? default : CheckMemory(host, memoryBytes, growth);
    }

    /// <summary>Notes leave the same reserve as a publish, and the memory that their transaction has planned.</summary>
    public bool HasMemoryForNotes(VirtualHostState host, long bytes) =>
        bytes <= 0 || !state.CheckMemory(host, bytes + _plannedMemory.Added, Growth.Publish).IsRefused;

    /// <summary>Checks the shared limits for a message that moves to other queues. Only additional copies count.</summary>
    /// <param name="queues">The target queues, at least one.</param>
    /// <param name="message">The message before the move.</param>
    /// <param name="origin">The origin of the message in the target queues.</param>
    /// <param name="moreBytes">The memory for the deduplication id, and for places on waiting lists.</param>
    /// <param name="isDue">Whether the message comes from a delay queue.</param>
    /// <remarks>
    /// All messages could wait for space in a retry queue or in an exchange, while no consumer gets a message and frees space.
    /// Two rules prevent this deadlock. Due messages may slightly exceed the limit of messages. And a move to queues that have
    /// no message for their consumers may use more of the memory reserve.
    /// </remarks>
    public RequestResult CheckMove(List<Queue> queues, in Message message, Origin? origin, long moreBytes = 0, bool isDue = false)
    {
        VirtualHostState host = queues[0].Host;
        bool areIdle = (isDue || queues.Count == 1)
            && queues.TrueForAll(to => to.Messages.Count == to.Messages.DeadLetters + to.Messages.Retried + to.Messages.Parked);
        RequestResult refused = host.Info.IsDeleted ? new RequestResult { Refusal = Refusal.NoSuchVirtualHost }
            : CheckCopies(host, queues, isDue);
        long freed = Footprint.Message + (message.HasOrigin ? Footprint.OriginReference : 0);
        long bytes = MemoryBytesOf(queues, origin) + moreBytes - freed + _plannedMemory.Added;
        return refused.IsRefused ? refused
            : state.CheckMemory(host, bytes, areIdle ? Growth.Definition : Growth.Move);
    }

    /// <summary>Whether a queue is within its limits with one more message, whatever its overflow mode.</summary>
    public static bool HasSpaceFor(Queue queue, in Message message) =>
        queue.ExceededLimit(1, message.BodyLength) == QueueSetting.None;

    /// <summary>Counts a message that a transaction will add to a queue, or remove.</summary>
    /// <param name="messages">1 for an added message, −1 for a removed message. A delivered message does not count towards
    /// the limits of its queue, so settling it frees no space there.</param>
    /// <param name="length">The length of the message's content.</param>
    /// <param name="countsBody">Whether the bytes also count for the virtual host.</param>
    public void Plan(Queue queue, int messages, long length, long bodyLength, bool countsBody)
    {
        (long Messages, long Bytes) planned = _planned.GetValueOrDefault(queue);
        int inQueue = Math.Max(messages, 0);
        _planned[queue] = (planned.Messages + inQueue, planned.Bytes + (inQueue * bodyLength));
        _plannedInAll = (_plannedInAll.Messages + messages, _plannedInAll.Bytes + (countsBody ? messages * length : 0));
    }

    /// <summary>Counts the memory that a transaction will free by accepting a message.</summary>
    public void PlanAcceptance(Queue queue)
    {
        _plansAcceptance = true;
        PlanMemory(queue.Messages.OwesPrepayment ? 0 : -Footprint.Message);
    }

    /// <summary>Counts memory that a transaction will add, or free if it is negative.</summary>
    public void PlanMemory(long bytes) =>
        _plannedMemory = (_plannedMemory.Added + Math.Max(bytes, 0), _plannedMemory.Freed - Math.Min(bytes, 0));

    /// <summary>Forgets the planned messages. Their memory stays reserved, so that dead letters cannot use it.</summary>
    public void EndPlan()
    {
        _planned.Clear();
        _plannedInAll = default;
    }

    /// <summary>Forgets the planned memory.</summary>
    public void EndReservation()
    {
        _plannedMemory = default;
        _plansAcceptance = false;
    }

    private RequestResult CheckMemory(VirtualHostState host, long memoryBytes, Growth growth) =>
        state.CheckMemory(host, memoryBytes + _plannedMemory.Added - _plannedMemory.Freed, growth);

    /// <summary>Checks the limits of messages for the additional copies of a message that moves.</summary>
    private RequestResult CheckCopies(VirtualHostState host, List<Queue> queues, bool isDue)
    {
        int copies = queues.Count - 1;
        if (!isDue || !state.Features.LimitsDueMessages)
        {
            return state.Check(host, Resource.Messages, copies, factor: isDue ? 2 : 1);
        }

        long used = host.Used(Resource.Messages);
        long ownLimit = host.Info.Limits[Resource.Messages] ?? long.MaxValue;
        long free = state.Limits.MaxMessages - state.VirtualHosts.Used(Resource.Messages);

        // The new copies do not count for the host's own limit, so that even a small limit admits one message of any fan-out.
        bool hasHeadroom = used - ownLimit <= ownLimit / DueHeadroomDivisor
            && free - copies >= (used + free) / DueHeadroomDivisor;

        // A host can be far above a limit: the limit was lowered, or other hosts have grown. Its consumers must still get
        // messages, because only they can free space. Copies for full queues stay in the delay queue, so they would not help.
        bool consumersStarve = used - host.InDelayQueues <= Math.Min(ownLimit, free) / DueHeadroomDivisor
            && copies <= SharedLimit.ShareOf(free, usedByOthers: 0) && !queues.Exists(queue => queue.IsDelayQueue);
        return hasHeadroom || consumersStarve ? default : state.Check(host, Resource.Messages, copies);
    }

    private static RequestResult Full(Queue queue, Refusal refusal, QueueSetting setting) => new()
    {
        Refusal = refusal,
        Setting = setting,
        Limit = queue.Settings[setting]!.Value,
        FullQueue = queue.Name.ToString(),
    };
}
