namespace RaftMQ.Queues.Users;

/// <summary>A user, a permission, a topic permission or a token.</summary>
internal interface IAccountRecord
{
    /// <summary>Writes all fields of the record.</summary>
    void Write(PayloadWriter writer);
}
