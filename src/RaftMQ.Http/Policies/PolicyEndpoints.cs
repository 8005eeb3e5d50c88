using Microsoft.AspNetCore.Http.HttpResults;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Queues;
using RaftMQ.Queues;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Http.Policies;

/// <summary>A policy gives settings to all queues whose names match its pattern.</summary>
internal static class PolicyEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Policies").InVirtualHost();
        api.MapGet("/v1/policies", ListPoliciesAsync).AndHead().Requires(Requirement.SeesVirtualHost);
        api.MapPut("/v1/policies/{policy}", SetPolicyAsync).Requires(Requirement.SetsPolicies);
        api.MapGet("/v1/policies/{policy}", GetPolicyAsync).AndHead().Requires(Requirement.SeesVirtualHost);
        api.MapDelete("/v1/policies/{policy}", DeletePolicyAsync).Requires(Requirement.SetsPolicies);
    }

    /// <exception cref="ProblemException">The settings are not allowed in a policy.</exception>
    public static Policy PolicyOf(uint host, string name, SetPolicyRequest request)
    {
        SettingChanges settings = SettingValues.ToChanges(request.Settings);
        return settings.Names(QueueSetting.Stream) ? throw new ProblemException(Outcomes.FixedSetting(QueueSetting.Stream))
            : new Policy(host, Utf8Text.Of(name), Utf8Text.Of(request.Pattern), request.Priority, settings);
    }

    public static PolicyResponse ResponseOf(Policy policy) => new()
    {
        Policy = $"{policy.Name}",
        Pattern = $"{policy.Pattern}",
        IsRegex = policy.Kind == PolicyKind.Native ? null : true,
        Priority = (int)policy.Priority,
        Settings = SettingValues.Of(EffectiveSettings.Of(QueueDeclaration.Default, policy, null), policy.Settings.Names),
    };

    /// <summary>List the policies.</summary>
    internal static async Task<Ok<PolicyListResponse>> ListPoliciesAsync(BrokerSession session)
    {
        Policy[] policies = await session.ListPoliciesAsync(session.VirtualHost.Id);
        return TypedResults.Ok(new PolicyListResponse([.. policies.Where(policy => !policy.IsOperator).Select(ResponseOf)]));
    }

    /// <summary>Create or replace a policy.</summary>
    internal static async Task<Ok<SetPolicyResponse>> SetPolicyAsync(
        BrokerSession session, string policy, JsonBody<SetPolicyRequest> body, IdempotencyKey key)
    {
        await session.SetPolicyAsync(PolicyOf(session.VirtualHost.Id, RoutePaths.NewName(policy), body.Value), key.Text);
        return TypedResults.Ok(new SetPolicyResponse(policy));
    }

    /// <summary>Show a policy.</summary>
    internal static async Task<Ok<PolicyResponse>> GetPolicyAsync(BrokerSession session, string policy)
    {
        Policy? found = await session.FindPolicyAsync(session.VirtualHost.Id, RoutePaths.NewName(policy));
        return TypedResults.Ok(
            ResponseOf(found ?? throw new ProblemException(new Problem(Reason.NoSuchPolicy, $"\"{policy}\""))));
    }

    /// <summary>Delete a policy. The queues get their own settings back.</summary>
    internal static async Task<Ok<EmptyResponse>> DeletePolicyAsync(BrokerSession session, string policy, IdempotencyKey key)
    {
        await session.DeletePolicyAsync(session.VirtualHost.Id, RoutePaths.NewName(policy), key: key.Text);
        return TypedResults.Ok(new EmptyResponse());
    }
}
