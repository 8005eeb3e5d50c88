namespace RaftMQ.Queues.Users;

/// <summary>
/// What a user may do in addition to the user's permissions. Each role includes the lower roles. The numbers are part of the log
/// format.
/// </summary>
public enum UserRole : byte
{
    None = 0,

    /// <summary>Sees the cluster and all virtual hosts, but no message.</summary>
    Monitor = 1,

    /// <summary>May transfer the leadership, change limits and policies, remove members, and close connections.</summary>
    Operator = 2,

    /// <summary>May do everything.</summary>
    Admin = 3,
}
