using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Tests.Mqtt;

/// <summary>The requests of MQTT connections. The consumer of a connection has the id of its session.</summary>
internal static class MqttRequests
{
    private static readonly FieldTable OfDevice = FieldTable.Of([new("x-mqtt-client-id", "device")]);

    public static QueueName QueueOf(string client) => MqttQueues.SessionOf(client, virtualHost: 0);

    public static ClaimQueue Connect(string client, uint session, int prefetch = 10) =>
        new(QueueOf(client), session, Consumer: session, prefetch) { User = 1, ExpiryMs = 60_000, MaxMessages = 1_000 };

    public static ChangeFilter Filter(string client, uint session, string filter) =>
        new(QueueOf(client), session, new SessionFilter(Utf8Text.Of(filter), Qos: 2));

    /// <param name="deliveryMode">1 for a message of a device with QoS 0.</param>
    public static Publish Message(string topic, string body, byte deliveryMode = 2) => new(
        new MessageContent(
            MqttTopics.Exchange.Bytes, MqttTopics.SwapSeparators(Utf8Text.Of(topic)).Bytes, Encoding.UTF8.GetBytes(body))
        {
            Properties = new MessageProperties { DeliveryMode = deliveryMode, Headers = deliveryMode == 1 ? OfDevice : null }
                .Encode(),
        });

    public static Publish Retained(string topic, string body) => Message(topic, body) with { Retains = true };

    public static QueueInfo Session(this TestEngine test, string client) => test.Queue($"{QueueOf(client)}");

    /// <summary>The bodies of all messages of a queue.</summary>
    public static string[] Bodies(this TestEngine test, QueueName queue) =>
        [.. test.Engine.Messages(queue).Select(stored => test.BodyOf(stored.Message))];
}
