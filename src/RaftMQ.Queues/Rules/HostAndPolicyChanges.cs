using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Carries out the operations on virtual hosts and policies.</summary>
internal sealed class HostAndPolicyChanges(EngineState state, RequestScope scope, AccountChanges accounts)
{
    public RequestResult Apply(in CreateVirtualHost create)
    {
        if (!new QueueName(create.Name.Bytes).IsValid)
        {
            return new RequestResult { Refusal = Refusal.InvalidName };
        }

        if (state.VirtualHosts.Find(create.Name) is { } existing)
        {
            return new RequestResult { Number = existing.Number };
        }

        if (state.VirtualHosts.Others.Count >= VirtualHostTable.MaxHosts)
        {
            return new RequestResult { Refusal = Refusal.TooManyVirtualHosts, Limit = VirtualHostTable.MaxHosts };
        }

        var host = new VirtualHostInfo(state.VirtualHosts.NextNumber++, create.Name.Copy());
        state.VirtualHosts.Add(host);
        state.Topology.AddPredefined(host.Number);
        return new RequestResult { Number = host.Number, Count = 1 };
    }

    public RequestResult Apply(in DeleteVirtualHost delete)
    {
        VirtualHostInfo? found = state.VirtualHosts.Find(delete.Name);
        Refusal refusal = found is not { } host ? Refusal.NoSuchVirtualHost
            : host.Number == 0 ? Refusal.Reserved
            : state.Queues.InOrder.Any(queue => queue.Name.VirtualHost == host.Number) ? Refusal.NotEmpty
            : Refusal.None;
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        uint number = found!.Value.Number;
        foreach (Exchange exchange in state.Topology.Exchanges.Where(exchange => exchange.VirtualHost == number).ToArray())
        {
            state.Topology.Remove(exchange);
        }

        foreach (Policy policy in state.Policies.InOrder.Where(policy => policy.VirtualHost == number).ToArray())
        {
            state.Policies.Remove(number, policy.Name);
        }

        accounts.RemovePermissionsIn(number);
        state.VirtualHosts.Remove(number);
        return new RequestResult { Number = number };
    }

    public RequestResult Apply(SetPolicy set)
    {
        Policy policy = set.Policy;
        Policy? former = state.Policies.Find(policy.VirtualHost, policy.Name);
        Refusal refusal = !new QueueName(policy.Name.Bytes).IsValid ? Refusal.InvalidName
            : !state.VirtualHosts.Exists(policy.VirtualHost) ? Refusal.NoSuchVirtualHost
            : former is null && state.Policies.InOrder.Count >= PolicyTable.MaxPolicies ? Refusal.TooManyPolicies
            : Refusal.None;
        if (refusal != Refusal.None)
        {
            return new RequestResult
            {
                Refusal = refusal,
                Limit = refusal == Refusal.TooManyPolicies ? PolicyTable.MaxPolicies : 0,
            };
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
