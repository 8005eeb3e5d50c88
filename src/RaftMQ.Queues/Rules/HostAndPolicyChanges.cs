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

        VirtualHostState host = state.VirtualHosts.Set(new VirtualHostInfo(state.VirtualHosts.NextNumber++, create.Name.Copy()));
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
            : state.Check(state.VirtualHosts.Find(policy.VirtualHost)!, Resource.Policies, former is null ? 1 : 0);
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        state.Policies.Set(policy);
        Reapply(former, policy);
        return new RequestResult { Count = 1 };
    }

    public RequestResult Apply(in DeletePolicy delete)
    {
        if (state.Policies.Find(delete.VirtualHost, delete.Policy) is not { } policy)
        {
            return new RequestResult { Refusal = Refusal.NoSuchPolicy };
        }

        state.Policies.Remove(delete.VirtualHost, delete.Policy);
        Reapply(policy, null);
        return default;
    }

    /// <summary>Sets the settings of all queues that one of the two fits.</summary>
    private void Reapply(Policy? former, Policy? policy)
    {
        foreach (Queue queue in state.Queues.InOrder)
        {
            if (former?.Fits(queue.Name) == true || policy?.Fits(queue.Name) == true)
            {
                state.Policies.ApplyChange(queue, state.NowMs);
                scope.Change(queue);
            }
        }
    }
}
