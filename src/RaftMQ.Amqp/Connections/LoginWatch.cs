using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Closes a connection when its login ends: the user is removed or loses the virtual host, the
/// password changes, or the token or the certificate ends.
/// </summary>
internal sealed class LoginWatch : IDisposable
{
    private readonly ClientSession _session;
    private readonly AccessControl _access;
    private readonly Timer? _timer;

    public LoginWatch(ClientSession session, AccessControl access)
    {
        (_session, _access) = (session, access);
        _timer = RightsWatch.Start(session.Caller, Check);
    }

    public void Dispose() => _timer?.Dispose();

    /// <summary>connection.update-secret: the client has a new token or password.</summary>
    /// <exception cref="AmqpException">It is not one of the same user.</exception>
    public async Task UpdateSecretAsync(string secret)
    {
        Caller former = _session.Caller;
        if (former.Login.Method == LoginMethod.Guest)
        {
            // The guest's login never ends. RabbitMQ accepts any secret, and amqplib tests that.
            return;
        }

        try
        {
            Caller renewed = await _access.LogInAsync(
                new Credentials(former.Address) { User = former.Login.User, Secret = secret }, CancellationToken.None);
            _session.Caller = renewed.Login.User == former.Login.User ? renewed
                : throw new AmqpException(ReplyCode.NotAllowed, "the new secret belongs to another user");
        }
        catch (ProblemException refused)
        {
            throw new AmqpException(ReplyCode.NotAllowed, $"the new secret is refused: {refused.Message}");
        }
    }

    private void Check()
    {
        if (!_session.Caller.MayUse(_session.VirtualHost.Number))
        {
            _session.Close(new AmqpException(
                ReplyCode.ConnectionForced, $"the login of user '{_session.Caller.Login.User}' has ended; log in again"));
        }
    }
}
