namespace RaftMQ.Replica.Batches;

/// <summary>
/// Decides which batches a leader appends: only the next batch of each run. So the log has no duplicate and no gap, however often
/// nodes retransmit their batches.
/// </summary>
internal sealed class BatchOrder
{
    private readonly Dictionary<uint, ulong> _appended = [];

    /// <summary>
    /// Called when this node leads a new term. The leader may append batches only after it has applied the first entry of this
    /// term. Then the state contains all batches that earlier leaders have committed.
    /// </summary>
    public void BeginTerm() => _appended.Clear();

    /// <summary>Whether a batch is the next one of its run.</summary>
    /// <param name="run">The batch's run in the state of this node, or null if there is none.</param>
    public bool IsNext(NodeRunInfo? run, ulong number) =>
        run is { HasEnded: false } live && number == LastOf(live) + 1;

    /// <summary>
    /// Whether the sequence number of a batch is beyond the window that a node may have in flight. Such a number means that an
    /// earlier batch was cut (executed only in part). The sender has already applied the cut batch, but this node has not.
    /// </summary>
    public static bool FollowsCut(NodeRunInfo? run, ulong number) =>
        run is { HasEnded: false } live && number > live.LastBatch + Batch.MaxInFlight;

    /// <summary>Records that the next batch of a run was appended to the log.</summary>
    public void OnAppended(uint run, ulong number) => _appended[run] = number;

    /// <summary>
    /// The last sequence number that a run has used. The number in the state can be higher than the last appended number: when
    /// the state machine cuts a batch, it skips the numbers of all batches that were in flight.
    /// </summary>
    private ulong LastOf(NodeRunInfo run) => Math.Max(_appended.GetValueOrDefault(run.Id), run.LastBatch);
}
