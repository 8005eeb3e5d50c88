using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Members;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Replica.Batches;

/// <summary>
/// Everything that brings entries for the queues into the log: the batches of this node's clients,
/// and on the leader the batches of all nodes, the time, the memory limit, and the ends of runs.
/// </summary>
internal sealed class EntrySources
{
    private readonly BatchIntake _intake;
    private readonly LogTimer _timer;

    public EntrySources(ReplicaContext context, DiskCapacity capacity, PeerDirectory peers, ContentLoader contents)
    {
        _intake = new BatchIntake(context, capacity);
        _timer = new LogTimer(context, new DeadLetterHeaderSource(context, contents, capacity));
        LostRuns = new LostRuns(context, peers);
        MemoryLimit = new MemoryLimit(context);
        Own = new BatchClient(context, _intake);
    }

    /// <summary>The batches of this node's clients.</summary>
    public BatchClient Own { get; }

    public LostRuns LostRuns { get; }

    public MemoryLimit MemoryLimit { get; }

    /// <inheritdoc cref="BatchIntake.Receive"/>
    public string? Receive(BatchMessage batch) => _intake.Receive(batch.From, batch.Entry);

    public void Update()
    {
        // First, because requests may leave no room for others in the log.
        MemoryLimit.Update();
        _timer.Update();
        Own.Update();
        _intake.Update();
    }

    public void OnTick()
    {
        Own.OnTick();
        _timer.OnTick();
        LostRuns.OnTick();
    }
}
