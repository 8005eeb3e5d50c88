using Microsoft.Extensions.ObjectPool;
using RaftMQ.Amqp.Connections;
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
    public const int MaxMessages = 256;

    /// <summary>The most bytes of these messages. A larger message is published alone.</summary>
    public const int MaxBytes = 32 * 1024;

    private RequestList? _collected;
    private PublishChain _chain = new(0);

    /// <summary>A list keeps up to 128 KiB, and a node has many more channels than lists in use.</summary>
    public static ObjectPool<RequestList> Lists { get; } = ObjectPool.Create<RequestList>();

    /// <summary>Whether the next message must wait in the socket.</summary>
    public bool MustWait => confirms.IsCatchingUp || Pause.IsBufferFull;

    private PublishPause Pause => channel.Session.Pause;

    /// <summary>Adds a message to those that are published next. Nothing of it is kept.</summary>
    /// <returns>Ends when there is space for more.</returns>
    public ValueTask PublishAsync(in Publish publish)
    {
        // A client that waits for a direct reply notices if its request or the reply is lost.
        if (!confirms.IsOn && !channel.Replies.IsOn && !DirectReply.HasPrefix(publish.Content.RoutingKey.Span))
        {
            channel.Session.RecordUnconfirmedPublish();
        }

        if (confirms.IsIdle && (_chain.IsBroken || _chain.Epoch != Pause.Epoch))
        {
            _chain = new PublishChain(Pause.Epoch);
        }

        confirms.OnAdded();
        bool isFull = _collected is not null
            && (_collected.Count == MaxMessages || _collected.Bytes + publish.Content.EncodedBytes > MaxBytes);
        ValueTask sent = isFull ? SendAsync() : ValueTask.CompletedTask;
        (_collected ??= Lists.Get()).Add(publish, _chain.Epoch);
        return sent;
    }

    /// <summary>Publishes what was collected, as soon as there is space for it in the window.</summary>
    public ValueTask SendAsync()
    {
        if (_collected is not { Count: > 0 } collected)
        {
            return ValueTask.CompletedTask;
        }

        QueueRequest list = channel.Session.AsSender(QueueRequest.Of(collected) with { Chain = _chain });
        _collected = null;
        Lists.Return(collected);
        return SendAsync(list);
    }

    /// <summary>Ends when <see cref="MustWait"/> is false, or the client has gone.</summary>
    public async ValueTask WaitAsync()
    {
        await SendAsync();
        bool isFull = Pause.IsBufferFull;
        if (isFull)
        {
            Pause.Block("memory for paused messages");
        }

        while (MustWait
            && await Pause.WaitUnreadAsync(confirms.IsIdle ? Task.Delay(PublishPause.Tick) : confirms.WhenReportedAsync()))
        {
            // Each round waits one tick at most.
        }

        if (isFull)
        {
            Pause.Unblock();
        }
    }

    /// <summary>
    /// Publishes what was collected, and ends when the client has been told of all its messages. So
    /// it learns what became of them before it gets the answer to a later method.
    /// </summary>
    /// <returns>False if the client has gone during a pause. Its messages go on waiting for space.</returns>
    public async ValueTask<bool> FlushAsync()
    {
        await SendAsync();
        while (confirms.WhenReportedAsync() is { IsCompleted: false } reported)
        {
            if (!_chain.IsBroken)
            {
                await reported.WaitAsync(PublishPause.Tick).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else if (!await Pause.WaitUnreadAsync(reported))
            {
                return false;
            }
        }

        return true;
    }

    private async ValueTask SendAsync(QueueRequest list)
    {
        if (list.Chain!.IsBroken)
        {
            confirms.OnPaused(list);
            return;
        }

        await channel.Session.Publishes.EnterAsync(list.Client, list.ListCount, list.Encoded.Length);
        confirms.OnSubmitted(list, channel.Session.Queues.SubmitAsync(list, null, CancellationToken.None));
    }
}
