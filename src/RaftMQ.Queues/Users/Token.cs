namespace RaftMQ.Queues.Users;

/// <summary>A secret with which a program logs in as a user. Each string has at most 255 bytes.</summary>
/// <param name="Id">The name of the token, which is not secret.</param>
/// <param name="Hash">The hash of the secret.</param>
/// <param name="ExpiresMs">When the token expires, in milliseconds since 1970.</param>
public sealed record Token(string Id, string User, string Hash, long ExpiresMs, string Description) : IAccountRecord
{
    /// <summary>Shows only the id, so that the hash is never logged.</summary>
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
