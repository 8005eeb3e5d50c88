using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>Requests of clients, as the course API makes them.</summary>
internal static class Ask
{
    public static QueueRequest Create(string queue, string key = "") =>
        QueueRequest.Of(new DeclareQueue(QueueName.Of(queue), QueueSettings.Default) { MustBeNew = true }, Bytes(key));

    public static ChangeRequest Publish(string queue, ReadOnlySpan<byte> body, string key = "") =>
        (ChangeRequest)QueueRequest.Of(
            new Publish(MessageContent.For(QueueName.Of(queue), body.ToArray())) { MustRoute = true }, Bytes(key));

    /// <summary>A list of one publish, as the protocols make it.</summary>
    public static PublishListRequest ListOf(in Publish publish)
    {
        var list = new RequestList();
        list.Add(publish);
        return QueueRequest.Of(list);
    }

    public static ReceiveRequest Pop(string queue, string key = "") =>
        QueueRequest.Of(new Receive(QueueName.Of(queue), 1, 60_000) { RemoveAtDeadline = true }, Bytes(key));

    /// <summary>Removes messages permanently, as the course API does after a pop.</summary>
    public static SettleRequest Accept(IReadOnlyList<Delivery> popped) => QueueRequest.Of(new Settle(
        popped[0].Queue,
        SettleOutcome.Accept,
        ReceiptList.Of([.. popped.Select(delivery => new Receipt(delivery.Position, delivery.Message.DeliveryCount))])));

    /// <summary>Reads the names of all queues.</summary>
    public static PendingRead<string[]> Queues() => new(queues => [.. queues.Queues().Select(queue => queue.Name.ToString())]);

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
