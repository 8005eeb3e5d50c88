namespace RaftMQ.Node.Limits;

/// <summary>
/// Sheds load before the real heap runs out, because an estimate is always wrong somewhere
/// (src/RaftMQ.Node/README.md#measured-heap). Only the bytes that survive a full collection count. After a burst, the watch also
/// makes the heap return its memory to the system. It checks the heap from its creation until it is disposed.
/// </summary>
public sealed class HeapWatch : IDisposable
{
    // Percent of the heap's limit. The garbage collector needs the rest for new objects.
    private const int RecoverBelow = 60;
    private const int StopGrowthFrom = 70;
    private const int CloseFrom = 80;

    /// <summary>A measurement takes 100 ms. So from this percentage, with garbage, large tenants stop without one.</summary>
    private const int StopAtOnceFrom = 85;

    /// <summary>A tenant that holds less than this percentage of the heap is not stopped.</summary>
    private const int Negligible = 1;

    /// <summary>The queues may still grow by this percentage of the heap. Small virtual hosts keep working with it.</summary>
    private const int Headroom = 2;

    /// <summary>
    /// A tenant could keep the pressure, and so the ceiling of the whole cluster, for as long as it likes. So after this time,
    /// the pressure ends below 70 %. Above that, connections are closed while they hold <see cref="WorthClosing"/> percent.
    /// </summary>
    private const int PatienceMs = 10_000;
    private const int WorthClosing = 10;

    /// <summary>Clients may use what the queues leave of this percentage of the heap. The rest is for requests.</summary>
    private const int ForClientsAndQueues = 40;

    /// <summary>Clients fill the heap at most this fast. So a check comes before the free heap is used up.</summary>
    private const long FilledBytesPerMs = 2 * 1024 * 1024;

    /// <summary>Collections are requested at this rate. A collection is several times as fast.</summary>
    private const long CollectedBytesPerMs = 1024 * 1024;

    /// <summary>Less spare memory than this is not worth a collection, and neither is less than the live bytes.</summary>
    private const long MinSpareBytes = 64 * 1024 * 1024;

    /// <summary>Collections for spare memory are this many times their duration apart, and at least 5 s.</summary>
    private const int PauseFactorForSpare = 100;
    private const int MinPauseForSpareMs = 5_000;

    private readonly IHeap _heap;
    private readonly ByteBudget _budget;
    private readonly Action<HeapPressureInput> _tellReplica;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private long _lastCollection;
    private long _collectedAtMs = long.MinValue / 2;
    private long _pressureSinceMs;
    private long _closeFromBytes;
    private int _connectionsToClose = 1;
    private long _glancedAtMs = long.MinValue;
    private bool _isAlmostGone;

    public HeapWatch(IHeap heap, ByteBudget budget, Action<HeapPressureInput> tellReplica, ILogger logger)
    {
        (_heap, _budget, _tellReplica, _logger) = (heap, budget, tellReplica, logger);
        _closeFromBytes = Percent(CloseFrom);
        budget.NegligibleBytes = Percent(Negligible);
        budget.IsHeapAlmostGone = IsAlmostGone;
        _timer = budget.Clock.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        ScheduleCheck();
    }

    /// <summary>The counted size of the state. If this is null, the limit of the budget stays at its guaranteed bytes.</summary>
    public Func<long>? StateBytes { get; init; }

    public void Dispose() => _timer.Dispose();

    /// <summary>Each publish may ask, and the heap takes a lock to answer. So an answer holds for its millisecond.</summary>
    private bool IsAlmostGone()
    {
        if (_budget.Clock.NowMs() is var nowMs && nowMs != _glancedAtMs)
        {
            (_isAlmostGone, _glancedAtMs) = (_heap.UsedBytes >= Percent(StopAtOnceFrom), nowMs);
        }

        return _isAlmostGone;
    }

    private void OnTimer()
    {
        try
        {
            Check();
        }
        catch (OutOfMemoryException)
        {
            // An exception of a timer would end the process. The next check tries again.
        }

        ScheduleCheck();
    }

    /// <summary>Must not allocate, because it also runs after an <see cref="OutOfMemoryException"/>.</summary>
    private void ScheduleCheck()
    {
        long waitMs = Math.Clamp((_heap.LimitBytes - _heap.UsedBytes) / FilledBytesPerMs, 20, 1_000);
        _timer.Change(TimeSpan.FromMilliseconds(waitMs), Timeout.InfiniteTimeSpan);
    }

