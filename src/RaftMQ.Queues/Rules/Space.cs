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

    /// <summary>Checks a new message: the limits of its queues, and then the shared ones.</summary>
    /// <param name="queues">The queues that get it, all of one virtual host. Without any, no space is needed.</param>
    /// <param name="bytes">Its length. It is stored once.</param>
    public RequestResult Check(List<Queue> queues, long bytes) => queues.Count == 0 ? default
        : CheckQueues(queues, bytes, mayDisplace: true) is { Refusal: not Refusal.None } full ? full
        : state.Check(queues[0].Host, Resource.Messages, _plannedInAll.Messages + queues.Count)
            is { Refusal: not Refusal.None } tooMany ? tooMany
        : state.Check(queues[0].Host, Resource.Bytes, _plannedInAll.Bytes + bytes);

    /// <summary>Checks a message that leaves one queue for others. It keeps its body, so only further copies count.</summary>
    /// <param name="queues">The queues that get it, at least one.</param>
    /// <param name="bytes">Its length.</param>
    /// <param name="mayDisplace">Whether a full queue that does not reject may give up other messages for it.</param>
    public RequestResult CheckMove(List<Queue> queues, long bytes, bool mayDisplace = true) =>
        CheckQueues(queues, bytes, mayDisplace) is { Refusal: not Refusal.None } full ? full
            : state.Check(queues[0].Host, Resource.Messages, queues.Count - 1);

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

    /// <summary>Forgets the plan.</summary>
    public void EndPlan()
    {
        _planned.Clear();
        _plannedInAll = default;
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
