namespace RaftMQ.Queues.Pages;

/// <summary>
/// Tells which pages a capture can see. All collections of an engine share it, so one call captures
/// them all. Pages that were made before the last capture began are copied before they change.
/// </summary>
internal sealed class CaptureVersions
{
    private int _open;

    /// <summary>The version of pages that are made now.</summary>
    public ulong Current { get; private set; } = 1;

    /// <summary>
    /// Pages with a lower version may be visible to a capture. 0 if there is no capture.
    /// </summary>
    public ulong SharedBelow { get; private set; }

    /// <summary>Whether a capture is open.</summary>
    public bool IsOpen => _open > 0;

    public void Begin()
    {
        _open++;
        Current++;
        SharedBelow = Current;
    }

    public void End()
    {
        Invariant.Require(_open > 0, "a capture ends once");
        _open--;
        if (_open == 0)
        {
            SharedBelow = 0;
        }
    }
}
