using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Batches;
using RaftMQ.Replica.Capacity;

namespace RaftMQ.Replica.Requests;

/// <summary>
/// The requests of this node's clients. <see cref="OperationTracker"/> handles those that may
/// change the queues, this class the reads.
/// </summary>
internal sealed class RequestTracker
{
    private readonly ReplicaContext _context;
    private readonly ContentLoader _contents;
    private readonly Deadlines _deadlines = new();

    /// <summary>Creates the tracker.</summary>
    /// <param name="context">What all parts of the replica share.</param>
    /// <param name="batches">Brings requests into the log.</param>
    /// <param name="contents">Reads the contents of messages.</param>
    /// <param name="capacity">Decides whether there is space for a publish.</param>
    public RequestTracker(ReplicaContext context, BatchClient batches, ContentLoader contents, DiskCapacity capacity)
    {
        (_context, _contents) = (context, contents);
        Reads = new ReadTracker(context);
        Operations = new OperationTracker(context, _deadlines, Reads, batches, contents, capacity);
    }

    public ReadTracker Reads { get; }

    public OperationTracker Operations { get; }

    /// <summary>A client asks for something.</summary>
    public void Start(PendingRequest request)
    {
        if (request is PendingOperation operation)
        {
            Operations.Start(operation);
        }
        else if (request is IPendingRead { IsLocal: true })
        {
            ServeRead(request);
        }
        else if (_context.Refusal is { } outcome)
        {
            End(request, outcome);
        }
        else
        {
            _deadlines.Set(request, _context.NowMs + _context.Options.LeaderWaitMilliseconds);
            if (request is PendingMessages { IsLocal: true } messages)
            {
                Serve(messages);
            }
            else
            {
                Reads.Start(request);
            }
        }
    }

    /// <summary>The client has gone.</summary>
    public void Cancel(PendingRequest request)
    {
        if (request is PendingOperation operation)
        {
            Operations.Cancel(operation);
        }
        else if (!request.HasEnded)
        {
            End(request, RequestOutcome.Cancelled);
        }
    }

    /// <summary>Serves the reads whose index is applied.</summary>
    public void ServeReads()
    {
        while (Reads.TakeNext() is { } request)
        {
            if (request is PendingOperation take)
            {
                Operations.Serve(take);
                continue;
            }

            if (request is PendingMessages messages)
            {
                Serve(messages);
                continue;
            }

            _deadlines.Remove(request);
            ServeRead(request);
        }
    }

    /// <summary>Contents of messages were read from disk.</summary>
    public void OnLoaded(IReadOnlyList<ReadOnlyMemory<byte>> contents)
    {
        foreach ((IContentRequest request, TakenMessage[] messages) in _contents.OnLoaded(contents))
        {
            if (request is PendingOperation take)
            {
                Operations.OnLoaded(take, messages);
            }
            else if (request is DeadLetterHeaderSource headers)
            {
                headers.OnLoaded(messages);
            }
            else
            {
                End((PendingMessages)request, messages);
            }
        }
    }

    /// <summary>Ends the requests whose deadline has passed.</summary>
    public void OnTick()
    {
        while (_deadlines.TakeDue(_context.NowMs) is { } due)
        {
            if (due is PendingOperation operation)
            {
                Operations.Expire(operation);
            }
            else
            {
                bool wasAnswered = Reads.HasIndex(due) || due is PendingMessages { Index.Value: > 0 };
                End(due, wasAnswered ? RequestOutcome.NotReady : RequestOutcome.NoLeader);
            }
        }

        Reads.Retry();
    }

    /// <summary>Ends all requests, the oldest first.</summary>
    /// <param name="ifNotDone">How those end that were certainly not done.</param>
    public void EndAll(RequestOutcome ifNotDone)
    {
        foreach (PendingRequest request in _deadlines.ByAge())
        {
            if (request is PendingOperation operation)
            {
                Operations.GiveUp(operation, ifNotDone);
            }
            else
            {
                End(request, ifNotDone);
            }
        }
    }

    private void ServeRead(PendingRequest read)
    {
        ((IPendingRead)read).Serve(_context.Machine, _context.Applied.Index, _context.Core.Leader?.Node);
        _context.Ports.Complete(read);
    }

    private void Serve(PendingMessages request)
    {
        request.Find(_context.Machine, _context.Applied.Index);
        if (_contents.TryLoad(request) is { } messages)
        {
            End(request, messages);
        }
    }

    private void End(PendingMessages request, TakenMessage[] messages)
    {
        _deadlines.Remove(request);
        request.End(messages, _context.Core.Leader?.Node);
        _context.Ports.Complete(request);
    }

    private void End(PendingRequest read, RequestOutcome outcome)
    {
        _deadlines.Remove(read);
        Reads.Forget(read);
        read.Refuse(outcome, _context.Core.Leader?.Node);
        _context.Ports.Complete(read);
    }
}
