using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Queues.Users;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>Programs match the beginning of an error text. The expected words are those of RabbitMQ 4.2.5.</summary>
public sealed class ErrorWordsTests : ChannelTest
{
    private const string Hash = "x-consistent-hash";

    [Fact]
    public async Task A_refused_method_begins_with_the_words_of_RabbitMQ()
    {
        await DeclareAsync("q", ("x-queue-type", "quorum"), ("x-single-active-consumer", true));
        await DeclareAsync("s", ("x-queue-type", "stream"));
        await Channel.ExchangeDeclareAsync("h", Hash);
        (Func<Task> Call, string Words)[] cases =
        [
            (() => Channel.BasicGetAsync("q", true), "cannot obtain access to locked queue 'q' in vhost '/'. basic.get oper"),
            (() => Channel.BasicGetAsync("s", true), "basic.get not supported by stream queues queue 's' in vhost '/'"),
            (() => ConsumeAsync("s", "", ("x-priority", 1)), "invalid arg 'x-priority' for queue 's' in vhost '/'"),
            (() => ConsumeAsync("q", "", ("x-priority", "a")), "invalid arg 'x-priority' for queue 'q' in vhost '/'"),
            (() => DeclareAsync("z", ("x-message-ttl", -1)), "invalid arg 'x-message-ttl' for queue 'z' in vhost '/'"),
            (() => DeclareAsync("z", ("x-dead-letter-exchange", true)),
                "invalid type 'bool' for arg 'x-dead-letter-exchange' in queue 'z' in vhost '/'"),
            (() => DeclareAsync("", ("x-queue-type", "quorum")), "Cannot declare a server-named queue for type rabbit_quorum_"),
            (() => Channel.ExchangeDeclareAsync("amq.x", "direct"), "exchange name 'amq.x' contains reserved prefix 'amq.*'"),
            (() => Channel.ExchangeDeclareAsync("h", "topic"), "inequivalent arg 'type' for exchange 'h' in vhost '/'"),
            (() => Channel.ExchangeDeleteAsync("amq.direct"), "deletion of system exchange 'amq.direct' in vhost '/' not"),
            (() => Channel.ExchangeBindAsync("h", "", "1"), "operation not permitted on the default exchange"),
            (() => Channel.ExchangeDeclareAsync("e", "direct", arguments: Table("alternate-exchange", 5)),
                "invalid type 'signedint' for arg 'alternate-exchange' in exchange 'e' in vhost '/'"),
            (() => Channel.ExchangeDeclareAsync("e", Hash, arguments: Table("hash-property", "x")), "Unsupported property: x"),
            (() => Channel.QueueBindAsync("q", "h", "0"), "The binding key must be greater than 0"),
            (() => Channel.QueueBindAsync("q", "h", "x"), "The binding key must be an integer"),
            (() => Channel.QueueBindAsync("q", "amq.headers", "", Table("x-match", "x")), "Invalid x-match field value"),
            (() => Channel.QueueBindAsync("q", "amq.headers", "", Table("x-match", 5)), "Invalid x-match field type signedint"),
        ];

        foreach ((Func<Task> call, string words) in cases)
        {
            (await RefusalAsync(call())).Split(" - ", 2)[1].ShouldStartWith(words, Case.Sensitive);
        }
    }

    [Fact]
    public async Task A_refused_commit_begins_with_the_words_of_RabbitMQ()
    {
        await DeclareAsync("q", ("x-max-length", 0), ("x-overflow", "reject-publish"));
        await Channel.TxSelectAsync();
        await Channel.BasicPublishAsync("", "q", "m"u8.ToArray());

        (await RefusalAsync(Channel.TxCommitAsync())).ShouldStartWith("406 PRECONDITION_FAILED - partial tx completion");

        Channel = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        (await RefusalAsync(Channel.TxCommitAsync())).ShouldBe("406 PRECONDITION_FAILED - channel is not transactional");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_missing_permission_begins_with_the_words_of_RabbitMQ(bool isRevoked)
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("ann", isRevoked ? ".*" : "^other$", "", "");
        await using IConnection connection = await cluster.LogInAsync("ann");
        await using IChannel channel = await connection.CreateChannelAsync();
        await (isRevoked ? cluster.DoAsync(new DeletePermission("ann", 0)) : Task.CompletedTask);

        OperationInterruptedException refused =
            await Should.ThrowAsync<OperationInterruptedException>(() => channel.QueueDeclareAsync("q", true, false, false));

        refused.ShutdownReason!.ReplyText.ShouldStartWith(
            "ACCESS_REFUSED - configure access to queue 'q' in vhost '/' refused for user 'ann'", Case.Sensitive);
    }

    private static Dictionary<string, object?> Table(string name, object value) => new() { [name] = value };
}
