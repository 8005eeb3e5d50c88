using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.State;

/// <summary>The policies and operator policies, in the order in which they are tried.</summary>
internal sealed class PolicyTable(VirtualHostTable hosts)
{
    private static readonly Comparer<Policy> Order = Comparer<Policy>.Create(Compare);

    private readonly List<Policy> _policies = [];
    private readonly PayloadWriter _writer = new();

    /// <summary>The policies by virtual host, so that a queue scans only the policies of its own host; derived.</summary>
    private readonly Dictionary<uint, Policy[]> _ofHosts = [];

    /// <summary>
    /// All policies, the highest priority first. Policies of equal priority are sorted by virtual host and name.
    /// </summary>
    public IReadOnlyList<Policy> InOrder => _policies;

    /// <summary>The sum of <see cref="Policy.TextBytes"/>.</summary>
    public long TextBytes { get; private set; }

    /// <summary>The sum of the hashes of all policies.</summary>
    public ulong Hash { get; private set; }

    /// <summary>The length of the longest policy name, in bytes.</summary>
    public int MaxNameBytes { get; private set; }

    /// <summary>
    /// The first policy and the first operator policy that match a name. Adds the <see cref="Work"/> to <paramref name="steps"/>.
    /// </summary>
    public static (Policy? Policy, Policy? Operator) Choose(
        Policy[] policies, Targets target, ReadOnlySpan<byte> name, ref long steps)
    {
        (Policy? found, Policy? ofOperator) = (null, null);
        steps += Work.Definition + (policies.Length / 16);
        foreach (Policy policy in policies)
        {
            ref Policy? first = ref policy.IsOperator ? ref ofOperator : ref found;
            first ??= policy.Matches(target, name, ref steps) ? policy : null;
        }

        return (found, ofOperator);
    }

    /// <summary>
    /// Sets the policies and the effective settings of a queue. If the queue's expiry setting changes, the queue counts as used
    /// now. Otherwise the new setting could delete an idle queue at once.
    /// </summary>
    public static void Change(Queue queue, Policy? policy, Policy? operatorPolicy, long nowMs)
    {
        long formerExpiryMs = queue.Settings.ExpiresUnusedMs;
        (queue.Policy, queue.OperatorPolicy) = (policy, operatorPolicy);
        queue.Settings = EffectiveSettings.Of(queue.Declaration, policy, operatorPolicy);
        queue.UsedAtMs = queue.Settings.ExpiresUnusedMs == formerExpiryMs ? queue.UsedAtMs : nowMs;
    }

    /// <summary>The policy of the default exchange. Adds the <see cref="Work"/> to <paramref name="steps"/>.</summary>
    public Policy? OfDefaultExchange(uint virtualHost, ref long steps) =>
        Choose(Of(virtualHost), Targets.Exchanges, name: [], ref steps).Policy;

    /// <summary>Negative if the first policy is tried before the second.</summary>
    public static int Compare(Policy one, Policy other) =>
        one.Priority != other.Priority ? other.Priority.CompareTo(one.Priority)
            : one.VirtualHost != other.VirtualHost ? one.VirtualHost.CompareTo(other.VirtualHost)
            : one.Name != other.Name ? one.Name.Bytes.Span.SequenceCompareTo(other.Name.Bytes.Span)
            : one.IsOperator.CompareTo(other.IsOperator);

    public Policy? Find(uint virtualHost, Utf8Text name, bool isOperator) =>
        Array.Find(Of(virtualHost), policy => policy.Name == name && policy.IsOperator == isOperator);

    /// <summary>The policy that a snapshot names for a queue or an exchange; null for an empty name.</summary>
    /// <exception cref="FormatException">The policy does not exist.</exception>
    public Policy? Restore(uint virtualHost, Utf8Text name, bool isOperator) => name.IsEmpty ? null
        : Find(virtualHost, name, isOperator)
            ?? throw new FormatException("the snapshot of the queues is damaged: a policy is missing");

    /// <summary>The policies that a virtual host would have after <see cref="Replace"/>.</summary>
    public Policy[] After(uint virtualHost, Policy? former, Policy? policy)
    {
        List<Policy> policies = [.. Of(virtualHost)];
        Swap(policies, former, policy);
        return [.. policies];
    }

    /// <summary>Adds a policy whose name is new in its virtual host.</summary>
    public void Add(Policy policy) => Replace(null, policy);

    /// <summary>Adds, replaces or removes a policy. Queues and exchanges stay as they are.</summary>
    public void Replace(Policy? former, Policy? policy)
    {
        uint host = (policy ?? former)!.VirtualHost;
        _ofHosts[host] = After(host, former, policy);
        Swap(_policies, former, policy);
        Count(former, -1);
        Count(policy, 1);
        FindLongestName();
    }

    public void RemoveAllOf(uint virtualHost)
    {
        Array.ForEach(Of(virtualHost), policy => Count(policy, -1));
        _policies.RemoveAll(policy => policy.VirtualHost == virtualHost);
        _ofHosts.Remove(virtualHost);
        FindLongestName();
    }

    /// <summary>Gives a new queue its policies and effective settings.</summary>
    /// <returns>The steps of <see cref="Work"/>.</returns>
    public long Apply(Queue queue)
    {
        long steps = 0;
        Targets target = RabbitKey.TargetOf(queue.Declaration.Type);
        (Policy? policy, Policy? operatorPolicy) = Choose(Of(queue.Host.Id), target, queue.Name.Utf8.Span, ref steps);
        Change(queue, policy, operatorPolicy, queue.UsedAtMs);
        return steps;
    }

    /// <summary>Gives a new exchange its policy. Call before the exchange is added to the topology.</summary>
    /// <returns>The steps of <see cref="Work"/>.</returns>
    public long Apply(Exchange exchange)
    {
        long steps = 0;
        exchange.Policy = Choose(Of(exchange.VirtualHost), Targets.Exchanges, exchange.Name.Bytes.Span, ref steps).Policy;
        return steps;
    }

    /// <summary>Computes <see cref="Hash"/> from scratch.</summary>
    public ulong ComputeHash() => _policies.Aggregate(0UL, (sum, policy) => sum + HashOf(policy));

    private ulong HashOf(Policy policy)
    {
        policy.Write(_writer);
        return RecordHash.Take(Identity.Policy, _writer);
    }

    private Policy[] Of(uint virtualHost) => _ofHosts.GetValueOrDefault(virtualHost, []);

    private void FindLongestName() => MaxNameBytes = _policies.Max(policy => (int?)policy.Name.Bytes.Length) ?? 0;

    private void Count(Policy? policy, int sign)
    {
        if (policy is not null)
        {
            VirtualHostState host = hosts.FindOrDeleted(policy.VirtualHost);
            host.Count(Resource.Policies, sign);
            host.Count(Resource.MemoryBytes, sign * policy.MemoryBytes);
            TextBytes += sign * policy.TextBytes;
            Hash = sign > 0 ? Hash + HashOf(policy) : Hash - HashOf(policy);
        }
    }

    private static void Swap(List<Policy> policies, Policy? former, Policy? policy)
    {
        policies.RemoveAll(each => ReferenceEquals(each, former));
        if (policy is not null)
        {
            int place = policies.BinarySearch(policy, Order);
            policies.Insert(place < 0 ? ~place : place, policy);
        }
    }
}
