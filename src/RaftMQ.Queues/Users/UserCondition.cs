namespace RaftMQ.Queues.Users;

/// <summary>The precondition of a <see cref="SetUser"/>. The numbers are part of the log format.</summary>
public enum UserCondition : byte
{
    /// <summary>The user may exist or not.</summary>
    Always = 0,

    /// <summary>If the user does not exist.</summary>
    IfNew = 1,

    /// <summary>If the user exists.</summary>
    IfExists = 2,

    /// <summary>If there has never been a user <see cref="Users.User.FirstAdmin"/>.</summary>
    IfFirstAdmin = 3,

    /// <summary>
    /// If the user's password still has the <see cref="SetUser.PasswordVersion"/>. The new hash must be of the same password.
    /// </summary>
    IfSamePassword = 4,

    /// <summary>If there has never been a user.</summary>
    IfFirstUser = 5,
}
