using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;

namespace RaftMQ.Replica.Requests;

/// <summary>
/// Linearizable reads without a log entry (thesis §6.4). A leader that has confirmed its leadership names an index. The read is
/// served as soon as this node has applied that index. Clients read on any node. A receive also needs a read before it may say
/// that its queue is empty.
/// </summary>
internal sealed class ReadTracker(ReplicaContext context, Deadlines deadlines, ContentLoader contents)
{
    /// <summary>The number of ended reads that may wait for their index before they are removed.</summary>
    private const int MaxEndedToServe = 16_384;

    private readonly Dictionary<ReadId, PendingRequest> _withoutIndex = [];
    private readonly PriorityQueue<PendingRequest, ulong> _toServe = new();
    private List<PendingRequest> _withoutLeader = [];

    /// <summary>Starts at a random number, so that a late reply to a previous process matches no read.</summary>
    private ulong _lastId = context.Options.Seed >> 1;

    /// <summary>How many requests in <see cref="_toServe"/> have ended already.</summary>
    private int _endedToServe;

    /// <summary>
    /// Reads whose index is not applied yet. The count includes ended reads: at most as many as the others, or
    /// <see cref="MaxEndedToServe"/>.
    /// </summary>
    public int ToServe => _toServe.Count;

    /// <summary>A client reads the queues, or messages with their payloads.</summary>
    public void Start(PendingRequest read)
    {
        if (read is IPendingRead { IsLocal: true })
        {
            ServeRead(read);
        }
        else if (context.Refusal is { } outcome)
        {
            End(read, outcome);
        }
        else
        {
            deadlines.Set(read, context.NowMs + context.Options.LeaderWaitMilliseconds);
            if (read is PendingMessages { IsLocal: true } messages)
            {
                ServeMessages(messages);
            }
            else
            {
                RequestIndex(read);
            }
        }
    }

    /// <summary>Serves the read of a client, whose index is applied.</summary>
    public void Serve(PendingRequest read)
    {
        if (read is PendingMessages messages)
        {
            ServeMessages(messages);
            return;
        }

        deadlines.Remove(read);
        ServeRead(read);
    }

    /// <summary>The deadline of a client's read has passed.</summary>
    public void Expire(PendingRequest read)
    {
        bool hasLeaderReplied = HasIndex(read) || read is PendingMessages { Index.Value: > 0 };
        End(read, hasLeaderReplied ? RequestOutcome.NotReady : RequestOutcome.NoLeader);
    }

    public void End(PendingMessages request, ReceivedMessage[] messages)
    {
        deadlines.Remove(request);
        request.End(messages, context.Core.Leader?.Node);
        context.Ports.Complete(request);
    }

    public void End(PendingRequest read, RequestOutcome outcome)
    {
        deadlines.Remove(read);
        Forget(read);
        read.Refuse(outcome, context.Core.Leader?.Node);
        context.Ports.Complete(read);
    }

    /// <summary>Asks the leader for an index, now or as soon as there is a leader.</summary>
    public void RequestIndex(PendingRequest request)
    {
        var read = new ReadId(++_lastId);
        if (!context.Core.RequestRead(read))
        {
            _withoutLeader.Add(request);
            return;
        }

        _withoutIndex.Add(read, request);
        request.Read = read;
    }

    /// <summary>Records which reads got their index, and which lost the leader that they had asked.</summary>
    public void Update(RaftOutput output)
    {
        foreach (ReadReady ready in output.ReadsReady)
        {
            if (_withoutIndex.Remove(ready.Read, out PendingRequest? request))
            {
                _toServe.Enqueue(request, ready.Index.Value);
            }
        }

        foreach (ReadId lost in output.ReadsLost)
        {
            if (_withoutIndex.Remove(lost, out PendingRequest? request))
            {
                request.Read = null;
                _withoutLeader.Add(request);
            }
        }
    }

    /// <summary>Takes the next read whose index is applied.</summary>
    /// <returns>Null if there is none.</returns>
    public PendingRequest? TakeNext()
    {
        while (_toServe.TryPeek(out PendingRequest? request, out ulong index) && index <= context.Applied.Index.Value)
        {
            _toServe.Dequeue();
            request.Read = null;
            if (!request.HasEnded)
            {
                return request;
            }

            _endedToServe--;
        }

        return null;
    }

    /// <summary>Asks again for the reads that found no leader.</summary>
    public void Retry()
    {
        if (_withoutLeader.Count == 0)
        {
            return;
        }

        List<PendingRequest> requests = _withoutLeader;
        _withoutLeader = [];
        foreach (PendingRequest request in requests)
        {
            if (!request.HasEnded)
            {
                RequestIndex(request);
            }
        }
    }

    /// <summary>Whether a request has its index and waits until this node has applied it.</summary>
    public bool HasIndex(PendingRequest request) => request.Read is { } read && !_withoutIndex.ContainsKey(read);

    /// <summary>
    /// Forgets the read of a request that ends. A request that has its index stays in the queue until it would be served, or
    /// until many ended ones have gathered. Otherwise a node that applies nothing, because its disk is full, would keep them all.
    /// </summary>
    public void Forget(PendingRequest request)
    {
        bool isToServe = request.Read is { } read && !_withoutIndex.Remove(read);
        request.Read = null;
        if (isToServe && ++_endedToServe > Math.Max(MaxEndedToServe, _toServe.Count / 2))
        {
            (PendingRequest Request, ulong Index)[] live =
                [.. _toServe.UnorderedItems.Where(item => item.Element != request && !item.Element.HasEnded)];
            _toServe.Clear();
            _toServe.EnqueueRange(live);
            _endedToServe = 0;
        }
    }

    private void ServeRead(PendingRequest read)
    {
        ((IPendingRead)read).Serve(context.Machine, context.Applied.Index, context.Core.Leader?.Node);
        context.Ports.Complete(read);
    }

    private void ServeMessages(PendingMessages request)
    {
        request.Find(context.Machine, context.Applied.Index);
        if (contents.TryLoad(request) is { } messages)
        {
            End(request, messages);
        }
    }
}
