namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The 32-bit ids of the sessions and consumers of a node. They wrap, for example after 50 days of 1,000 <c>basic.get</c> a
/// second. Ids that a connection still uses are skipped. The cluster may also know an id that no connection uses: that of a
/// cancelled consumer with unsettled messages. It refuses such an id, and the request is repeated with the next one.
/// </summary>
internal sealed class SessionIds
{
    private readonly Lock _gate = new();
    private readonly HashSet<uint> _reserved = [];

    public static SessionIds OfProcess { get; } = new();

    /// <summary>The id that was given out last. Only tests set it.</summary>
    public uint Last { get; set; }

    /// <summary>An id that is neither 0 nor reserved. It stays reserved until <see cref="Release"/>.</summary>
    public uint Reserve()
    {
        lock (_gate)
        {
            do
            {
                Last++;
            }
            while (Last == 0 || !_reserved.Add(Last));

            return Last;
        }
    }

    public void Release(uint id)
    {
        lock (_gate)
        {
            _reserved.Remove(id);
        }
    }
}
