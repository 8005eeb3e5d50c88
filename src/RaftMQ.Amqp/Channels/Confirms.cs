using System.Threading.Channels;
using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Tells the client what became of its messages, in order. Several confirms in a row become one.
/// </summary>
/// <param name="channel">The channel.</param>
internal sealed class Confirms(AmqpChannel channel)
{
    private readonly Channel<PublishedList> _published = Channel.CreateUnbounded<PublishedList>(
        new UnboundedChannelOptions { SingleReader = true, SingleWriter = true });

    private readonly Lock _gate = new();
    private ulong _lastTag;
    private int _underWay;
    private TaskCompletionSource? _idle;

    /// <summary>Whether a message got neither an ack nor a nack. A later ack would include it.</summary>
    private bool _hasGap;

    /// <summary>How many messages were added and reported. Only one thread writes each.</summary>
    private volatile int _added;
    private volatile int _reported;

    public ClientSession Session => channel.Session;

    /// <summary>Whether the client wants to know that its messages are stored.</summary>
    public bool IsOn { get; set; }

    /// <summary>Whether the client still waits for a confirm. Any thread may ask.</summary>
    public bool ArePending => IsOn && _reported != _added;

    /// <summary>A message has come. It may be submitted later.</summary>
    public void OnAdded() => _added++;

    /// <summary>Messages were submitted. They leave the publish window with their result.</summary>
    public void OnSubmitted(QueueRequest list, ValueTask<OperationResult> result)
    {
        lock (_gate)
        {
            _underWay++;
        }

        ulong firstTag = IsOn ? _lastTag + 1 : 0;
        _lastTag += IsOn ? (ulong)list.ListCount : 0;
        _published.Writer.TryWrite(new PublishedList(firstTag, list, result));
    }

    /// <summary>Ends when the client has been told of all submitted messages.</summary>
    public Task WhenReportedAsync()
    {
        lock (_gate)
        {
            return _underWay == 0 ? Task.CompletedTask
                : (_idle ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>The channel has ended.</summary>
    public void Complete() => _published.Writer.TryComplete();

    /// <summary>Reports results until the channel ends.</summary>
    public async Task RunAsync()
    {
        try
        {
            await ReportAsync();
        }
        catch (Exception defect)
        {
            Session.Fail(defect);
        }
    }

    private async Task ReportAsync()
    {
        ulong confirmed = 0;
        while (await _published.Reader.WaitToReadAsync())
        {
            while (_published.Reader.TryRead(out PublishedList? next))
            {
                Report(next, await ResultOf(next), ref confirmed);
                if (!_published.Reader.TryPeek(out PublishedList? following) || !following.Result.IsCompleted)
                {
                    Confirm(ref confirmed);
                }

                _reported += next.Request.ListCount;
                OnReported();
            }
        }
    }

    private async ValueTask<OperationResult> ResultOf(PublishedList list)
    {
        try
        {
            return await list.Result;
        }
        finally
        {
            Session.Publishes.Leave(list.Request.Client, list.Request.ListCount, list.Request.Encoded.Length);
        }
    }

    private void OnReported()
    {
        lock (_gate)
        {
            if (--_underWay == 0)
            {
                _idle?.SetResult();
                _idle = null;
            }
        }
    }

    private void Report(PublishedList list, in OperationResult result, ref ulong confirmed)
    {
        if (result.Outcome == RequestOutcome.Replied && result.Reply.Refusal == Refusal.None && result.Published.Count == 0)
        {
            confirmed = list.LastTag;
            return;
        }

        // Some were refused. Their contents are needed to say which.
        ulong tag = list.FirstTag;
        int place = 0;
        foreach (Request request in RequestList.Read(list.Request.Encoded))
        {
            RequestResult reply = result.Published.Count == 0 ? result.Reply : result.Published[place++];

            // A nack says that one queue has refused the message. Others may have it.
            reply = reply is { Refusal: Refusal.None, FullQueue: not null } ? reply with { Refusal = Refusal.QueueFull } : reply;
            Report(((Publish)request.ReadOperation()).Content, tag, result.Outcome, reply, ref confirmed);
            tag += tag == 0 ? 0UL : 1;
        }
    }

    private void Report(
        in MessageContent content, ulong tag, RequestOutcome outcome, in RequestResult reply, ref ulong confirmed)
    {
        if (outcome == RequestOutcome.Replied && reply.Refusal is Refusal.None or Refusal.NoRoute)
        {
            if (reply.Refusal == Refusal.NoRoute)
            {
                channel.Return(content);
            }

            confirmed = tag;
            return;
        }

        Confirm(ref confirmed);
        RefusalCounters.RecordAmqpPublish(new OperationResult(outcome, null) { Reply = reply }, Session.Queues.Status);
        Session.Blocked.OnRefused(outcome, reply, Session.VirtualHost.Number, content.EncodedBytes);
        if (reply.Refusal is Refusal.NoSuchExchange or Refusal.InternalExchange or Refusal.MessageTooLarge or Refusal.TooMuchWork)
        {
            string exchange = System.Text.Encoding.UTF8.GetString(content.Exchange.Span);
            string what = $"exchange '{exchange}' in vhost '{Session.VirtualHost.Name}'";
            channel.Close(Refusals.Of(reply, what), AmqpMethod.BasicPublish);
        }
        else if (reply.Refusal == Refusal.NoSuchVirtualHost || outcome == RequestOutcome.OutcomeUnknown)
        {
            // A nack would say that the message is not stored.
            _hasGap = true;
            Session.Close(outcome == RequestOutcome.Replied ? Refusals.OfLostMessage(reply) : Refusals.Of(outcome));
        }
        else if (tag != 0 && !channel.IsClosing)
        {
            channel.Reply(AmqpMethod.BasicNack, writer =>
            {
                writer.LongLong(tag);
                writer.Octet(0);
            });
            if (outcome is RequestOutcome.NoLeader or RequestOutcome.NotReady)
            {
                // Another node may be able to store the message.
                Session.Close(Refusals.Of(outcome));
            }
        }
        else if (tag == 0 && reply.Refusal != Refusal.QueueFull)
        {
            // Without confirms there is no other way to say that a message is lost.
            Session.Close(outcome == RequestOutcome.Replied ? Refusals.OfLostMessage(reply) : Refusals.Of(outcome));
        }
    }

    /// <summary>Confirms all messages up to a tag. Those refused before have had their
    /// answer.</summary>
    private void Confirm(ref ulong tag)
    {
        if (tag != 0 && !channel.IsClosing && !_hasGap)
        {
            ulong last = tag;
            channel.Reply(AmqpMethod.BasicAck, writer =>
            {
                writer.LongLong(last);
                writer.Flag(true);
            });
        }

        tag = 0;
    }

    /// <summary>Messages that were published together.</summary>
    /// <remarks>A class: the queue of each channel has room for 32, and as values they took 9 KiB.</remarks>
    /// <param name="FirstTag">The tag of the first one; 0 if the client wants no confirms.</param>
    /// <param name="Request">The messages.</param>
    /// <param name="Result">What became of them.</param>
    private sealed record PublishedList(ulong FirstTag, QueueRequest Request, ValueTask<OperationResult> Result)
    {
        public ulong LastTag => FirstTag == 0 ? 0 : FirstTag + (ulong)Request.ListCount - 1;
    }
}
