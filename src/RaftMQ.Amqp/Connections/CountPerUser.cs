using RaftMQ.Amqp.Wire;
using RaftMQ.Broker.Security;

namespace RaftMQ.Amqp.Connections;

/// <summary>Limits the connections or channels of each user, so that one cannot take all.</summary>
/// <param name="what">"connections" or "channels".</param>
/// <param name="setting">The name of the limit.</param>
/// <param name="limit">The most of one user. The guest stands for everybody, and has none.</param>
internal sealed class CountPerUser(string what, string setting, int limit)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _counts = [];

    /// <exception cref="AmqpException">The limit is reached.</exception>
    public void Add(Login login)
    {
        lock (_gate)
        {
            int count = _counts.GetValueOrDefault(login.User);
            _counts[login.User] = count < limit || login.Method == LoginMethod.Guest ? count + 1
                : throw new AmqpException(
                    ReplyCode.NotAllowed, $"user '{login.User}' has {limit} {what} on this node, the limit ({setting})");
        }
    }

    public void Remove(Login login, int count = 1)
    {
        lock (_gate)
        {
            if (_counts.Remove(login.User, out int before) && before > count)
            {
                _counts[login.User] = before - count;
            }
        }
    }
}
