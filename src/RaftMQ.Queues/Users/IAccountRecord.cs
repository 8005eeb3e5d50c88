using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Users;

/// <summary>A user, a permission or a token.</summary>
internal interface IAccountRecord
{
    /// <summary>Writes all its fields.</summary>
    void Write(PayloadWriter writer);
}
