using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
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

public static partial class BindingArguments
{
    public static Bind Normalize(Bind bind) => bind with { Arguments = Normalize(Of(bind)).Arguments };

    public static bool HasInvalidMatch(in Bind bind) => !bind.Removes && HasInvalidMatch(Of(bind));

    public static bool IsRefused(QueueEngine state, in Bind bind) => IsRefused(state, Of(bind));

    private static Binding Of(in Bind bind) =>
        new(bind.VirtualHost, bind.Exchange, bind.Target, bind.RoutingKey) { ToExchange = bind.ToExchange, Arguments = bind.Arguments };
}

public static partial class PropertyRules
{
    public static Publish Apply(Publish publish, MessageProperties properties) => Apply(
        new NewMessage(publish.Content)
        {
            VirtualHost = publish.VirtualHost,
            MustRoute = publish.MustRoute,
            MayBePartial = publish.MayBePartial,
        },
        properties).ToOperation();
}
