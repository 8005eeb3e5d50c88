namespace RaftMQ.Queues.Policies;

/// <summary>Sets and deletes policies, and gives the queues and exchanges their new settings.</summary>
internal sealed class PolicyChanges(EngineState state, RequestScope scope, Trashing trashing)
{
    private const int MaxPolicyEvents = 100;

    /// <summary>Programs declare a few kinds of queues in turn, such as a work queue and its queue of dead letters.</summary>
    private const int RecentLayers = 4;

    public RequestResult Execute(SetPolicy set)
    {
        Policy policy = set.Policy;
        Policy? former = state.Policies.Find(policy.VirtualHost, policy.Name, policy.IsOperator);
        scope.Work += policy.WorkToRead;
        RequestResult refused = !new QueueName(policy.Name.Bytes).IsValid ? new() { Refusal = Refusal.InvalidName }
            : !state.VirtualHosts.Exists(policy.VirtualHost) ? new() { Refusal = Refusal.NoSuchVirtualHost }
            : state.CheckDefinition(
                state.VirtualHosts.Find(policy.VirtualHost)!, Resource.Policies, former is null ? 1 : 0,
                policy.MemoryBytes - (former?.MemoryBytes ?? 0));
        refused = refused.Refusal == Refusal.None ? Replace(former, policy) : refused;
        return refused.Refusal == Refusal.None ? new RequestResult { Changed = new(0, HasEffect: true) } : refused;
    }

    public RequestResult Execute(in DeletePolicy delete) =>
        state.Policies.Find(delete.VirtualHost, delete.Policy, delete.IsOperator) is { } policy
            ? Replace(policy, null)
            : new RequestResult { Refusal = Refusal.NoSuchPolicy };

    /// <summary>
    /// Replaces, adds or removes a policy. The method first searches for the queues and exchanges whose policy would change. If
    /// this search exceeds the work limit, the request is refused and nothing changes. The search matches a name against a
    /// pattern only if the match could change the policy of that queue or exchange.
    /// </summary>
    private RequestResult Replace(Policy? former, Policy? policy)
    {
        (uint host, bool isOperator) = ((policy ?? former)!.VirtualHost, (policy ?? former)!.IsOperator);

        // Each later declaration matches its name against all patterns, and is never refused for too much work. So check here
        // that this matching stays within the work limit for any name.
        long growth = (policy?.MaxWorkToMatch ?? 0) - (former?.MaxWorkToMatch ?? 0);
        if (growth > 0 && state.CheckWork(state.Policies.MaxWorkToMatch(host) + growth) is { IsRefused: true } tooCostly)
        {
            return tooCostly;
        }

        Policy[] both = [.. new[] { former, policy }.OfType<Policy>()];
        Utf8Text[]? names = Array.Exists(both, each => each.ExactName is null) ? null
            : [.. both.Select(each => each.ExactName!.Value).Distinct()];
        bool hasExchanges = Array.Exists(both, each => each.Targets.HasFlag(Targets.Exchanges));
        long steps = 0;
        var queues = Rematch(
            (names?.Select(name => state.Queues.Find(new QueueName(name.Bytes, host))) ?? state.Queues.Visible)
                .Where(queue => queue is not { Traits.FollowsPolicies: false }),
            queue => (
                queue.Host.Id, isOperator ? queue.Layers.OperatorPolicy : queue.Layers.Policy,
                RabbitKey.TargetOf(queue.Settings.Type), new Utf8Text(queue.Name.Utf8)));
        IEnumerable<Exchange> allExchanges =
            state.Topology.Exchanges.Where(exchange => !(exchange.IsDeleted && state.Features.DeletedExchangesHaveNoPolicy));
        var exchanges = Rematch(
            !hasExchanges ? [] : names?.Select(name => state.Topology.Find(host, name)) ?? allExchanges,
            exchange => (exchange.VirtualHost, exchange.Policy, Targets.Exchanges, exchange.Name));
        scope.Work += steps;

        // The work limit applies separately to matching the names and to deriving the settings. So a policy with an ordinary
        // pattern can apply to all queues of a cluster.
        long settingSteps = (long)queues.Count * Work.Definition;
        if (state.CheckWork(Math.Max(steps, settingSteps)) is { IsRefused: true } refused)
        {
            return refused;
        }

        state.Policies.Replace(former, policy);
        scope.Work += settingSteps;
        ChangePolicies(queues, (policy ?? former)!);
        exchanges.ForEach(each => state.Topology.SetPolicy(each.Item, each.Policy));
        state.Topology.ForgetRoutes();
        return default;

        List<(T Item, Policy? Policy)> Rematch<T>(IEnumerable<T?> items, Func<T, (uint, Policy?, Targets, Utf8Text)> describe)
        {
            List<(T, Policy?)> changed = [];
            foreach (T item in items.OfType<T>().TakeWhile(_ => ++steps <= state.Limits.MaxWorkPerRequest))
            {
                (uint ownHost, Policy? present, Targets target, Utf8Text name) = describe(item);
                bool hadFormer = former is not null && ReferenceEquals(present, former);
                bool mayWin = policy is not null && (hadFormer || present is null || PolicyTable.Compare(policy, present) < 0);
                Policy? found = ownHost == host && mayWin && policy!.Matches(target, name, ref steps) ? policy : null;
                if (hadFormer || found is not null)
                {
                    found = hadFormer ? state.Policies.Choose(host, isOperator, target, name, ref steps, former, found) : found;
                    changed.Add((item, found));
                }
            }

            return changed;
        }
    }

    /// <summary>
    /// This step must stay short for the most queues that the work limit allows. So queues with equal layers share their
    /// settings, and only the first queues get an event of their own.
    /// </summary>
    private void ChangePolicies(List<(Queue Queue, Policy? Policy)> queues, Policy cause)
    {
        List<(SettingLayers Before, SettingLayers After, QueueSettings Settings)> recent = [];
        foreach ((int index, (Queue queue, Policy? found)) in queues.Index())
        {
            SettingLayers before = queue.Layers;
            if (index < MaxPolicyEvents)
            {
                int more = index == MaxPolicyEvents - 1 ? queues.Count - MaxPolicyEvents : 0;
                state.Events.OnChanged(queue, cause.IsOperator ? before.OperatorPolicy : before.Policy, found, more);
            }

            int known = recent.FindIndex(each => ReferenceEquals(PolicyIn(each.After), found) && each.Before.IsSameAs(before));
            if (known < 0)
            {
                SettingLayers after = cause.IsOperator ? before with { OperatorPolicy = found } : before with { Policy = found };
                recent = [(before, after, after.ToSettings(state.Features)), .. recent.Take(RecentLayers - 1)];
                known = 0;
            }

            trashing.ChangeSettings(queue, recent[known].After, cause.Name, recent[known].Settings);
        }

        Policy? PolicyIn(SettingLayers layers) => cause.IsOperator ? layers.OperatorPolicy : layers.Policy;
    }
}
