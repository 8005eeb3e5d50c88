using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Closes a connection when its login ends: the user is removed or loses the virtual host,
/// or the token or the certificate ends. It also closes it when the virtual host is deleted.
/// </summary>
internal sealed class LoginWatch : IDisposable
{
    private readonly ClientSession _session;
    private readonly MessageBroker _access;
    private readonly Timer _timer;

    public LoginWatch(ClientSession session, MessageBroker access)
    {
        (_session, _access) = (session, access);
        _timer = new Timer(_ => Check(), null, RightsWatch.Interval, RightsWatch.Interval);
    }

    public void Dispose() => _timer.Dispose();

    /// <summary>connection.update-secret: the client has a new token.</summary>
    /// <exception cref="AmqpException">It is not one of the same user.</exception>
    public async Task UpdateSecretAsync(string secret)
    {
        Caller former = _session.Caller;
        if (former.Login.Method is LoginMethod.Guest or LoginMethod.Password)
        {
            // Such a login does not expire, so it needs no new secret. RabbitMQ accepts any.
            return;
        }

        try
        {
            Caller renewed = await _access.LogInAsync(
                new Credentials(former.Address) { User = former.Login.User, Secret = secret }, CancellationToken.None);
            _session.Caller = renewed.Login.User == former.Login.User ? renewed.ForConnection()
                : throw new AmqpException(ReplyCode.NotAllowed, "the new secret belongs to another user");
        }
        catch (ProblemException refused)
        {
            throw new AmqpException(ReplyCode.NotAllowed, $"the new secret is refused: {refused.Message}");
        }
    }

    private void Check()
    {
        uint number = _session.VirtualHost.Number;
        VirtualHostInfo host = _session.Queues.Status.VirtualHosts.FirstOrDefault(each => each.Number == number);
        _session.Pause.Epoch = host.Number == number ? host.Epoch : _session.Pause.Epoch;
        if (number != 0 && (host.Number != number || host.IsDeleted))
        {
            _ = CloseIfDeletedAsync();
        }
        else if (!_session.Caller.MayUse(_session.VirtualHost.Number))
        {
            _session.Close(new AmqpException(
                ReplyCode.ConnectionForced, $"the login of user '{_session.Caller.Login.User}' has ended; log in again"));
        }
    }

    /// <summary>The status may be older than a new virtual host, so the state decides.</summary>
    private async Task CloseIfDeletedAsync()
    {
        VirtualHostInfo host = _session.VirtualHost;
        ReadResult<bool> isDeleted = await _session.Queues.ReadLocalAsync(
            state => state.FindVirtualHost(host.Name) is not { IsDeleted: false } found || found.Number != host.Number, default);
        if (isDeleted.Value)
        {
            _session.Close(new AmqpException(ReplyCode.ConnectionForced, $"vhost '{host.Name}' is deleted"));
        }
    }
}
