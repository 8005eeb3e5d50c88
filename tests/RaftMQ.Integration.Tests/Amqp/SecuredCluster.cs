using RabbitMQ.Client;
using RaftMQ.Broker.Security;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>Users for the tests of logins and permissions.</summary>
internal static class SecuredCluster
{
    /// <summary>The password of all users.</summary>
    public const string Password = "correct horse";

    /// <summary>Starts nodes with a fast password hash.</summary>
    public static Task<TestCluster> StartAsync(int nodes = 1, AccessOptions? access = null)
    {
        access ??= new AccessOptions { Policy = AccessPolicy.ForDevelopment };
        return TestCluster.StartAsync(nodes, access: access with { PasswordCost = HashCost.Fast });
    }

    public static async Task DoAsync<T>(this TestCluster cluster, T operation)
        where T : IOperation
    {
        OperationResult result = await cluster.QueuesOf(1).SubmitAsync(QueueRequest.Of(operation), null, default);
        (result.Outcome, result.Reply.Refusal).ShouldBe((RequestOutcome.Replied, Refusal.None));
    }

    /// <summary>Adds a user with a permission in the default virtual host.</summary>
    public static async Task AddUserAsync(this TestCluster cluster, string name, string configure, string write, string read)
    {
        await cluster.DoAsync(new SetUser(name) { PasswordHash = PasswordHash.Of(Password, HashCost.Fast) });
        await cluster.DoAsync(new SetPermission(new Permission(name, 0, configure, write, read)));
    }

    public static async Task<IConnection> LogInAsync(
        this TestCluster cluster, string user, string password = Password, string virtualHost = "/", uint node = 1)
    {
        IConnection connection = await new ConnectionFactory
        {
            UserName = user,
            Password = password,
            VirtualHost = virtualHost,
            HostName = "127.0.0.1",
            Port = cluster.PortOf(node),
            AutomaticRecoveryEnabled = false,
        }.CreateConnectionAsync();

        // The client does not wait for connection.open-ok, so only a channel shows a refusal.
        await (await connection.CreateChannelAsync()).CloseAsync();
        return connection;
    }
}
