namespace RaftMQ.Queues.Users;

/// <summary>
/// What a user may do in a virtual host. Each pattern is a regular expression for names of queues and exchanges, as in RabbitMQ.
/// An empty pattern matches no name.
/// </summary>
/// <param name="Configure">The pattern for the queues and exchanges that the user may create, change and delete.</param>
/// <param name="Write">The pattern for the queues and exchanges that the user may publish to.</param>
/// <param name="Read">The pattern for the queues and exchanges that the user may receive messages from.</param>
public sealed record Permission(string User, uint VirtualHost, string Configure, string Write, string Read) : IAccountRecord
{
    /// <summary>The maximum size of a pattern, in bytes.</summary>
    public const int MaxPatternBytes = 1_000;

    void IAccountRecord.Write(PayloadWriter writer)
    {
        writer.String(User);
        writer.Number(VirtualHost);
        writer.String(Configure);
        writer.String(Write);
        writer.String(Read);
    }

    internal static Permission ReadFrom(ref PayloadReader reader) => new(
        reader.String(),
        reader.SmallNumber(),
        reader.String(MaxPatternBytes),
        reader.String(MaxPatternBytes),
        reader.String(MaxPatternBytes));
}
