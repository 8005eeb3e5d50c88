using RaftMQ.Queues.Operations;

namespace RaftMQ.Queues.State;

/// <summary>The policies, in the order in which they are tried.</summary>
internal sealed class PolicyTable(VirtualHostTable hosts)
{
    private readonly List<Policy> _policies = [];

    /// <summary>The same policies by virtual host, so that those of others cost a queue nothing; derived.</summary>
    private ILookup<uint, Policy> _ofHosts = Array.Empty<Policy>().ToLookup(policy => policy.VirtualHost);

    /// <summary>The highest priority first, and equal ones by name.</summary>
    public IReadOnlyList<Policy> InOrder => _policies;

    public Policy? Find(uint virtualHost, Utf8Text name) =>
        _policies.Find(policy => policy.VirtualHost == virtualHost && policy.Name == name);

    /// <summary>Adds a policy whose name is new in its virtual host.</summary>
    public void Add(Policy policy)
    {
        int place = _policies.FindIndex(other => Compare(policy, other) < 0);
        _policies.Insert(place < 0 ? _policies.Count : place, policy);
        Count(policy.VirtualHost, 1);
    }

    public void Remove(uint virtualHost, Utf8Text name) =>
        Count(virtualHost, -_policies.RemoveAll(policy => policy.VirtualHost == virtualHost && policy.Name == name));

    public void RemoveAllOf(uint virtualHost) =>
        Count(virtualHost, -_policies.RemoveAll(policy => policy.VirtualHost == virtualHost));

    /// <summary>The most steps of <see cref="Work"/> that <see cref="Apply"/> takes for a queue of a virtual host.</summary>
    public int WorkToApply(uint virtualHost) => Work.Definition + _ofHosts[virtualHost].Sum(policy => policy.WorkToMatch);

    /// <summary>Sets the settings in force for a queue.</summary>
    public void Apply(Queue queue)
    {
        queue.Policy = _ofHosts[queue.Name.VirtualHost].FirstOrDefault(policy => policy.Fits(queue.Name));
        queue.Settings = queue.Policy is null ? queue.Declared
            : SettingChanges.To(queue.Declared).ApplyTo(queue.Policy.Settings.ApplyTo(QueueSettings.Default));
    }

    /// <summary>
    /// Sets the settings in force after a change. A new expiry counts from now, or it would delete
    /// an idle queue at once.
    /// </summary>
    public void ApplyChange(Queue queue, long nowMs)
    {
        long formerExpiryMs = queue.Settings.ExpiresUnusedMs;
        Apply(queue);
        queue.UsedAtMs = queue.Settings.ExpiresUnusedMs == formerExpiryMs ? queue.UsedAtMs : nowMs;
    }

    private void Count(uint virtualHost, int policies)
    {
        _ofHosts = _policies.ToLookup(policy => policy.VirtualHost);
        VirtualHostState host = hosts.FindOrDeleted(virtualHost);
        host.Count(Resource.Policies, policies);
        host.Count(Resource.MemoryBytes, policies * Footprint.Policy);
    }

    private static int Compare(Policy one, Policy other) =>
        one.Priority != other.Priority ? other.Priority.CompareTo(one.Priority)
            : one.VirtualHost != other.VirtualHost ? one.VirtualHost.CompareTo(other.VirtualHost)
            : one.Name.Bytes.Span.SequenceCompareTo(other.Name.Bytes.Span);
}
