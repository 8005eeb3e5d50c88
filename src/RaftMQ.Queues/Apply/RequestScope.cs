namespace RaftMQ.Queues.Apply;

/// <summary>The context of the current request: its run, its budgets, its results and the queues that it changed.</summary>
internal sealed class RequestScope
{
    private readonly PriorityQueue<Queue, uint> _changed = new();

    /// <summary>The run of the batch; 0 if the batch has no run.</summary>
    public uint Run { get; set; }

    public int Place { get; private set; }

    /// <inheritdoc cref="Entries.Request.Epoch"/>
    public uint? Epoch { get; private set; }

    /// <inheritdoc cref="Entries.Request.Fence"/>
    public uint Fence { get; private set; }

    /// <summary>
    /// Whether the request ends a session or a run. Such a request gets the same large budget as AdvanceTime, because it may
    /// return many messages.
    /// </summary>
    public bool EndsSessions { get; set; }

    public bool HasKey { get; set; }

    /// <summary>
    /// Whether the engine is storing the message of a plain publish: one that is in no transaction, and has neither a key nor a
    /// deduplication id. False for all that the publish causes afterwards, such as dead letters.
    /// </summary>
    public bool IsStoringPlainPublish { get; set; }

    /// <summary>How many messages the request added or settled. Each message raises the budget.</summary>
    public int Messages { get; set; }

    /// <summary>The steps of <see cref="Limits.Work"/> that the request has taken.</summary>
    public long Work { get; set; }

    /// <summary>
    /// The steps that the request may still spend on dead letters. The last dead letter may take more steps than are left.
    /// </summary>
    public long DeadLetterWork { get; private set; }

    /// <summary>Whether a dead letter had to wait because <see cref="DeadLetterWork"/> was spent.</summary>
    public bool HasPostponed { get; set; }

    public EngineResults Results { get; set; } = new();

    public void Begin(int place, uint? epoch, uint fence = 0)
    {
        Place = place;
        Epoch = epoch;
        Fence = fence;
        EndsSessions = false;
        Messages = 0;
        Work = Limits.Work.Request;
        _changed.Clear();
    }

    public void AllowDeadLetters(long work) => (DeadLetterWork, HasPostponed) = (work, false);

    /// <summary>
    /// Subtracts the steps of a dead letter from <see cref="DeadLetterWork"/>. This method does not add to <see cref="Work"/>:
    /// the steps for the copies in the target queues are added there when the copies are made.
    /// </summary>
    public void SpendOnDeadLetter(long steps) => DeadLetterWork -= steps;

    /// <summary>Dequeues the changed queue with the lowest id.</summary>
    public bool TryTakeChanged([NotNullWhen(true)] out Queue? queue)
    {
        bool found = _changed.TryDequeue(out queue, out _);
        if (found)
        {
            queue!.IsChanged = false;
        }

        return found;
    }

    /// <summary>Marks a queue to be served after the request.</summary>
    public void Change(Queue queue)
    {
        if (!queue.IsChanged)
        {
            queue.IsChanged = true;
            _changed.Enqueue(queue, queue.Id);
        }
    }
}
