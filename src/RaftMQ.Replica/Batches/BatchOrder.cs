using RaftMQ.Queues;
using RaftMQ.Queues.Entries;

namespace RaftMQ.Replica.Batches;

/// <summary>
/// Decides which batches a leader appends: only the next one of each run. So the log has no batch twice and no gap, however often
/// nodes send their batches.
/// </summary>
internal sealed class BatchOrder
{
    private readonly Dictionary<uint, ulong> _appended = [];

    /// <summary>
    /// This node leads a new term. It may only append batches when it has applied the first entry of this term: then the state
    /// contains all batches that earlier leaders have committed.
    /// </summary>
    public void BeginTerm() => _appended.Clear();

    /// <summary>Whether a batch is the next one of its run.</summary>
    /// <param name="run">The batch's run in the state of this node, or null if there is none.</param>
    /// <param name="number">The batch's sequence number in the run.</param>
    public bool IsNext(RunInfo? run, ulong number) =>
        run is { HasEnded: false } live && number == LastOf(live) + 1;

    /// <summary>
    /// Whether a batch is further ahead than a node may send. Then its node has applied a cut that this node has not.
    /// </summary>
    public static bool FollowsCut(RunInfo? run, ulong number) =>
        run is { HasEnded: false } live && number > live.LastBatch + Batch.MaxInFlight;

    /// <summary>The next batch of a run was appended to the log.</summary>
    public void OnAppended(uint run, ulong number) => _appended[run] = number;

    /// <summary>A cut advances the sequence number in the state past all batches that were in flight.</summary>
    private ulong LastOf(RunInfo run) => Math.Max(_appended.GetValueOrDefault(run.Id), run.LastBatch);
}
