using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker;

/// <summary>Additional operations for protocols that push messages to connected clients.</summary>
public interface IConsumerService : IQueueService
{
    /// <summary>Carries out a request that may subscribe or cancel a consumer.</summary>
    /// <param name="request">The request.</param>
    /// <param name="consumer">The consumer that is subscribed or cancelled.</param>
    /// <param name="cancellation">The client has gone.</param>
    ValueTask<OperationResult> SubmitAsync(QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation);

    /// <summary>Receives the replies to one client, until <see cref="EndReplies"/>.</summary>
    /// <param name="name">The name of the client in <see cref="DirectReply"/>.</param>
    /// <param name="receive">Gets each reply. It must not block, and copy what it keeps.</param>
    /// <returns>The routing key on the default exchange that leads to the client.</returns>
    string BeginReplies(Utf8Text name, Action<MessageContent> receive);

    /// <summary>The client has gone.</summary>
    void EndReplies(Utf8Text name);
}
