namespace RaftMQ.Replica;

/// <summary>
/// Runs a replica in turns. Production and the simulator share this code. They add the thread, the
/// clocks and the ports.
/// </summary>
/// <param name="replica">The replica. Only the driver gives it inputs.</param>
/// <param name="firstTickMs">When the first tick is due, in monotonic milliseconds.</param>
public sealed class ReplicaDriver(QueueReplica replica, long firstTickMs)
{
    /// <summary>
    /// How long a stop waits for the last requests after leadership was handed over.
    /// </summary>
    private const int LastRequestsMs = 1_000;

    private static readonly ReplicaEnd _stopped = new(ReplicaEndReason.Stopped);

    private long _lastTickMs = firstTickMs - replica.TickMs;
    private long? _stopStartedMs;

    /// <summary>
    /// The most inputs in one turn, at least 1. What follows from them is sent at the end of the
    /// turn, so a long turn delays it. Default 1,024.
    /// </summary>
    public int MaxInputsPerTurn { get; set; } = 1_024;

    /// <summary>Is called before each input and each tick.</summary>
    public Action<ReplicaInput>? OnInput { get; init; }

    /// <summary>When the next tick is due, in monotonic milliseconds.</summary>
    public long NextTickMs => _lastTickMs + replica.TickMs;

    /// <summary>Whether the replica was asked to stop.</summary>
    public bool IsStopping => _stopStartedMs is not null;

    /// <summary>Why the replica has ended; null while it runs.</summary>
    public ReplicaEnd? End { get; private set; }

    /// <summary>
    /// Runs one turn: gives inputs to the replica, and a tick if one is due, and lets it do what
    /// follows. Call it when there are inputs, when the replica has work, and when a tick is due.
    /// </summary>
    /// <param name="inputs">What has happened, the oldest first. Inputs that are not handled stay
    /// in the queue.</param>
    /// <param name="monotonicMs">Milliseconds that never fall.</param>
    /// <param name="wallMs">Unix milliseconds of the wall clock, which may jump.</param>
    public void Step(Queue<ReplicaInput> inputs, long monotonicMs, long wallMs)
    {
        if (replica.IsClusterIdle && inputs.Count > 0)
        {
            // The last tick is too long ago for the deadline or the timestamp of a request.
            Handle(new ClockInput(monotonicMs, wallMs));
        }

        for (int i = 0; i < MaxInputsPerTurn && replica.End is null && inputs.TryDequeue(out ReplicaInput? input); i++)
        {
            if (input is StopInput)
            {
                _stopStartedMs ??= monotonicMs;
            }

            Handle(input);
        }

        if (replica.End is null && monotonicMs >= NextTickMs)
        {
            // Ticks that were missed are not repeated in a burst. An election needs time in which
            // messages can arrive.
            _lastTickMs = Math.Max(NextTickMs, monotonicMs - replica.TickMs);
            Handle(new TickInput(monotonicMs, wallMs));
        }

        if (replica.End is null)
        {
            replica.EndTurn();
        }

        End = replica.End ?? (HasStopped(monotonicMs) ? _stopped : null);
    }

    private void Handle(ReplicaInput input)
    {
        OnInput?.Invoke(input);
        replica.Handle(input);
    }

    /// <summary>
    /// A stopping leader first hands leadership over. Then the requests that were sent to a leader
    /// get their results. Both are limited in time.
    /// </summary>
    private bool HasStopped(long nowMs)
    {
        if (_stopStartedMs is not { } startedMs)
        {
            return false;
        }

        long elapsedMs = nowMs - startedMs;
        if (replica.IsHandingOver)
        {
            return elapsedMs > replica.HandOverMs;
        }

        return !replica.HasRequestsUnderWay || elapsedMs > replica.HandOverMs + LastRequestsMs;
    }
}
