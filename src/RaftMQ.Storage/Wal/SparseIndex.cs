namespace RaftMQ.Storage.Wal;

/// <summary>
/// A position in the log from which reading can start: the state of a reader just before the record of an entry.
/// </summary>
internal readonly record struct IndexPoint(LogIndex Index, int Segment, int Offset, uint PreviousCrc, int UnitStart);

/// <summary>
/// Finds where to start reading for an entry. The index has one point per interval of log bytes, so its size does not depend on
/// the number of entries.
/// </summary>
/// <param name="intervalBytes">The approximate distance between two points.</param>
internal sealed class SparseIndex(int intervalBytes)
{
    private readonly List<IndexPoint> _points = [];

    /// <summary>Adds a point if it is the first in its segment, or at least one interval after the previous point.</summary>
    public void AddIfFar(in IndexPoint point)
    {
        bool isFar = _points.Count == 0
            || _points[^1].Segment != point.Segment
            || point.Offset - _points[^1].Offset >= intervalBytes;
        if (isFar)
        {
            _points.Add(point);
        }
    }

    public void TruncateFrom(LogIndex index)
    {
        while (_points.Count > 0 && _points[^1].Index >= index)
        {
            _points.RemoveAt(_points.Count - 1);
        }
    }

    /// <summary>Removes the points of earlier segments.</summary>
    public void ReleaseBefore(int segment) => _points.RemoveAll(point => point.Segment < segment);

    /// <summary>
    /// Returns the first point in this segment or in a later segment, or null. The first entry of each segment always has a
    /// point.
    /// </summary>
    public IndexPoint? FirstFrom(int segment) =>
        _points.FindIndex(point => point.Segment >= segment) is >= 0 and var at ? _points[at] : null;

    /// <summary>Returns the last point at or before an index, or null.</summary>
    public IndexPoint? Before(LogIndex index) =>
        _points.LastAtOrBefore(index, point => point.Index) is >= 0 and var at ? _points[at] : null;
}
