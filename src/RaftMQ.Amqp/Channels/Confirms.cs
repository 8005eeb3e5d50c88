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
/// Tells the client what became of its messages, in order. Several confirms in a row become one. Messages that find no space
/// are published again until they do (docs/decisions/0036).
/// </summary>
/// <param name="channel">The channel.</param>
internal sealed class Confirms(AmqpChannel channel)
{
    private readonly Channel<PublishedList> _published = Channel.CreateUnbounded<PublishedList>(
        new UnboundedChannelOptions { SingleReader = true, SingleWriter = true });

    private readonly Lock _gate = new();
    private TaskCompletionSource? _idle;
    private volatile bool _isCatchingUp;

    /// <summary>The tag of the last message that has its result; 0 while the client wants no confirms.</summary>
    private ulong _lastTag;

    /// <summary>The tag up to which the next <c>basic.ack</c> confirms; 0 if none is due.</summary>
    private ulong _dueTag;

    /// <summary>Whether a message got neither an ack nor a nack. A later ack would include it.</summary>
    private bool _hasGap;

    /// <summary>How many messages were added and reported. Only one thread writes each.</summary>
    private volatile int _added;
    private volatile int _reported;

    public ClientSession Session => channel.Session;

    /// <summary>Whether the client wants to know that its messages are stored.</summary>
    public bool IsOn { get; set; }

    /// <summary>Whether the client still waits for a confirm. Any thread may ask.</summary>
    public bool ArePending => IsOn && !IsIdle;

    /// <summary>Whether all messages have their result.</summary>
    public bool IsIdle => _reported == _added;

    /// <summary>Whether paused messages are being stored. They must be faster than new ones, or the pause never ends.</summary>
    public bool IsCatchingUp => _isCatchingUp;

    /// <summary>A message has come. It may be submitted later.</summary>
    public void OnAdded() => _added++;

    /// <summary>Messages were submitted. They leave the publish window with their result.</summary>
    public void OnSubmitted(QueueRequest list, ValueTask<OperationResult> result) =>
        _published.Writer.TryWrite(new PublishedList(list, result, IsSubmitted: true));

    /// <summary>Messages must wait behind paused ones.</summary>
    public void OnPaused(QueueRequest list)
    {
        Session.Pause.Count((long)PausedPublishes.BytesOfEach(list) * list.ListCount);
        _published.Writer.TryWrite(new PublishedList(list, default, IsSubmitted: false));
    }

