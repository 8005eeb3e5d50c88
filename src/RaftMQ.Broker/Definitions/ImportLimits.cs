using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Definitions;

/// <summary>
/// Adds up what an import creates, and refuses the file if the engine would refuse an item because of a limit. Each limit is
/// reported once, at the first item that exceeds it.
/// </summary>
internal sealed class ImportLimits(ImportState state, ImportNotes notes)
{
    private readonly Dictionary<(PlannedHost Host, Resource Resource), long> _addedToHost = [];
    private readonly Dictionary<Resource, long> _added = [];
    private readonly Dictionary<string, int> _counts = [];
    private readonly HashSet<(string? Host, string Text)> _reported = [];

    public void AddVirtualHost(ImportItem item)
    {
        _added[Resource.MemoryBytes] = _added.GetValueOrDefault(Resource.MemoryBytes) + DefinitionSize.VirtualHostBytes;
        AddCounted(item, state.Definitions.VirtualHosts.Length, DefinitionSize.MaxVirtualHosts);
    }

    /// <summary>Counts a new user, permission or topic permission.</summary>
    /// <param name="existing">How many of its kind the cluster has.</param>
    public void AddAccount(ImportItem item, int existing) => AddCounted(item, existing, Accounts.MaxOfEach);

    /// <summary>Counts a new queue, exchange, binding or policy.</summary>
    public void Add(ImportItem item, PlannedHost host, DefinitionSize size)
    {
        Add(item, host, size.Resource, size.Amount);
        Add(item, host, Resource.MemoryBytes, size.MemoryBytes);
    }

    /// <summary>Refuses the file, unless the same limit was reported for the same virtual host already.</summary>
    public void Refuse(ImportItem item, string text)
    {
        if (_reported.Add((item.Host, text)))
        {
            notes.RefuseForNow(item, $"this {item.Kind} and the following ones do not fit: {text}");
        }
    }

    private void AddCounted(ImportItem item, int existing, int max)
    {
        if ((_counts[item.Kind] = _counts.GetValueOrDefault(item.Kind, existing) + 1) > max)
        {
            Refuse(item with { Host = null }, $"the cluster would have more than {max} {item.Kind}s; delete some");
        }
    }

    private void Add(ImportItem item, PlannedHost host, Resource resource, long amount)
    {
        long own = (_addedToHost[(host, resource)] = _addedToHost.GetValueOrDefault((host, resource)) + amount)
            + (host.ExistingId is { } id ? state.UsedByHost[(id, resource)] : 0);
        long all = (_added[resource] = _added.GetValueOrDefault(resource) + amount) + state.Used[resource];
        var row = ResourceRow.Of(resource);
        long limit = state.Limits[row.ClusterLimit];
        long needed = resource == Resource.MemoryBytes ? DefinitionSize.WithReserve(own) : own;
        if (needed > host.Limits[resource])
        {
            Refuse(item, $"the vhost would exceed its limit of {host.Limits[resource]} {row.Unit}; raise the limit");
        }
        else if (needed > SharedLimit.ShareOf(limit, all - own))
        {
            string advice = ClusterLimits.SettingOf(row) is { } setting ? $"raise {setting}" : "delete some";
            Refuse(item, $"the vhost would exceed its share (nine tenths) of the cluster's {limit} {row.Unit}; {advice}");
        }
    }
}
