using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Batches;

public sealed class DeadLetterHeaderSourceTests
{
    [Fact]
    public void Dead_letters_that_are_only_on_the_disk_pass_a_headers_exchange()
    {
        var cluster = new TestCluster(seed: 1, nodes: 1, options => options with { Raft = options.Raft with { TailBytes = 0 } });
        cluster.StartAndElect();
        var exchange = Utf8Text.Of("by-headers");
        var headers = FieldTable.Of([new("colour", "red")]);
        ReadOnlyMemory<byte> properties = new MessageProperties { Headers = headers }.Encode();
        MessageContent message = MessageContent.For(QueueName.Of("jobs"), Ask.Bytes("m")) with { Properties = properties };
        QueueSettings settings = QueueSettings.Default with { DeadLetters = new(exchange, RoutingKey: null), TimeToLiveMs = 100 };
        cluster.Do(1, Ask.Create("dead"));
        cluster.Do(1, QueueRequest.Of(new DeclareExchange(0, exchange, new(ExchangeType.Headers))));
        cluster.Do(1, QueueRequest.Of(new Bind(0, exchange, Utf8Text.Of("dead"), RoutingKey: default) { Arguments = headers }));
        cluster.Do(1, QueueRequest.Of(new DeclareQueue(QueueName.Of("jobs"), settings)));

        for (int round = 0; round < 2; round++)
        {
            cluster.Do(1, QueueRequest.Of(new Publish(message)));
            cluster.Pass(200);

            cluster.Do(1, Ask.Pop("dead")).Messages.ShouldHaveSingleItem();
        }
    }
}
