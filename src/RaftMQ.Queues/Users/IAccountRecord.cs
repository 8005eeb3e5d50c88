namespace RaftMQ.Queues.Users;

internal interface IAccountRecord
{
    void Write(PayloadWriter writer);
}
