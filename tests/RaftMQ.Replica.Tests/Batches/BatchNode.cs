using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Batches;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>A node with its state, and the process that runs on it.</summary>
internal sealed class BatchNode
{
    private readonly BatchCluster _cluster;
    private readonly EngineResults _results = new();
    private ProcessRun _run;
    private uint _openRun;
    private long _nextProposalMs;
    private int _published;

    public BatchNode(uint id, BatchCluster cluster)
    {
        (Id, _cluster) = (id, cluster);
        (_run, Sender) = NewProcess();
    }

    public uint Id { get; }

    public QueueEngine Engine { get; } = new();

    public BatchOrder Order { get; } = new();

    public BatchWindow<TestRequest> Sender { get; private set; }

    public int Applied { get; private set; }

    /// <summary>The names of the requests with a result, in the order of their results.</summary>
    public List<string> Done { get; } = [];

    /// <summary>The names of the requests that nobody waits for any more.</summary>
    public HashSet<string> Unknown { get; } = [];

    public bool IsIdle => !Sender.HasSent && Sender.Waiting.Count == 0 && _openRun != 0;

    public uint? LiveRunOf(uint node) => Engine.LastRunOf(node) is { HasEnded: false } run ? run.Id : null;

    public void Publish(int bytes)
    {
        string name = $"{Id}:{++_published}";
        Sender.Waiting.Add(new TestRequest(name, BatchCluster.PublishOf(name, bytes)));
    }

    public void EndTurn()
    {
        if (_openRun == 0 && _cluster.NowMs >= _nextProposalMs)
        {
            _nextProposalMs = _cluster.NowMs + BatchCluster.RetryMs;
            _cluster.SendToLeader(BatchWriter.Alone(_run.Proposal(Engine.LastRunOf(Id))));
        }

        Sender.OnTick(_cluster.NowMs, BatchCluster.RetryMs);
        Sender.Send(_cluster.NowMs);
    }

    /// <summary>As a leader: whether to append an entry that a node has sent.</summary>
    public bool Accepts(ReadOnlyMemory<byte> entry)
    {
        Batch.TryRead(entry, out Batch batch).ShouldBeTrue();
        bool isNext = batch.Run == 0 || Order.IsNext(Engine.FindRun(batch.Run), batch.Number);
        if (isNext)
        {
            Order.OnAppended(batch.Run, batch.Number);
        }

        return isNext;
    }

    /// <summary>Applies the next committed entry.</summary>
    /// <returns>Whether there was an entry to apply.</returns>
    public bool ApplyNext()
    {
        if (!_cluster.TryGetCommitted(Applied, out byte[] entry))
        {
            return false;
        }

        Applied++;
        Engine.Apply(new CommittedEntry((ulong)Applied, Applied, entry), _results);
        Batch.TryRead(entry, out Batch batch).ShouldBeTrue();
        if (batch.Run != 0 && Engine.FindRun(batch.Run) is { HasEnded: false })
        {
            _results.IsSkipped.ShouldBeFalse("the log of a live run has no batch twice and no gap");
        }

        if (batch.Run != 0 && batch.Run == _openRun && !_results.IsSkipped)
        {
            Complete(Sender.OnApplied(_results, _cluster.NowMs));
        }

        UpdateRun();
        return true;
    }

    /// <summary>Restarts the process with the same state.</summary>
    public void Restart()
    {
        Unknown.UnionWith(Sender.Sent.Select(request => request.Name));
        (_run, Sender) = NewProcess();
        (_openRun, _nextProposalMs) = (0, 0);
    }

    private (ProcessRun Run, BatchWindow<TestRequest> Sender) NewProcess()
    {
        var sender = new BatchWindow<TestRequest>(_cluster.SendToLeader, BatchWriter.DefaultMaxBytes);
        sender.Waiting.Add(new TestRequest(string.Empty, BatchCluster.Declaration()));
        return (new ProcessRun(Id, _cluster.NextNonce()), sender);
    }

    private void Complete(IReadOnlyList<BatchPart<TestRequest>> requests)
    {
        _results.Requests.Count.ShouldBe(requests.Count);
        for (int i = 0; i < requests.Count; i++)
        {
            _results.Requests[i].Refusal.ShouldBe(Refusal.None);
            Done.Add(requests[i].Request.Name);
        }
    }

    private void UpdateRun()
    {
        _run.Update(Engine.LastRunOf(Id));
        _run.IsReplaced.ShouldBeFalse();
        if (_run.Id == _openRun)
        {
            return;
        }

        if (_openRun != 0)
        {
            Sender.End();
        }

        _openRun = _run.Id;
        if (_openRun != 0)
        {
            Sender.Begin(_openRun);
        }
    }
}
