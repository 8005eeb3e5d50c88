using Microsoft.Extensions.Logging;
using RaftMQ.Broker;
using RaftMQ.Node.Connections;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Warns of clients that publish without confirms, because they do not learn of lost messages.
/// </summary>
internal sealed class UnconfirmedPublishers
{
    /// <summary>Some clients open a connection for each message.</summary>
    private readonly LogLimiter _limiter = new(10, TimeSpan.FromHours(1), TimeProvider.System);

    public void Warn(IListedClient client, ILogger logger)
    {
        if (_limiter.MayLog(out int suppressed))
        {
            Log.WithoutConfirms(logger, client.Remote, client.Caller.Login.User, suppressed);
        }
    }
}
