namespace RaftMQ.Replica.Requests;

/// <summary>
/// Holds the readers that wait at the end of a stream. They need no log entry. A new message wakes all readers of its stream.
/// </summary>
internal sealed class StreamPolls(ReplicaContext context, Deadlines deadlines)
{
    private readonly Dictionary<uint, LinkedList<PendingStreamPoll>> _byStream = new(KeyedHash.ComparerOf<uint>());

    public bool Any => _byStream.Count > 0;

    public void Start(PendingStreamPoll poll)
    {
        if (context.Refusal is not null || HasChanged(poll))
        {
            End(poll, context.Refusal ?? RequestOutcome.Replied);
            return;
        }

        if (!_byStream.TryGetValue(poll.Stream, out LinkedList<PendingStreamPoll>? polls))
        {
            _byStream.Add(poll.Stream, polls = new LinkedList<PendingStreamPoll>());
        }

        poll.Place = polls.AddLast(poll);
        deadlines.Set(poll, context.NowMs + poll.WaitMs);
    }

    /// <summary>Wakes the readers of a queue, if it is a stream that has grown. They all wait for the same offset.</summary>
    public void Wake(uint queue)
    {
        while (_byStream.GetValueOrDefault(queue)?.First!.Value is { } poll && HasChanged(poll))
        {
            End(poll, RequestOutcome.Replied);
        }
    }

    public void EndAll(RequestOutcome outcome)
    {
        PendingStreamPoll[] all = Any ? [.. _byStream.OrderBy(stream => stream.Key).SelectMany(stream => stream.Value)] : [];
        foreach (PendingStreamPoll poll in all)
        {
            End(poll, outcome);
        }
    }

    public void End(PendingStreamPoll poll, RequestOutcome outcome)
    {
        if (poll.Place is { List: { } polls } place)
        {
            polls.Remove(place);
            if (polls.Count == 0)
            {
                _byStream.Remove(poll.Stream);
            }
        }

        deadlines.Remove(poll);
        poll.Refuse(outcome, context.Core.Leader?.Node);
        context.Ports.Complete(poll);
    }

    /// <summary>Also true if the stream cannot be read. The next read of the client then fails with the same error.</summary>
    private bool HasChanged(PendingStreamPoll poll) =>
        !context.TryRead(poll.Stream, static (queues, stream) => queues.FindStream(stream)?.NextOffset, out long? next)
        || next != poll.NextOffset;
}

/// <summary>
/// Waits until this node has applied a new message of a stream. <see cref="RequestOutcome.Replied"/> means that the reader should
/// read again: the stream has changed, or the time is over.
/// </summary>
/// <param name="stream">The id of the queue.</param>
/// <param name="nextOffset">
/// The end of the stream at the reader's last read. If it has moved since, the request ends at once, so no wake-up is lost.
/// </param>
public sealed class PendingStreamPoll(uint stream, long nextOffset, int waitMs) : PendingRequest<RequestOutcome>
{
    private RequestOutcome? _outcome;

    public override RequestOutcome Result => _outcome!.Value;

    public override bool HasEnded => _outcome is not null;

    /// <summary>The result only wakes the reader, whose next read waits.</summary>
    internal override bool MayLeaveEarly => true;

    internal uint Stream => stream;

    internal long NextOffset => nextOffset;

    internal int WaitMs => waitMs;

    internal LinkedListNode<PendingStreamPoll>? Place { get; set; }

    public override void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default)
    {
        Invariant.Require(_outcome is null, "a request ends once");
        _outcome = outcome;
    }
}
