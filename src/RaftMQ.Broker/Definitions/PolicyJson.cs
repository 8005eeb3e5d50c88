using System.Text.Json.Nodes;

namespace RaftMQ.Broker.Definitions;

/// <summary>A policy in RabbitMQ's JSON format.</summary>
public static class PolicyJson
{
    /// <summary>
    /// The value of the field <c>component</c> that marks a parameter in a definitions file as an operator policy.
    /// </summary>
    public const string OperatorComponent = "operator_policy";

    private static readonly Dictionary<string, PolicyScope> Scopes = Enum.GetValues<PolicyScope>().ToDictionary(NameOf);

    /// <summary>Returns a policy in RabbitMQ's JSON format.</summary>
    public static JsonObject Describe(Policy policy, string host) => new()
    {
        ["vhost"] = host,
        ["name"] = policy.Name.ToString(),
        ["pattern"] = $"{policy.Pattern}",
        ["apply-to"] = NameOf(policy.Scope),
        ["definition"] = FieldJson.ToNode(policy.Definition),
        ["priority"] = policy.Priority,
    };

    /// <summary>Returns an operator policy as an entry of the list <c>parameters</c> in a definitions file.</summary>
    public static JsonObject ParameterOf(Policy policy, string host)
    {
        JsonObject value = Describe(policy, host);
        value.Remove("vhost");
        value.Remove("name");
        return new() { ["vhost"] = host, ["component"] = OperatorComponent, ["name"] = $"{policy.Name}", ["value"] = value };
    }

    /// <summary>Reads and validates a policy of a request or a definitions file. Changes nothing.</summary>
    /// <param name="fields">The policy's pattern, priority and <c>apply-to</c>.</param>
    /// <param name="definition">The keys. The mirroring keys of RabbitMQ 3 are accepted.</param>
    /// <exception cref="ProblemException">The policy is not valid. The text does not name the policy.</exception>
    public static Policy Read(uint host, string name, ManagementFields fields, FieldTable definition, bool isOperator)
    {
        PolicyScope scope = ScopeOf(fields.Text("apply-to") ?? "all");
        var pattern = Utf8Text.Of(fields.Required("pattern"));
        var head = new Policy(host, Utf8Text.Of(name), pattern, fields.Number("priority") ?? 0, scope)
        {
            IsOperator = isOperator,
        };
        return head.Define(definition, out string? error) ?? throw Refused(error!);
    }

    /// <exception cref="ProblemException">The name is no value of <c>apply-to</c>.</exception>
    public static PolicyScope ScopeOf(string name) => Scopes.TryGetValue(name, out PolicyScope scope) ? scope
        : throw Refused($"apply-to '{name}' is unrecognised; use {string.Join(", ", Scopes.Keys)}");

    public static string NameOf(PolicyScope scope) => JsonNamingPolicy.SnakeCaseLower.ConvertName($"{scope}");

    /// <summary>Names the keys of a policy that have no effect, and the queue types that its keys exclude.</summary>
    public static IEnumerable<string> WarningsOf(Policy policy)
    {
        if (IdleKeysOf(policy) is [_, ..] idle)
        {
            yield return $"no effect: {string.Join(", ", idle.Select(key => key.Name))}";
        }

        foreach (QueueType type in (QueueType[])[QueueType.Classic, QueueType.Quorum])
        {
            if ((Policy.TargetsOf(policy.Scope) & ~policy.Targets).HasFlag(RabbitKey.TargetOf(type)))
            {
                yield return $"does not apply to {QueueDeclaration.NameOf(type)} queues, "
                    + "because they do not support one of its keys";
            }
        }

        // Streams lack most keys, so a warning for the wider scopes would come with nearly every policy.
        if (policy is { Scope: PolicyScope.Streams, Targets: Targets.None })
        {
            yield return "does not apply to streams, because they do not support one of its keys";
        }
    }

    public static RabbitKey[] IdleKeysOf(Policy policy)
    {
        JsonObject keys = FieldJson.ToNode(policy.Definition);
        return [.. SettingTable.KeysWithoutEffect.Where(key => keys.ContainsKey(key.Name))];
    }

    public static ProblemException Refused(string why) => new(Problem.Of(Reason.BadValue, why));
}
