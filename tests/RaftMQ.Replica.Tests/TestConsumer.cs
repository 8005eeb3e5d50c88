using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>A consumer like one of AMQP. Records what it gets.</summary>
internal sealed class TestConsumer(uint id, uint session) : IDeliveryTarget
{
    public uint Id => id;

    public uint Session => session;

    public EarlyDeliveries EarlyDeliveries { get; init; } = EarlyDeliveries.All;

    public List<Delivery> Deliveries { get; } = [];

    /// <summary>"subscribed", the bodies of the deliveries, and the reason of the end. Consumers may share the list.</summary>
    public List<string> Events { get; init; } = [];

    public void Subscribe(TestNode node, QueueName queue, int prefetch = 100) => node.Handle(new RequestInput(
        new PendingOperation(QueueRequest.Of(new Subscribe(queue, id, session, prefetch))) { Consumer = this }));

    public void OnSubscribed(in RequestResult result) => Events.Add("subscribed");

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content)
    {
        Deliveries.Add(delivery);
        Events.Add(content.IsEmpty ? "on disk" : Encoding.UTF8.GetString(MessageContent.Of(content).Body.Span));
    }

    public void OnEnded(SubscriptionEnd end) => Events.Add($"{end}");
}
