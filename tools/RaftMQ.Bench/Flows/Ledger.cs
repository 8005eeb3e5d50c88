using System.Collections;

namespace RaftMQ.Bench.Flows;

/// <summary>Gives each message of a flow an id, and remembers which messages were confirmed and delivered.</summary>
internal sealed class Ledger
{
    private readonly BitArray _confirmed = new(1024);
    private readonly BitArray _delivered = new(1024);

    /// <summary>The ids below this number are in use.</summary>
    public int Published { get; private set; }

    /// <summary>Confirmed messages in consumed queues that have not been delivered yet.</summary>
    public long Owed { get; private set; }

    public int NextId()
    {
        if (Published == _confirmed.Length)
        {
            _confirmed.Length = _delivered.Length = Published < int.MaxValue
                ? (int)Math.Min(2L * Published, int.MaxValue)
                : throw new BenchFailedException($"a flow can have at most {int.MaxValue:N0} messages; make it shorter");
        }

        return Published++;
    }

    public void Confirm(int id, FlowQueue queue)
    {
        _confirmed[id] = true;
        queue.Confirmed++;
        Owed += queue.IsConsumed && !_delivered[id] ? 1 : 0;
    }

    /// <returns>False if the message was delivered before.</returns>
    public bool Deliver(int id)
    {
        if (id < 0 || id >= Published)
        {
            throw new BenchFailedException($"message {id} was delivered, but never published");
        }

        bool isFirst = !_delivered[id];
        _delivered[id] = true;
        Owed -= isFirst && _confirmed[id] ? 1 : 0;
        return isFirst;
    }
}

/// <param name="isConsumed">Whether the flow must deliver the messages. Otherwise they must still wait at its end.</param>
internal sealed class FlowQueue(string name, bool isConsumed)
{
    public string Name => name;

    public bool IsConsumed => isConsumed;

    public long Confirmed { get; set; }
}
