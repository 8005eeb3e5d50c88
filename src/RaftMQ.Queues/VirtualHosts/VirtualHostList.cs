using System.Collections;

namespace RaftMQ.Queues.VirtualHosts;

/// <summary>The virtual hosts at one moment, in the order of their creation. Immutable, so any thread may read it.</summary>
public sealed class VirtualHostList : IReadOnlyList<VirtualHostInfo>
{
    private readonly VirtualHostInfo[] _hosts;

    /// <summary>Built on first use, so that a change of a virtual host costs only a copy of the array.</summary>
    private Dictionary<uint, int>? _placeById;

    internal VirtualHostList(VirtualHostInfo[] hosts) => _hosts = hosts;

    /// <summary>The list of a node that has no state yet.</summary>
    public static VirtualHostList Empty { get; } = new([]);

    public int Count => _hosts.Length;

    public VirtualHostInfo this[int index] => _hosts[index];

    public VirtualHostInfo? Find(uint id)
    {
        Dictionary<uint, int> places = _placeById ??= Enumerable.Range(0, Count).ToDictionary(place => _hosts[place].Id);
        return places.TryGetValue(id, out int found) ? _hosts[found] : null;
    }

    public IEnumerator<VirtualHostInfo> GetEnumerator() => _hosts.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
