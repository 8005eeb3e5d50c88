namespace RaftMQ.Broker.Policies;

public sealed class PolicySession(BrokerSession session)
{
    public async Task SetAsync(Policy policy, string? key = null)
    {
        if (policy.Dialect != session.Features.Dialect)
        {
            policy = (policy with { Dialect = session.Features.Dialect }).Define(policy.Definition, out string? error)
                ?? throw new ProblemException(
                    Problem.Of(Reason.BadValue, error!, "this pattern needs cluster version 5, so finish the upgrade first"));
        }

        await session.ExecuteAsync(new SetPolicy(policy), $"{policy.Name}", key);
    }

    /// <summary>Deletes a policy or an operator policy. Throws if the policy does not exist.</summary>
    public async Task DeleteAsync(uint virtualHost, string name, bool isOperator = false, string? key = null) =>
        await session.ExecuteAsync(new DeletePolicy(virtualHost, Utf8Text.Of(name)) { IsOperator = isOperator }, name, key);

    /// <summary>A policy or an operator policy; null if there is none with this name.</summary>
    public async Task<Policy?> FindAsync(uint virtualHost, string name, bool isOperator = false)
    {
        await session.RequireVisibleAsync(virtualHost);
        var text = Utf8Text.Of(name);
        return await session.ReadAsync(state => state.FindPolicy(virtualHost, text, isOperator));
    }

    /// <summary>The policies and operator policies of a virtual host; null means all visible virtual hosts.</summary>
    public Task<Policy[]> ListAsync(uint? virtualHost) =>
        session.ListAsync(virtualHost, state => state.Policies().ToArray(), policy => policy.VirtualHost);
}
