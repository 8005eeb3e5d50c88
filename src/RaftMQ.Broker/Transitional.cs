using RaftMQ.Broker.Security;
using RaftMQ.Queues.Users;

namespace RaftMQ.Broker;

// For code that does not use BrokerSession yet. Delete each member with its last user.
#pragma warning disable CS1591
public sealed partial class MessageBroker
{
    public async ValueTask<Caller> LogInAsync(Credentials credentials, CancellationToken cancellation) =>
        (await LogInAsync(credentials, new Plain(cancellation))).Caller;

    public ValueTask<Accounts> ReadAccountsAsync(CancellationToken cancellation) => Accounts.ReadAsync(cancellation);

    public async Task<string> HashAsync(string password, CancellationToken cancellation, int minLength = UserRules.MinPasswordLength)
    {
        UserRules.RequirePassword(password, minLength);
        return password.Length == 0 ? "" : await Passwords.HashAsync(password, cancellation);
    }

    private sealed record Plain(CancellationToken Aborted) : IClientConnection
    {
        public string Protocol => "";

        public object Id => this;
    }
}
