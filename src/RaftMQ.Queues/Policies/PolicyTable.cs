namespace RaftMQ.Queues.Policies;

internal sealed class PolicyTable(VirtualHostTable hosts)
{
    private static readonly Comparer<Policy> Order = Comparer<Policy>.Create(Compare);

    private readonly SortedSet<Policy> _all = new(Order);
    private readonly Dictionary<(uint Host, bool IsOperator, Utf8Text Name), Policy> _byName = [];

    /// <summary>
    /// The policies for each <see cref="Policy.ExactName"/>, in the order in which they are tried; derived. The policies with
    /// other patterns are under null. So a name is compared with only a few policies, even if each queue has its own policy.
    /// </summary>
    private readonly Dictionary<(uint Host, Utf8Text? ExactName), List<Policy>> _candidates = [];
    private readonly PayloadWriter _writer = new();

    /// <summary>All policies by virtual host, and then in the order in which they are tried.</summary>
    public IReadOnlyCollection<Policy> InOrder => _all;

    public ulong Hash { get; private set; }

    /// <summary>Negative if the first policy is tried before the second.</summary>
    public static int Compare(Policy one, Policy other) =>
        (one.VirtualHost, other.Priority).CompareTo((other.VirtualHost, one.Priority)) is not 0 and var order ? order
            : (one.Name.Bytes.Span.SequenceCompareTo(other.Name.Bytes.Span), one.IsOperator).CompareTo((0, other.IsOperator));

    public Policy? Find(uint virtualHost, Utf8Text name, bool isOperator) =>
        _byName.GetValueOrDefault((virtualHost, isOperator, name));

    public Policy? FirstOf(uint virtualHost) => _all.GetViewBetween(
        new Policy(virtualHost, default, default, long.MaxValue, default),
        new Policy(virtualHost, new Utf8Text((byte[])[byte.MaxValue]), default, long.MinValue, default)).Min;

    /// <summary>The most steps of <see cref="Work"/> that matching a name against the patterns of a virtual host takes.</summary>
    public long MaxWorkToMatch(uint virtualHost) => CandidatesOf(virtualHost, null).Sum(each => (long)each.MaxWorkToMatch);

    /// <summary>The first policy that matches a name. Adds the <see cref="Work"/> to <paramref name="steps"/>.</summary>
    /// <param name="after">The search leaves out this policy and all earlier ones.</param>
    /// <param name="best">A policy that is known to match. It is the result, unless an earlier one matches.</param>
    public Policy? Choose(
        uint virtualHost, bool isOperator, Targets target, Utf8Text name, ref long steps,
        Policy? after = null, Policy? best = null)
    {
        foreach (List<Policy> candidates in (List<Policy>[])[CandidatesOf(virtualHost, name), CandidatesOf(virtualHost, null)])
        {
            int found = after is null ? -1 : candidates.BinarySearch(after, Order);
            foreach (Policy each in candidates.Skip(found < 0 ? ~found : found + 1))
            {
                if (best is not null && Compare(each, best) >= 0)
                {
                    break;
                }

                steps++;
                best = each.IsOperator == isOperator && each.Matches(target, name, ref steps) ? each : best;
            }
        }

        return best;
    }

    /// <summary>The policy of the default exchange. Adds the <see cref="Work"/> to <paramref name="steps"/>.</summary>
    public Policy? OfDefaultExchange(uint virtualHost, ref long steps) =>
        Choose(virtualHost, isOperator: false, Targets.Exchanges, name: default, ref steps);

    /// <summary>Adds the policies that apply to a new queue. Adds the <see cref="Work"/> to <paramref name="steps"/>.</summary>
    public SettingLayers Apply(QueueName queue, SettingLayers layers, ref long steps)
    {
        (Targets target, var name) = (RabbitKey.TargetOf(layers.Declaration.Type), new Utf8Text(queue.Utf8));
        return layers with
        {
            Policy = Choose(queue.VirtualHost, isOperator: false, target, name, ref steps),
            OperatorPolicy = Choose(queue.VirtualHost, isOperator: true, target, name, ref steps),
        };
    }

    /// <summary>Gives a new exchange its policy. Call before the exchange is added to the topology.</summary>
    /// <returns>The steps of <see cref="Work"/>.</returns>
    public long Apply(Exchange exchange)
    {
        long steps = Work.Definition;
        exchange.Policy = Choose(exchange.VirtualHost, isOperator: false, Targets.Exchanges, exchange.Name, ref steps);
        return steps;
    }

    /// <summary>Adds a policy whose name is new in its virtual host. Queues and exchanges stay as they are.</summary>
    public void Add(Policy policy)
    {
        List<Policy> candidates = CandidatesOf(policy.VirtualHost, policy.ExactName);
        _candidates[(policy.VirtualHost, policy.ExactName)] = candidates;
        candidates.Insert(~candidates.BinarySearch(policy, Order), policy);
        _byName.Add((policy.VirtualHost, policy.IsOperator, policy.Name), policy);
        _all.Add(policy);
        Count(policy, 1);
    }

    /// <summary>Adds, replaces or removes a policy. Queues and exchanges stay as they are.</summary>
    public void Replace(Policy? former, Policy? policy)
    {
        if (former is not null)
        {
            Remove(former);
        }

        if (policy is not null)
        {
            Add(policy);
        }
    }

    public ulong ComputeHash() => _all.Aggregate(0UL, (sum, policy) => sum + HashOf(policy));

    /// <summary>Adds a policy to the hash and to the usage of its virtual host (1), or subtracts it (−1).</summary>
    public void Count(Policy policy, int sign)
    {
        VirtualHostState host = hosts.FindOrDeleted(policy.VirtualHost);
        host.Count(Resource.Policies, sign);
        host.CountSize(sign * policy.MemoryBytes, sign * (SnapshotSize.Policy + policy.Name.Bytes.Length + policy.TextBytes));
        Hash += (ulong)sign * HashOf(policy);
    }

    private void Remove(Policy policy)
    {
        List<Policy> candidates = _candidates[(policy.VirtualHost, policy.ExactName)];
        candidates.RemoveAt(candidates.BinarySearch(policy, Order));
        if (candidates.Count == 0)
        {
            _candidates.RemoveAndShrink((policy.VirtualHost, policy.ExactName));
        }

        _byName.RemoveAndShrink((policy.VirtualHost, policy.IsOperator, policy.Name));
        _all.Remove(policy);
        Count(policy, -1);
    }

    private ulong HashOf(Policy policy)
    {
        policy.Write(_writer);
        return RecordHash.Take(HashSeeds.Policy, _writer);
    }

    private List<Policy> CandidatesOf(uint virtualHost, Utf8Text? exactName) =>
        _candidates.GetValueOrDefault((virtualHost, exactName)) ?? [];
}
