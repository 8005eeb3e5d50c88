using RaftMQ.Amqp.Channels;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>Reads the contents of messages that have left memory.</summary>
/// <param name="session">The connection that sends them.</param>
internal sealed class DeliveryContents(ClientSession session)
{
    /// <summary>A message that has left its queue gets no content, and is not sent.</summary>
    public async Task LoadAsync(List<ConsumerMessage> messages)
    {
        Delivery[] Find(QueueEngine state) =>
            [.. messages.Select(message => message.Delivery).Where(delivery => state.IsHeldBy(delivery))];

        ReadResult<IReadOnlyList<TakenMessage>> read;
        while ((read = await session.Queues.ReadMessagesAsync(Find, isLocal: true, CancellationToken.None)).Outcome
            != RequestOutcome.Replied && !session.HasEnded)
        {
            await Task.Delay(ClientSession.RetryInterval);
        }

        IReadOnlyList<TakenMessage> found = read.Value ?? [];
        int next = 0;
        foreach (ConsumerMessage message in messages)
        {
            bool isFound = next < found.Count && found[next].Delivery == message.Delivery;
            message.SetContent(isFound ? found[next++].Content : null);
        }
    }
}
