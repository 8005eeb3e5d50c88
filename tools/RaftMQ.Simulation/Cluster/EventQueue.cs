using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Simulation.Cluster;

/// <summary>The kinds of scheduled events.</summary>
internal enum EventKind : byte
{
    /// <summary>A node runs one turn: its replica handles the queued inputs.</summary>
    Turn,

    Tick,

    Deliver,

    /// <summary>A node's disk starts all queued work.</summary>
    DiskStep,

    /// <summary>The disk has finished its work.</summary>
    DiskResult,

    /// <summary>A node connects to another node.</summary>
    Dial,

    /// <summary>A node notices that its outgoing connection has ended.</summary>
    ConnectionLost,

    /// <summary>A node learns that a link is down.</summary>
    LinkDown,

    Start,

    /// <summary>A client starts or abandons an operation.</summary>
    Client,

    /// <summary>Any other action, stored in <see cref="ScheduledEvent.Subject"/>.</summary>
    Action,
}

/// <summary>An event that will happen at a certain time. A struct, so that the hot path does not allocate.</summary>
/// <param name="At">The simulated time, in microseconds.</param>
/// <param name="Node">The id of the node. For <see cref="EventKind.Client"/>, the id of the client.</param>
/// <param name="Other">The other node, if any.</param>
/// <param name="ProcessNumber">
/// The id of the process that the event is for. A later process of the same node ignores the event. In an event for a client, the
/// value is the id of the scheduled action, and the client executes only its newest action.
/// </param>
/// <param name="OtherProcess">The process id of the other node, if any.</param>
/// <param name="Subject">A message or an action.</param>
internal readonly record struct ScheduledEvent(
    long At, EventKind Kind, int Node, int Other, ulong ProcessNumber, ulong OtherProcess, [property: MaybeNull] object Subject);

/// <summary>
/// Events in order of time; events with the same time are in insertion order. The binary heap holds small keys, so that the
/// events themselves are not moved.
/// </summary>
internal sealed class EventQueue
{
    private Key[] _heap = new Key[256];
    private ScheduledEvent[] _slots = new ScheduledEvent[256];
    private int[] _free = new int[256];
    private int _freeCount;
    private int _count;
    private long _sequence;

    private readonly record struct Key(long At, long Sequence, int Slot)
    {
        public bool IsBefore(in Key other) => At < other.At || (At == other.At && Sequence < other.Sequence);
    }

    /// <summary>The time of the next event; <see cref="long.MaxValue"/> if there is none.</summary>
    public long NextAt => _count == 0 ? long.MaxValue : _heap[0].At;

    public void Add(
        long at, EventKind kind, int node, int other = 0, ulong process = 0, ulong otherProcess = 0, object? subject = null)
    {
        if (_count == _heap.Length)
        {
            Array.Resize(ref _heap, _count * 2);
            Array.Resize(ref _slots, _count * 2);
            Array.Resize(ref _free, _count * 2);
        }

        int slot = _freeCount > 0 ? _free[--_freeCount] : _count;
        _slots[slot] = new ScheduledEvent(at, kind, node, other, process, otherProcess, subject!);
        var added = new Key(at, _sequence++, slot);
        int place = _count++;
        while (place > 0 && added.IsBefore(_heap[(place - 1) / 2]))
        {
            _heap[place] = _heap[(place - 1) / 2];
            place = (place - 1) / 2;
        }

        _heap[place] = added;
    }

    /// <summary>Removes the next event.</summary>
    public bool TryTake(out ScheduledEvent first)
    {
        first = default;
        if (_count == 0)
        {
            return false;
        }

        int slot = _heap[0].Slot;
        first = _slots[slot];
        _slots[slot] = default;
        _free[_freeCount++] = slot;
        Key moved = _heap[--_count];
        int place = 0;
        while (true)
        {
            int child = (2 * place) + 1;
            if (child >= _count)
            {
                break;
            }

            child += child + 1 < _count && _heap[child + 1].IsBefore(_heap[child]) ? 1 : 0;
            if (moved.IsBefore(_heap[child]))
            {
                break;
            }

            _heap[place] = _heap[child];
            place = child;
        }

        _heap[place] = moved;
        return true;
    }
}