    private void Check()
    {
        // A connection that waits for memory has a full socket buffer, which is about as large as its fixed cost.
        long ofConnections = 2 * _budget.BytesOf(MemoryUse.Fixed);
        _budget.FreeHeapBytes = StateBytes is null ? 0 : Percent(ForClientsAndQueues) - StateBytes() - ofConnections;
        (long collection, long liveBytes) = _heap.LastFullCollection;
        (long usedBytes, long nowMs) = (_heap.UsedBytes, _budget.Clock.NowMs());
        if (collection != _lastCollection)
        {
            (_lastCollection, _collectedAtMs) = (collection, nowMs);
            OnMeasured(liveBytes);
        }

        if (PauseMsOf(usedBytes, liveBytes) is { } pauseMs && nowMs - _collectedAtMs >= pauseMs)
        {
            _collectedAtMs = nowMs;
            _heap.BeginCollection();
        }
    }

    /// <summary>The time between two collections that the watch requests; null if it needs none.</summary>
    private long? PauseMsOf(long usedBytes, long liveBytes)
    {
        // Only a collection tells garbage from live bytes.
        if (usedBytes >= (_budget.IsUnderPressure ? _closeFromBytes : Percent(StopGrowthFrom)))
        {
            return usedBytes / CollectedBytesPerMs;
        }

        // A node that only waits for its recovery is in no hurry.
        if (_budget.IsUnderPressure)
        {
            return usedBytes / CollectedBytesPerMs * 10;
        }

        // The runtime returns the space of large objects only after five full collections. A quiet node has hardly any.
        return _heap.SpareBytes >= Math.Max(MinSpareBytes, liveBytes)
            ? Math.Max(MinPauseForSpareMs, liveBytes / CollectedBytesPerMs * PauseFactorForSpare)
            : null;
    }

    private void OnMeasured(long liveBytes)
    {
        bool wasUnderPressure = _budget.IsUnderPressure;
        bool hasLasted = wasUnderPressure && _collectedAtMs - _pressureSinceMs >= PatienceMs;
        bool isUnderPressure = liveBytes >= Percent(wasUnderPressure && !hasLasted ? RecoverBelow : StopGrowthFrom);
        if (!wasUnderPressure && !isUnderPressure)
        {
            return;
        }

        // The replica is told after each measurement, because a repair of the folder replaces the replica.
        _budget.IsUnderPressure = isUnderPressure;
        _tellReplica(new HeapPressureInput(isUnderPressure ? Percent(Headroom) : null));
        if (!wasUnderPressure)
        {
            _pressureSinceMs = _collectedAtMs;
            Log.HeapNearlyFull(_logger, liveBytes >> 20, _heap.LimitBytes >> 20);
        }
        else if (!isUnderPressure)
        {
            Log.HeapRecovered(_logger, liveBytes >> 20, _heap.LimitBytes >> 20);
        }

        if (liveBytes >= _closeFromBytes)
        {
            CloseConnections(liveBytes);
        }
        else if (liveBytes < Percent(CloseFrom))
        {
            (_connectionsToClose, _closeFromBytes) = (1, Percent(CloseFrom));
            if (isUnderPressure && hasLasted && _budget.BytesWithFixed >= Percent(WorthClosing))
            {
                Log.ConnectionsShed(_logger, liveBytes >> 20, _heap.LimitBytes >> 20, _budget.EndLargestHolders(1).Closed);
            }
        }
    }

    /// <summary>Closes twice as many connections as the last time, because nobody knows how much each of them frees.</summary>
    private void CloseConnections(long liveBytes)
    {
        // Small tenants are closed only if the heap still grows after the large ones have gone.
        (int closed, bool isAnyLeft) =
            _budget.EndLargestHolders(_connectionsToClose, sparesSmallTenants: _closeFromBytes == Percent(CloseFrom));

        // The next tenant begins with one connection again.
        _connectionsToClose = closed < _connectionsToClose ? 1 : 2 * closed;

        // If no connection is left, the queues may fill the heap. Then only consumers can help, so they must be able to stay.
        _closeFromBytes = isAnyLeft ? _closeFromBytes : liveBytes + Percent(Headroom);
        if (closed > 0)
        {
            Log.ConnectionsShed(_logger, liveBytes >> 20, _heap.LimitBytes >> 20, closed);
        }
    }

    private long Percent(int percent) => _heap.LimitBytes / 100 * percent;
}
