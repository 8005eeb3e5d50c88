using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Users;

/// <summary>A person or a program that may log in.</summary>
/// <param name="Name">Its name, at most 255 bytes.</param>
/// <param name="Role">Its role.</param>
/// <param name="PasswordHash">The hash of its password, at most 255 bytes; empty if it has
/// none.</param>
public sealed record User(string Name, UserRole Role, string PasswordHash) : IAccountRecord
{
    /// <summary>The name of the first administrator.</summary>
    public const string FirstAdmin = "admin";

    /// <summary>Only the name, so that the hash gets into no log.</summary>
    public override string ToString() => Name;

    void IAccountRecord.Write(PayloadWriter writer)
    {
        writer.String(Name);
        writer.Number((byte)Role);
        writer.String(PasswordHash);
    }

    internal static User Read(ref PayloadReader reader) =>
        new(reader.String(), (UserRole)reader.Number((byte)UserRole.Admin), reader.String());
}
