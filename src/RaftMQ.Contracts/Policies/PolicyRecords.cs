using System.ComponentModel;
using System.ComponentModel.DataAnnotations;

namespace RaftMQ.Contracts;

/// <summary>Settings for all queues whose names match a pattern.</summary>
[Example("""{"pattern": "orders.*", "settings": {"maxMessages": 100000}}""")]
public sealed record SetPolicyRequest
{
    /// <summary>The pattern for queue names, in which * matches any text.</summary>
    [MaxLength(FieldBounds.MaxTextBytes)]
    public required string Pattern { get; init; }

    /// <summary>
    /// The priority of the policy. If several policies match a queue, the one with the highest priority applies.
    /// </summary>
    [Range(0, FieldBounds.MaxPolicyPriority), DefaultValue(0)]
    public int Priority { get; init; }

    /// <summary>The settings that the queues get.</summary>
    public required QueueSettingValues Settings { get; init; }
}

/// <summary>The policy is created or replaced.</summary>
public sealed record SetPolicyResponse(string Policy);

/// <summary>A policy with the settings that it names.</summary>
public sealed record PolicyResponse
{
    /// <summary>The name of the policy.</summary>
    public required string Policy { get; init; }

    /// <summary>The pattern for queue names.</summary>
    public required string Pattern { get; init; }

    /// <summary>
    /// True if the policy comes from the management API, where the pattern is a regular expression. Otherwise the field is
    /// missing.
    /// </summary>
    public bool? IsRegex { get; init; }

    /// <summary>
    /// The priority of the policy. If several policies match a queue, the one with the highest priority applies.
    /// </summary>
    public required int Priority { get; init; }

    /// <summary>The settings that the queues get.</summary>
    public required QueueSettingValues Settings { get; init; }
}

/// <summary>All policies of a virtual host.</summary>
public sealed record PolicyListResponse(IReadOnlyList<PolicyResponse> Policies);
