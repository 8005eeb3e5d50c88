using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Users;

/// <summary>A secret with which a program logs in as a user. Each text has at most 255
/// bytes.</summary>
/// <param name="Id">Its name, which is no secret.</param>
/// <param name="User">The name of the user.</param>
/// <param name="Hash">The hash of the secret.</param>
/// <param name="ExpiresMs">When it ends, in milliseconds since 1970.</param>
/// <param name="Description">What it is for.</param>
public sealed record Token(string Id, string User, string Hash, long ExpiresMs, string Description) : IAccountRecord
{
    /// <summary>Only the id, so that the hash gets into no log.</summary>
    public override string ToString() => Id;

    void IAccountRecord.Write(PayloadWriter writer)
    {
        writer.String(Id);
        writer.String(User);
        writer.String(Hash);
        writer.Number(ExpiresMs);
        writer.String(Description);
    }

    internal static Token Read(ref PayloadReader reader) =>
        new(reader.String(), reader.String(), reader.String(), reader.Number(Message.MaxTimeMs), reader.String());
}
