using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Users;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>Every method that names a queue or an exchange, with every kind of user.</summary>
public sealed class MethodPermissionTests
{
    private static readonly string[] Users = ["no-name", "monitor", "operator", "configure", "write", "read", "all", "admin"];

    /// <summary>For each method: the user who may call it, besides "all" and "admin", and a sample call.</summary>
    private static readonly Dictionary<AmqpMethod, (string User, Func<IChannel, Task> Call)> Methods = new()
    {
        [AmqpMethod.ExchangeDeclare] = ("configure", channel => channel.ExchangeDeclareAsync("new", "direct")),
        [AmqpMethod.ExchangeDelete] = ("configure", channel => channel.ExchangeDeleteAsync("old")),
        [AmqpMethod.ExchangeBind] = ("", channel => channel.ExchangeBindAsync("amq.topic", "amq.direct", "k")),
        [AmqpMethod.ExchangeUnbind] = ("", channel => channel.ExchangeUnbindAsync("amq.topic", "amq.direct", "k")),
        [AmqpMethod.QueueDeclare] = ("configure", channel => channel.QueueDeclareAsync("new", true, false, false)),
        [AmqpMethod.QueueDelete] = ("configure", channel => channel.QueueDeleteAsync("old")),
        [AmqpMethod.QueueBind] = ("", channel => channel.QueueBindAsync("jobs", "amq.direct", "k")),
        [AmqpMethod.QueueUnbind] = ("", channel => channel.QueueUnbindAsync("jobs", "amq.direct", "k")),
        [AmqpMethod.QueuePurge] = ("read", channel => channel.QueuePurgeAsync("jobs")),
        [AmqpMethod.BasicGet] = ("read", channel => channel.BasicGetAsync("jobs", autoAck: false)),
        [AmqpMethod.BasicConsume] =
            ("read", channel => channel.BasicConsumeAsync("jobs", false, new AsyncEventingBasicConsumer(channel))),
        [AmqpMethod.BasicPublish] = ("write", PublishAsync),
        [AmqpMethod.TxCommit] = ("write", CommitAsync),
    };

    /// <summary>These methods concern only the client's own connection and deliveries, or are sent by the server.</summary>
    private static readonly AmqpMethod[] WithoutName =
    [
        AmqpMethod.None, AmqpMethod.BasicQos, AmqpMethod.BasicCancel, AmqpMethod.BasicAck, AmqpMethod.BasicReject,
        AmqpMethod.BasicNack, AmqpMethod.BasicRecover, AmqpMethod.BasicRecoverAsync, AmqpMethod.ConfirmSelect,
        AmqpMethod.TxSelect, AmqpMethod.TxRollback, AmqpMethod.BasicReturn, AmqpMethod.BasicDeliver, AmqpMethod.BasicGetEmpty,
        AmqpMethod.AccessRequest,
    ];

    [Fact]
    public void The_test_knows_every_method() => Methods.Keys.ShouldBe(
        Enum.GetValues<AmqpMethod>().Except(WithoutName)
            .Where(method => (uint)method >> 16 is not (10 or 20) && !$"{method}".EndsWith("Ok", StringComparison.Ordinal)),
        ignoreOrder: true);

    [Fact]
    public async Task Each_user_may_use_exactly_its_methods()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.DoAsync(new DeclareQueue(Queues.QueueName.Of("jobs"), QueueSettings.Default));
        foreach (string user in Users)
        {
            await cluster.AddUserAsync(user, Pattern("configure"), Pattern("write"), Pattern("read"));
            await cluster.DoAsync(new SetUser(user) { Role = Enum.TryParse(user, true, out UserRole role) ? role : null });
            foreach ((AmqpMethod method, (string permitted, Func<IChannel, Task> call)) in Methods)
            {
                // After a refused publish the client may send its next method behind close-ok, which ends the connection.
                await using IConnection connection = await cluster.LogInAsync(user);
                await using IChannel channel = await connection.CreateChannelAsync();
                Exception? refusal = await Record.ExceptionAsync(() => call(channel));

                bool isPermitted = user == permitted || user is "all" or "admin";
                int code = refusal is null ? 200
                    : refusal.ShouldBeAssignableTo<OperationInterruptedException>()!.ShutdownReason!.ReplyCode;
                code.ShouldBe(isPermitted ? 200 : 403, $"{method} of {user}");
            }

            string Pattern(string access) => user == access || user == "all" ? ".*" : "^other$";
        }
    }

    private static async Task PublishAsync(IChannel channel)
    {
        await channel.BasicPublishAsync("amq.direct", "k", "m"u8.ToArray());
        await channel.QueueDeclarePassiveAsync("jobs");
    }

    private static async Task CommitAsync(IChannel channel)
    {
        await channel.TxSelectAsync();
        await channel.BasicPublishAsync("", "jobs", "m"u8.ToArray());
        await channel.TxCommitAsync();
    }
}
