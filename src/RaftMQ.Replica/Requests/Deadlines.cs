namespace RaftMQ.Replica.Requests;

/// <summary>
/// The waiting requests, ordered by deadline. This is a binary heap in which each request knows its slot. So a request that has
/// ended is removed at once, and does not stay in memory until older requests have ended.
/// </summary>
internal sealed class Deadlines
{
    private readonly List<PendingRequest> _heap = [];
    private ulong _added;

    /// <summary>Adds a request, or changes when it is due.</summary>
    public void Set(PendingRequest request, long dueMs)
    {
        Remove(request);
        (request.DueMs, request.Order) = (dueMs, request.Order == 0 ? ++_added : request.Order);
        _heap.Add(request);
        MoveUp(request, _heap.Count - 1);
    }

    /// <summary>Removes a request; does nothing if the request has no deadline.</summary>
    public void Remove(PendingRequest request)
    {
        if (request.Slot is not { } slot)
        {
            return;
        }

        Invariant.Require(_heap[slot] == request, "a request knows its slot");
        request.Slot = null;
        PendingRequest last = _heap[^1];
        _heap.RemoveAt(_heap.Count - 1);
        if (last != request)
        {
            MoveUp(last, slot);
            MoveDown(last, last.Slot!.Value);
        }
    }

    /// <summary>
    /// Removes and returns the next request that is due, or null. With equal deadlines the older request is first.
    /// </summary>
    public PendingRequest? TakeDue(long nowMs)
    {
        if (_heap.Count == 0 || _heap[0].DueMs > nowMs)
        {
            return null;
        }

        PendingRequest due = _heap[0];
        Remove(due);
        return due;
    }

    /// <summary>All requests, the oldest first.</summary>
    public PendingRequest[] ByAge() => [.. _heap.OrderBy(request => request.Order)];

    private static bool IsBefore(PendingRequest one, PendingRequest other) =>
        (one.DueMs, one.Order).CompareTo((other.DueMs, other.Order)) < 0;

    private void MoveUp(PendingRequest request, int slot)
    {
        while (slot > 0 && IsBefore(request, _heap[(slot - 1) / 2]))
        {
            Put(_heap[(slot - 1) / 2], slot);
            slot = (slot - 1) / 2;
        }

        Put(request, slot);
    }

    private void MoveDown(PendingRequest request, int slot)
    {
        for (int child = (2 * slot) + 1; child < _heap.Count; child = (2 * slot) + 1)
        {
            child += child + 1 < _heap.Count && IsBefore(_heap[child + 1], _heap[child]) ? 1 : 0;
            if (!IsBefore(_heap[child], request))
            {
                break;
            }

            Put(_heap[child], slot);
            slot = child;
        }

        Put(request, slot);
    }

    private void Put(PendingRequest request, int slot)
    {
        _heap[slot] = request;
        request.Slot = slot;
    }
}
