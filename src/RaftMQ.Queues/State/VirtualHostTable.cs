namespace RaftMQ.Queues.State;

/// <summary>The virtual hosts. The default one, /, always exists.</summary>
internal sealed class VirtualHostTable
{
    /// <summary>The most beside the default one.</summary>
    public const int MaxHosts = 1_000;

    private static readonly VirtualHostInfo Default = new(0, Utf8Text.Of("/"));

    /// <summary>A change makes a new array, so that other threads can read the old one.</summary>
    private VirtualHostInfo[] _others = [];

    /// <summary>The number of the next virtual host. Numbers are never used again.</summary>
    public uint NextNumber { get; set; } = 1;

    /// <summary>All but the default one, in the order of their numbers.</summary>
    public IReadOnlyList<VirtualHostInfo> Others => _others;

    public IEnumerable<VirtualHostInfo> All => _others.Prepend(Default);

    public bool Exists(uint number) => number == 0 || Array.Exists(_others, host => host.Number == number);

    public VirtualHostInfo? Find(Utf8Text name) => All.Cast<VirtualHostInfo?>().FirstOrDefault(host => host!.Value.Name == name);

    public void Add(VirtualHostInfo host) => _others = [.. _others, host];

    public void Remove(uint number) => _others = [.. _others.Where(host => host.Number != number)];
}
