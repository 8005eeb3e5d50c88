using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Carries out the operations on virtual hosts and policies.</summary>
internal sealed class HostAndPolicyChanges(EngineState state, RequestScope scope, AccountChanges accounts, Cleanup cleanup)
{
    public RequestResult Apply(in CreateVirtualHost create)
    {
        if (!new QueueName(create.Name.Bytes).IsValid)
        {
            return new RequestResult { Refusal = Refusal.InvalidName };
        }

        if (state.VirtualHosts.Find(create.Name) is { } existing)
        {
            return existing.Info.IsDeleted ? new RequestResult { Refusal = Refusal.VirtualHostBeingDeleted }
                : new RequestResult { Number = existing.Number };
        }

        if (state.VirtualHosts.All.Count > VirtualHostTable.MaxHosts)
        {
            return new RequestResult { Refusal = Refusal.TooManyVirtualHosts, Limit = VirtualHostTable.MaxHosts };
        }

        if (state.CheckCluster(Footprint.VirtualHost, state.VirtualHosts.All.Count * Footprint.VirtualHost)
            is { Refusal: not Refusal.None } refused)
        {
            return refused;
        }

        uint number = Collections.FreeNumber(state.VirtualHosts.NextNumber, each => state.VirtualHosts.Find(each) is not null);
        state.VirtualHosts.NextNumber = number + 1;
        VirtualHostState host = state.VirtualHosts.Set(new VirtualHostInfo(number, create.Name.Copy()));
        state.Topology.AddPredefined(host);
        return new RequestResult { Number = host.Number, Count = 1 };
    }

    public RequestResult Apply(in DeleteVirtualHost delete)
    {
        VirtualHostState? host = state.VirtualHosts.Find(delete.Name);
        Refusal refusal = host is null ? Refusal.NoSuchVirtualHost
            : host.Number == 0 ? Refusal.Reserved
            : delete.IfEmpty && host.Used(Resource.Queues) > 0 ? Refusal.NotEmpty
            : Refusal.None;
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        var result = new RequestResult { Number = host!.Number, Count = (int)host.Used(Resource.Queues) };
        state.VirtualHosts.Set(host.Info with { IsDeleted = true });
        accounts.RemovePermissionsIn(host.Number);
        cleanup.Remove(host, state.Limits.WorkPerRequest);
        return result;
    }

    public RequestResult Apply(in ChangeVirtualHostLimits change)
    {
        if (state.VirtualHosts.Find(change.VirtualHost)?.Info is not { IsDeleted: false } info)
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        state.VirtualHosts.Set(info with { Limits = info.Limits.After(change.Changes) });
        return default;
    }

    public RequestResult Apply(SetPolicy set)
    {
        Policy policy = set.Policy;
        Policy? former = state.Policies.Find(policy.VirtualHost, policy.Name);
        RequestResult refused = !new QueueName(policy.Name.Bytes).IsValid ? new() { Refusal = Refusal.InvalidName }
            : !state.VirtualHosts.Exists(policy.VirtualHost) ? new() { Refusal = Refusal.NoSuchVirtualHost }
            : former is not null ? default
            : state.CheckDefinition(state.VirtualHosts.Find(policy.VirtualHost)!, Resource.Policies, 1, Footprint.Policy);
        refused = refused.Refusal == Refusal.None ? Replace(former, policy) : refused;
        return refused.Refusal == Refusal.None ? new RequestResult { Count = 1 } : refused;
    }

    public RequestResult Apply(in DeletePolicy delete) => state.Policies.Find(delete.VirtualHost, delete.Policy) is { } policy
        ? Replace(policy, null)
        : new RequestResult { Refusal = Refusal.NoSuchPolicy };

    /// <summary>Replaces, adds or removes a policy, and sets the settings of all queues that one of the two matches.</summary>
    /// <returns>A refusal if that takes too much work, or the default.</returns>
    private RequestResult Replace(Policy? former, Policy? policy)
    {
        (uint host, Utf8Text name, _, _, _) = (policy ?? former)!;
        long stepsToMatch = (former?.WorkToMatch ?? 0) + (policy?.WorkToMatch ?? 0);
        long steps = state.Queues.Count + (state.VirtualHosts.FindOrDeleted(host).Used(Resource.Queues) * stepsToMatch);
        if (state.CheckWork(steps) is { Refusal: not Refusal.None } tooManyQueues)
        {
            return tooManyQueues;
        }

        Queue[] matching =
            [.. state.Queues.InOrder.Where(queue => former?.Fits(queue.Name) == true || policy?.Fits(queue.Name) == true)];
        long stepsToApply = (long)matching.Length * (state.Policies.WorkToApply(host) + (policy?.WorkToMatch ?? 0));
        scope.Work += steps;
        if (state.CheckWork(steps + stepsToApply) is { Refusal: not Refusal.None } tooManyMatches)
        {
            return tooManyMatches;
        }

        scope.Work += stepsToApply;
        state.Policies.Remove(host, name);
        if (policy is not null)
        {
            state.Policies.Add(policy);
        }

        foreach (Queue queue in matching)
        {
            state.Policies.ApplyChange(queue, state.NowMs);
            scope.Change(queue);
        }

        return default;
    }
}
