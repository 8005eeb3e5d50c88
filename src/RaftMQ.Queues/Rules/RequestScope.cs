using System.Diagnostics.CodeAnalysis;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>What the rules know of the request that they carry out, and what it leads to.</summary>
internal sealed class RequestScope
{
    private readonly PriorityQueue<Queue, uint> _changed = new();

    /// <summary>The run of the batch; 0 if it has none.</summary>
    public uint Run { get; set; }

    /// <summary>The place of the request in its entry.</summary>
    public int Place { get; private set; }

    /// <inheritdoc cref="Entries.Request.Epoch"/>
    public uint? Epoch { get; private set; }

    /// <summary>Whether the request ends a session or a run. Returning their messages has the budget of a time step.</summary>
    public bool EndsSessions { get; set; }

    /// <summary>How many messages it added or settled: each allows more work.</summary>
    public int Messages { get; set; }

    /// <summary>The steps of <see cref="Queues.Work"/> that the request has taken.</summary>
    public long Work { get; set; }

    /// <summary>The steps that dead letters may still take. The last one may take more.</summary>
    public long DeadLetterWork { get; private set; }

    /// <summary>Whether a dead letter had to wait because <see cref="DeadLetterWork"/> was spent.</summary>
    public bool HasPostponed { get; set; }

    public EngineResults Results { get; set; } = new();

    public void Begin(int place, uint? epoch)
    {
        (Place, Epoch, EndsSessions) = (place, epoch, false);
        Messages = 0;
        Work = Queues.Work.Request;
        _changed.Clear();
    }

    public void AllowDeadLetters(long work) => (DeadLetterWork, HasPostponed) = (work, false);

    /// <summary>Counts the steps of a dead letter. Those of its copies are counted as they are made.</summary>
    public void SpendOnDeadLetter(long steps) => DeadLetterWork -= steps;

    /// <summary>Takes the queue with the lowest number among those that changed.</summary>
    public bool TryTakeChanged([NotNullWhen(true)] out Queue? queue)
    {
        bool found = _changed.TryDequeue(out queue, out _);
        if (found)
        {
            queue!.IsChanged = false;
        }

        return found;
    }

    /// <summary>Has a queue served after the request.</summary>
    public void Change(Queue queue)
    {
        if (!queue.IsChanged)
        {
            queue.IsChanged = true;
            _changed.Enqueue(queue, queue.Id);
        }
    }
}
