using RaftMQ.Monitoring.Diagnosis;

namespace RaftMQ.Http.Policies;

/// <summary>A policy gives settings to all queues whose names match its pattern.</summary>
internal static class PolicyEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Policies").InVirtualHost();
        api.MapGet("/v1/policies", ListPoliciesAsync).AndHead().Requires(Requirement.SeesVirtualHost);
        api.MapPut("/v1/policies/{policy}", SetPolicyAsync).Requires(Requirement.SetsPolicies).AllowsDryRun();
        api.MapGet("/v1/policies/{policy}", GetPolicyAsync).AndHead().Requires(Requirement.SeesVirtualHost);
        api.MapDelete("/v1/policies/{policy}", DeletePolicyAsync).Requires(Requirement.SetsPolicies).AllowsDryRun();
    }

    /// <summary>List the policies.</summary>
    internal static async Task<Ok<PolicyListResponse>> ListPoliciesAsync(BrokerSession session, CancellationToken aborted)
    {
        await session.Caller.RequireAllVisibleAsync(session.VirtualHost.Id, aborted);
        Policy[] policies = await session.Policies.ListAsync(session.VirtualHost.Id);
        return TypedResults.Ok(new PolicyListResponse(policies.Where(policy => !policy.IsOperator).Select(ResponseOf)));
    }

    /// <summary>Create or replace a policy.</summary>
    internal static async Task<Ok<SetPolicyResponse>> SetPolicyAsync(
        BrokerSession session, string policy, JsonBody<SetPolicyRequest> body, IdempotencyKey key)
    {
        SetPolicyRequest request = body.Value;
        var head = new Policy(
            session.VirtualHost.Id, Utf8Text.Of(RoutePaths.NewName(policy)), Utf8Text.Of(request.Pattern), request.Priority,
            PolicyJson.ScopeOf(request.ApplyTo ?? "queues"));
        DiagnosisSession.RequireWarningsOfQueues(request.MuteWarnings);
        Policy? defined = head.Define(SettingValues.ToChanges(request.Settings), out string? error, request.MuteWarnings);
        if (defined is null or { Targets: Targets.None })
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, error ?? "no queue type has all of these settings"));
        }

        await session.Policies.SetAsync(defined, key.Text);
        return TypedResults.Ok(new SetPolicyResponse(policy, TypesOf(defined)));
    }

    /// <summary>Show a policy.</summary>
    internal static async Task<Ok<PolicyResponse>> GetPolicyAsync(BrokerSession session, string policy, CancellationToken aborted)
    {
        await session.Caller.RequireAllVisibleAsync(session.VirtualHost.Id, aborted);
        Policy? found = await session.Policies.FindAsync(session.VirtualHost.Id, RoutePaths.NewName(policy));
        return TypedResults.Ok(
            ResponseOf(found ?? throw new ProblemException(Outcomes.NoSuchPolicy(policy))));
    }

    /// <summary>Delete a policy. The queues get their own settings back.</summary>
    internal static async Task<Ok<EmptyResponse>> DeletePolicyAsync(BrokerSession session, string policy, IdempotencyKey key)
    {
        await session.Policies.DeleteAsync(session.VirtualHost.Id, RoutePaths.NewName(policy), key: key.Text);
        return TypedResults.Ok(new EmptyResponse());
    }

    private static string[] TypesOf(Policy policy) =>
        [.. Enum.GetValues<QueueType>().Where(type => policy.Targets.HasFlag(RabbitKey.TargetOf(type)))
            .Select(QueueDeclaration.NameOf)];

    private static PolicyResponse ResponseOf(Policy policy) => new()
    {
        Policy = $"{policy.Name}",
        Pattern = $"{policy.Pattern}",
        ApplyTo = PolicyJson.NameOf(policy.Scope),
        QueueTypes = TypesOf(policy),
        Definition = JsonElement.Parse(FieldJson.ToNode(policy.Definition).ToJsonString()),
        Priority = policy.Priority,
        Settings = SettingValues.Of(policy.Settings),
    };
}