    /// <summary>Ends when the client has been told of all messages. None may be collected and not submitted.</summary>
    public Task WhenReportedAsync()
    {
        lock (_gate)
        {
            return IsIdle ? Task.CompletedTask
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
        while (await _published.Reader.WaitToReadAsync())
        {
            while (_published.Reader.TryRead(out PublishedList? next))
            {
                string? shortage = null;
                int done = next.IsSubmitted ? Report(next.Request, await ResultOf(next), isRetry: false, out shortage) : 0;
                bool isPaused = done < next.Request.ListCount;
                if (isPaused || !_published.Reader.TryPeek(out PublishedList? following) || !following.Result.IsCompleted)
                {
                    Confirm();
                }

                OnReported(done);
                if (isPaused)
                {
                    next.Request.Chain!.Break();
                    using var paused = new PausedPublishes(Session.Pause);
                    paused.Add(next.Request, done, isCounted: !next.IsSubmitted);
                    await RetryAsync(paused, shortage);
                }
            }
        }
    }

    /// <summary>Publishes the paused messages again, one list at a time. Later messages of the channel join them.</summary>
    /// <param name="paused">The messages.</param>
    /// <param name="shortage">What is lacking; null if they were only held back, because something may be.</param>
    private async Task RetryAsync(PausedPublishes paused, string? shortage)
    {
        (int maxMessages, int backoffMs, bool isBlocked) = (shortage is null ? Publisher.MaxMessages : 1, 0, false);
        bool mustWait = shortage is not null;
        while (await JoinAsync(paused))
        {
            _isCatchingUp = !mustWait;
            if (shortage is not null && !isBlocked)
            {
                isBlocked = true;
                Session.Pause.Block(shortage);
            }

            if (mustWait && !await WaitForSpaceAsync(paused, backoffMs))
            {
                break;
            }

            QueueRequest list = Session.AsSender(paused.First(maxMessages));
            await Session.Publishes.EnterAsync(list.Client, list.ListCount, list.Encoded.Length);
            OperationResult result = await ResultOf(
                new PublishedList(list, Session.Queues.SubmitAsync(list, null, CancellationToken.None), IsSubmitted: true));
            int done = Report(list, result, isRetry: true, out shortage);
            Confirm();
            paused.Remove(done);
            _isCatchingUp &= paused.Count > 0;
            OnReported(done);

            // A refusal takes space in the log. So an attempt is at most twice as large as what the last one stored.
            // An old epoch means that another channel has just found no space.
            mustWait = done < list.ListCount;
            maxMessages = Math.Clamp(2 * (mustWait ? done : maxMessages), 1, Publisher.MaxMessages);
            bool wasInVain = done == 0 && result.Outcome == RequestOutcome.Replied;
            backoffMs = !wasInVain ? 0 : shortage is null ? backoffMs : PublishPause.NextBackoffMs(backoffMs);
        }

        _isCatchingUp = false;
        _hasGap |= paused.Count > 0;
        OnReported(paused.Count);
        if (isBlocked)
        {
            Session.Pause.Unblock();
        }
    }

    /// <returns>False if the messages are to be dropped.</returns>
    private async ValueTask<bool> WaitForSpaceAsync(PausedPublishes paused, int atLeastMs)
    {
        long notBefore = Environment.TickCount64 + atLeastMs;
        do
        {
            await Task.Delay(PublishPause.Tick);
            if (!await JoinAsync(paused))
            {
                return false;
            }
        }
        while (Environment.TickCount64 < notBefore || !await Session.Pause.MayHaveSpaceAsync(paused.FirstBytes));
        return true;
    }

    /// <summary>Adds the later lists, and frees their place in the window. Their chain is broken, so none is stored.</summary>
    /// <returns>Whether there is something to publish.</returns>
    private async ValueTask<bool> JoinAsync(PausedPublishes paused)
    {
        // After the last paused message, the next list may belong to a new chain.
        while (_published.Reader.TryPeek(out PublishedList? next) && (paused.Count > 0 || !next.IsSubmitted))
        {
            _published.Reader.TryRead(out _);
            if (next.IsSubmitted)
            {
                await ResultOf(next);
            }

            paused.Add(next.Request, 0, isCounted: !next.IsSubmitted);
        }

        return paused.Count > 0 && !channel.IsClosing && !Session.Pause.HasOverflowed;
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

    private void OnReported(int messages)
    {
        lock (_gate)
        {
            _reported += messages;
            if (IsIdle)
            {
                _idle?.SetResult();
                _idle = null;
            }
        }
    }

    /// <summary>Reports the messages of a list up to the first one that must be published again.</summary>
    /// <returns>How many were reported.</returns>
    private int Report(in QueueRequest list, in OperationResult result, bool isRetry, out string? shortage)
    {
        shortage = null;
        if (result.Outcome == RequestOutcome.Replied && result.Reply.Refusal == Refusal.None && result.Published.Count == 0)
        {
            _dueTag = _lastTag += IsOn ? (ulong)list.ListCount : 0;
            return list.ListCount;
        }

        // Some were refused. Their contents are needed to say which.
        int place = 0;
        foreach (Request request in RequestList.Read(list.Encoded))
        {
            RequestResult reply = result.Published.Count == 0 ? result.Reply : result.Published[place];
            shortage = isRetry && result.Outcome is RequestOutcome.NoLeader or RequestOutcome.NotReady ? "nodes"
                : PublishPause.ShortageOf(result.Outcome, reply);
            if (shortage is not null || reply.Refusal == Refusal.StaleEpoch)
            {
                Session.Pause.Epoch = result.Outcome == RequestOutcome.Replied ? reply.Number : Session.Pause.Epoch;
                break;
            }

            // A nack says that one queue has refused the message. Others may have it.
            reply = reply is { Refusal: Refusal.None, FullQueue: not null } ? reply with { Refusal = Refusal.QueueFull } : reply;
            Report(((Publish)request.ReadOperation()).Content, IsOn ? ++_lastTag : 0, result.Outcome, reply);
            place++;
        }

        return place;
    }

    private void Report(in MessageContent content, ulong tag, RequestOutcome outcome, in RequestResult reply)
    {
        if (outcome == RequestOutcome.Replied && reply.Refusal is Refusal.None or Refusal.NoRoute)
        {
            if (reply.Refusal == Refusal.NoRoute)
            {
                channel.Return(content);
            }

            _dueTag = tag;
            return;
        }

        Confirm();
        RefusalCounters.RecordAmqpPublish(new OperationResult(outcome, null) { Reply = reply }, Session.Queues.Status);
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

    /// <summary>Confirms all messages that are due. Those refused before have had their nack.</summary>
    private void Confirm()
    {
        if (_dueTag != 0 && !channel.IsClosing && !_hasGap)
        {
            ulong last = _dueTag;
            channel.Reply(AmqpMethod.BasicAck, writer =>
            {
                writer.LongLong(last);
                writer.Flag(true);
            });
        }

        _dueTag = 0;
    }

    /// <summary>Messages that were published together.</summary>
    /// <remarks>A class: the queue of each channel has room for 32, and as values they took 9 KiB.</remarks>
    /// <param name="Request">The messages.</param>
    /// <param name="Result">What became of them.</param>
    /// <param name="IsSubmitted">False if they came during a pause. They have no result then.</param>
    private sealed record PublishedList(QueueRequest Request, ValueTask<OperationResult> Result, bool IsSubmitted);
}
