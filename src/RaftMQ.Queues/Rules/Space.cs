using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>
/// Checks whether queues and the cluster have space for a message. A transaction first plans what
/// it adds and removes.
/// </summary>
internal sealed class Space(EngineState state)
{
    private readonly Dictionary<Queue, (long Messages, long Bytes)> _planned = [];
    private (long Messages, long Bytes) _plannedInAll;

    /// <summary>The memory of the planned publishes, and what the planned settles free.</summary>
    private (long Added, long Freed) _plannedMemory;

    /// <summary>How many queues a transaction changes.</summary>
    public int PlannedQueues => _planned.Count;

    /// <summary>The most <see cref="Footprint"/> that a message adds in these queues.</summary>
    public static long MemoryBytesOf(List<Queue> queues, Origin? origin)
    {
        long bytes = queues.Count > 1 ? Footprint.SharedBody : 0;
        foreach (Queue queue in queues)
        {
            bytes += queue.Messages.BytesOfNext + (origin is null ? 0 : Footprint.OriginReference + origin.MemoryBytes);
        }

        return bytes;
    }

    /// <summary>Checks a new message: the limits of its queues, and then the shared ones.</summary>
    /// <param name="queues">The queues that get it, all of one virtual host. Without any, no space is needed.</param>
    /// <param name="bytes">Its length. It is stored once.</param>
    /// <param name="memoryBytes">What it adds to the state.</param>
    public RequestResult Check(List<Queue> queues, long bytes, long memoryBytes) => queues.Count == 0 ? default
        : CheckQueues(queues, bytes, mayDisplace: true) is { Refusal: not Refusal.None } full ? full
        : state.Check(queues[0].Host, Resource.Messages, _plannedInAll.Messages + queues.Count)
            is { Refusal: not Refusal.None } tooMany ? tooMany
        : state.Check(queues[0].Host, Resource.Bytes, _plannedInAll.Bytes + bytes) is { Refusal: not Refusal.None } large ? large
        : state.CheckMemory(
            queues[0].Host,
            memoryBytes + _plannedMemory.Added - _plannedMemory.Freed,
            _plannedMemory.Freed > 0 ? Growth.Move : Growth.Publish);

    /// <summary>Checks a message that leaves one queue for others. It keeps its body, so only further copies count.</summary>
    /// <param name="queues">The queues that get it, at least one.</param>
    /// <param name="message">The message as it was.</param>
    /// <param name="origin">Its origin in these queues.</param>
    /// <param name="mayDisplace">Whether a full queue that does not reject may give up other messages for it.</param>
    public RequestResult CheckMove(List<Queue> queues, in Message message, Origin? origin, bool mayDisplace = true) =>
        CheckQueues(queues, message.Length, mayDisplace) is { Refusal: not Refusal.None } full ? full
            : queues[0].Host.Info.IsDeleted ? new RequestResult { Refusal = Refusal.NoSuchVirtualHost }
            : state.Check(queues[0].Host, Resource.Messages, queues.Count - 1) is { Refusal: not Refusal.None } tooMany ? tooMany
            : CheckMemoryOfMove(queues, message, origin);

    /// <summary>Whether one more message of this length makes a queue give one up.</summary>
    public static bool WouldDisplace(Queue queue, long bytes) => queue.Settings.Overflow != QueueOverflow.Reject
        && (queue.Messages.Waiting >= queue.Settings.MaxMessages
            || queue.Messages.WaitingBytes + bytes > queue.Settings.MaxBytes);

    /// <summary>Counts a message that a transaction will add to a queue, or remove.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="messages">1 or −1.</param>
    /// <param name="bytes">Its length; negative if it is removed.</param>
    /// <param name="countsBody">Whether the bytes also count for the virtual host.</param>
    public void Plan(Queue queue, int messages, long bytes, bool countsBody)
    {
        (long Messages, long Bytes) planned = _planned.GetValueOrDefault(queue);
        _planned[queue] = (planned.Messages + messages, planned.Bytes + bytes);
        _plannedInAll = (_plannedInAll.Messages + messages, _plannedInAll.Bytes + (countsBody ? bytes : 0));
    }

    /// <summary>Counts memory that a transaction will add, or free if it is negative.</summary>
    public void PlanMemory(long bytes) =>
        _plannedMemory = (_plannedMemory.Added + Math.Max(bytes, 0), _plannedMemory.Freed - Math.Min(bytes, 0));

    /// <summary>Forgets the planned messages. Their memory stays reserved, so that dead letters cannot take it.</summary>
    public void EndPlan()
    {
        _planned.Clear();
        _plannedInAll = default;
    }

    /// <summary>Forgets the planned memory.</summary>
    public void EndReservation() => _plannedMemory = default;

    /// <summary>
    /// An idle queue gets one message from the next reserve. Otherwise all messages of a retry cycle could wait for memory, and
    /// no consumer could free any.
    /// </summary>
    private RequestResult CheckMemoryOfMove(List<Queue> queues, in Message message, Origin? origin)
    {
        long freed = Footprint.Message + (message.HasOrigin ? Footprint.OriginReference : 0);
        long bytes = MemoryBytesOf(queues, origin) - freed + _plannedMemory.Added;
        bool isIdle = queues is [{ Messages: var target }] && target.Count == target.DeadLetters + target.Parked;
        return state.CheckMemory(queues[0].Host, bytes, isIdle ? Growth.Definition : Growth.Move);
    }

    private RequestResult CheckQueues(List<Queue> queues, long bytes, bool mayDisplace)
    {
        foreach (Queue queue in queues)
        {
            if (Check(queue, bytes, mayDisplace) is { Refusal: not Refusal.None } full)
            {
                return full with { FullQueue = queue.Name.ToString() };
            }
        }

        return default;
    }

    private RequestResult Check(Queue queue, long bytes, bool mayDisplace)
    {
        QueueSettings settings = queue.Settings;
        bool rejects = !mayDisplace || settings.Overflow == QueueOverflow.Reject;
        (long Messages, long Bytes) planned = _planned.Count == 0 ? default : _planned.GetValueOrDefault(queue);
        return bytes > settings.MaxBytes ? Full(Refusal.MessageTooLarge, QueueSetting.MaxBytes, settings.MaxBytes.Value)
            : rejects && queue.Messages.Waiting + planned.Messages >= settings.MaxMessages
                ? Full(Refusal.QueueFull, QueueSetting.MaxMessages, settings.MaxMessages.Value)
            : rejects && queue.Messages.WaitingBytes + planned.Bytes + bytes > settings.MaxBytes
                ? Full(Refusal.QueueFull, QueueSetting.MaxBytes, settings.MaxBytes.Value)
            : default;
    }

    private static RequestResult Full(Refusal refusal, QueueSetting setting, long limit) =>
        new() { Refusal = refusal, Setting = setting, Limit = limit };
}
