namespace RaftMQ.Queues.Apply;

/// <summary>The last run of each node that has ever been in the cluster.</summary>
internal sealed class RunTable
{
    private readonly List<NodeRunInfo> _runs = [];

    public uint NextId { get; set; } = 1;

    /// <summary>
    /// The last run of each node. The list is in the order in which the nodes first opened a run; a node's later run replaces its
    /// earlier run at the same index.
    /// </summary>
    public IReadOnlyList<NodeRunInfo> InOrder => _runs;

    /// <summary>The latest watermark of all runs; derived.</summary>
    public RedeliveryWatermark Watermark { get; private set; }

    public NodeRunInfo? FindNode(uint node) => At(_runs.FindIndex(run => run.Node == node));

    public NodeRunInfo? FindRun(uint id) => At(IndexOf(id));

    public void Set(NodeRunInfo run)
    {
        Watermark = run.Watermark.Entry > Watermark.Entry ? run.Watermark : Watermark;
        int index = _runs.FindIndex(existing => existing.Node == run.Node);
        if (index < 0)
        {
            _runs.Add(run);
        }
        else
        {
            _runs[index] = run;
        }
    }

    /// <summary>
    /// Records <paramref name="batch"/> as the last batch of a run. Returns false if the run is not live, or if the batch number
    /// is not the next in sequence.
    /// </summary>
    public bool TryAdvance(uint id, ulong batch)
    {
        int index = IndexOf(id);
        if (index < 0 || _runs[index].HasEnded || _runs[index].LastBatch + 1 != batch)
        {
            return false;
        }

        _runs[index] = _runs[index] with { LastBatch = batch };
        return true;
    }

    private int IndexOf(uint id)
    {
        // Use a plain loop to avoid allocating a delegate, because this method is called for each batch.
        for (int i = 0; i < _runs.Count; i++)
        {
            if (_runs[i].Id == id)
            {
                return i;
            }
        }

        return -1;
    }

    private NodeRunInfo? At(int index) => index < 0 ? null : _runs[index];
}
