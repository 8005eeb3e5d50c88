namespace RaftMQ.Contracts;

/// <summary>The password and the role of a user. In a change, omitted fields keep their values.</summary>
/// <param name="Password">8 to 256 characters; empty for no password.</param>
[Example("""{"password": "…", "role": "monitor"}""")]
public sealed record SetUserRequest(
    string? Password = null, [property: AllowedValues("none", "monitor", "operator", "admin")] string? Role = null);

/// <summary>
/// The permissions of a user in a virtual host. Each field is a regular expression for names. An empty expression matches no
/// name.
/// </summary>
/// <param name="Configure">The queues and exchanges that the user may create, change and delete.</param>
/// <param name="Write">The queues and exchanges that the user may send to.</param>
/// <param name="Read">The queues and exchanges that the user may receive from.</param>
[Example("""{"configure": "^orders", "write": "^orders", "read": ".*"}""")]
public sealed record SetPermissionRequest(string Configure = "", string Write = "", string Read = "");

/// <summary>A user with its permissions.</summary>
public sealed record UserResponse(
    string User, [property: AllowedValues("none", "monitor", "operator", "admin")] string Role, bool HasPassword,
    IReadOnlyList<PermissionResponse> Permissions, IReadOnlyList<TopicPermissionResponse> TopicPermissions);

/// <summary>The permissions of a user in one virtual host, as regular expressions for names.</summary>
public sealed record PermissionResponse(string Vhost, string Configure, string Write, string Read);

/// <summary>The routing keys that a user may use with one topic exchange, as regular expressions.</summary>
/// <param name="Write">The routing keys of the messages that the user may publish.</param>
/// <param name="Read">The routing keys of the bindings that the user may add and remove.</param>
public sealed record TopicPermissionResponse(string Vhost, string Exchange, string Write, string Read);

/// <summary>All stored users.</summary>
public sealed record UserListResponse(IReadOnlyList<UserResponse> Users);

/// <summary>The user that has sent the request.</summary>
/// <param name="User">The user whose rights apply.</param>
/// <param name="Role">The role of this user.</param>
/// <param name="Person">Who has logged in, if a group of the OpenID Connect provider has chosen the user.</param>
public sealed record WhoAmIResponse(
    string User, [property: AllowedValues("none", "monitor", "operator", "admin")] string Role, string? Person = null)
{
    /// <summary>The permissions of this user. Missing if it needs none.</summary>
    public IReadOnlyList<PermissionResponse>? Permissions { get; init; }

    /// <summary>True if the user may change policies because of RabbitMQ's tag; otherwise missing.</summary>
    public bool? Policymaker { get; init; }
}
