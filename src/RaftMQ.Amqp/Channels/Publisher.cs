using Microsoft.Extensions.ObjectPool;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>Publishes messages. Messages that came together are one request to the node.</summary>
/// <param name="channel">The channel.</param>
/// <param name="confirms">Tells the client the results.</param>
internal sealed class Publisher(AmqpChannel channel, Confirms confirms)
{
    /// <summary>The most messages that are published together.</summary>
    private const int MaxMessages = 256;

    /// <summary>The most bytes of these messages. A larger message is published alone.</summary>
    private const int MaxBytes = 32 * 1024;

    /// <summary>A list keeps up to 128 KiB, and a node has many more channels than lists in use.</summary>
    private static readonly ObjectPool<RequestList> _lists = ObjectPool.Create<RequestList>();

    private RequestList? _collected;

    /// <summary>Adds a message to those that are published next. Nothing of it is kept.</summary>
    /// <returns>Ends when there is space for more.</returns>
    public ValueTask PublishAsync(in Publish publish)
    {
        // A client that waits for a direct reply notices if its request or the reply is lost.
        if (!confirms.IsOn && !channel.Replies.IsOn && !DirectReply.HasPrefix(publish.Content.RoutingKey.Span))
        {
            channel.Session.RecordUnconfirmedPublish();
        }

        confirms.OnAdded();
        bool isFull = _collected is not null
            && (_collected.Count == MaxMessages || _collected.Bytes + publish.Content.EncodedBytes > MaxBytes);
        ValueTask sent = isFull ? SendAsync() : ValueTask.CompletedTask;
        (_collected ??= _lists.Get()).Add(publish);
        return sent;
    }

    /// <summary>Publishes what was collected, as soon as there is space for it.</summary>
    public ValueTask SendAsync()
    {
        if (_collected is not { Count: > 0 } collected)
        {
            return ValueTask.CompletedTask;
        }

        var list = QueueRequest.Of(collected);
        _collected = null;
        _lists.Return(collected);
        return SendAsync(list);
    }

    /// <summary>
    /// Publishes what was collected, and ends when the client has been told of all its messages. So
    /// it learns what became of them before it gets the answer to a later method.
    /// </summary>
    public async ValueTask FlushAsync()
    {
        await SendAsync();
        await confirms.WhenReportedAsync();
    }

    private async ValueTask SendAsync(QueueRequest list)
    {
        list = channel.Session.AsSender(list);
        await channel.Session.Publishes.EnterAsync(list.Client, list.ListCount, list.Encoded.Length);
        confirms.OnSubmitted(list, channel.Session.Queues.SubmitAsync(list, null, CancellationToken.None));
    }
}
