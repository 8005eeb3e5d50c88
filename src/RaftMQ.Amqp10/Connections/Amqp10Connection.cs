using Microsoft.AspNetCore.Connections;
using RaftMQ.Broker.Security;

namespace RaftMQ.Amqp10.Connections;

/// <summary>The connection of one client. Opens and closes the connection, and holds the state that its sessions share.</summary>
internal sealed class Amqp10Connection : ChannelConnection<Amqp10Session>
{
    private static readonly ReadOnlyMemory<byte> CloseFrame = ValueWriter.Frame(0, Descriptor.Close);

    private readonly Handshake _handshake;
    private readonly Func<ReadOnlySequence<byte>, ReadOnlyMemory<byte>> _join;

    public Amqp10Connection(ConnectionContext socket, Amqp10Handler handler)
        : base(socket, handler)
    {
        Handler = handler;
        Channels = new SessionDispatcher(this, handler);
        Transactions = new Transactions(this);
        _handshake = new Handshake(this);
        _join = Input.Join;
    }

    public Amqp10Handler Handler { get; }

    public override SessionDispatcher Channels { get; }

    public Transactions Transactions { get; }

    /// <summary>Clients compare this name with the leader of a queue, in <c>/management</c> and in the management API.</summary>
    public override string NodeName => RabbitMqNames.OfNode(Options.Node);

    /// <summary>The maximum size of a frame that the client accepts.</summary>
    public int MaxSentFrameBytes => _handshake.MaxSentFrameBytes;

    /// <summary>Each side sends only one <c>close</c>, also if the two cross.</summary>
    protected override ReadOnlyMemory<byte> CloseReply => Outbox.HasSentClose ? default : CloseFrame;

    /// <summary>
    /// The close frame without its size and its list of fields, because clients encode the empty list in different ways.
    /// </summary>
    protected override ReadOnlyMemory<byte> PartOfCloseReply => CloseFrame[sizeof(uint)..^1];

    /// <summary>Sends a frame that the client accepts, unless the connection is closed.</summary>
    public void Send(byte[] frame)
    {
        if (frame.Length > MaxSentFrameBytes)
        {
            Close(Refusals.OfConnection(
                Conditions.FrameSizeTooSmall, $"a reply has {frame.Length} bytes; raise max-frame-size, or use shorter names"));
        }
        else
        {
            Outbox.Send(frame);
        }
    }

    /// <param name="kind">One of the constants of <see cref="ClientErrorReport"/>.</param>
    /// <param name="queue">The queue that the client wanted to consume from; null for none.</param>
    public void RecordError(string kind, Amqp10Exception error, QueueName? queue = null)
    {
        ClientErrorReport report = Errors.Describe(kind, $"{error.Condition} - {error.Message}", error.Problem);
        Errors.Record(report with { Condition = error.Condition, Routine = error.IsRoutine }, queue);
    }

    /// <summary>Sends <c>close</c>, at most once.</summary>
    public void Close(Amqp10Exception reason) => Close(reason, reason.Condition switch
    {
        Conditions.ConnectionForced => CloseCause.Forced,
        Conditions.ResourceLimitExceeded => CloseCause.Shortage,
        _ => CloseCause.Error,
    });

    /// <summary>The text begins with RabbitMQ's words, which programs match.</summary>
    public override void Dismiss(Dismissal reason) =>
        Close(Refusals.Forced($"Connection forced: {reason.Text}", isRoutine: true));

    public override void Close(SessionEnd reason) => Close(reason == SessionEnd.LoginEnded
        ? Refusals.OfConnection(Conditions.UnauthorizedAccess, $"credential expired: {CloseReasons.Of(reason, Session)}")
        : Refusals.Forced(CloseReasons.Of(reason, Session)), CloseCause.Forced);

    public override void CloseAsSilent(string reason) =>
        Close(Refusals.OfConnection(Conditions.ResourceLimitExceeded, reason), CloseCause.Error);

    public override ClientErrorReport DescribeRefusedLogin(in Credentials shown, Problem problem) =>
        Errors.Describe(ClientErrorReport.LoginRefused, problem.What ?? problem.Text, problem);

    public override void OnUnblocked()
    {
        base.OnUnblocked();
        foreach (Amqp10Session session in Channels.Open)
        {
            session.GrantWithheldPrefetch();
        }
    }

    public override Exception LackOfMemory() => Refusals.OfConnection(Conditions.ResourceLimitExceeded, CloseReasons.Of(Memory));

    public bool TryTake(ref ReadOnlySequence<byte> rest, out ChannelFrame frame)
    {
        bool isWhole = Frames.TryRead(ref rest, MaxFrameBytes, out frame, _join);
        Input.OnFrame(isWhole ? frame.Payload.Length : 0);
        return isWhole;
    }

    protected override void CloseAfterInternalError() =>
        Close(Refusals.OfConnection(Conditions.InternalError, CloseReasons.InternalError));

    protected override async Task ServeAsync()
    {
        if (!await _handshake.RunAsync())
        {
            return;
        }

        if (await TryEnterQuotaAsync() is { } refusal)
        {
            throw Refusals.OfConnection(Conditions.ResourceLimitExceeded, refusal);
        }

        if (!HasEnded)
        {
            Outbox.Send(_handshake.TakeOpenFrame());
        }

        await using var timers = new ConnectionTimers(this);
        _handshake.KeepAlive(timers);
        var listed = new ListedChannels<Amqp10Session>(
            this, _handshake.Mechanism, _handshake.ClientProperties, Options.HeartbeatSeconds / 2)
        {
            ProtocolName = "AMQP 1.0",
            ContainerId = _handshake.ContainerId,
        };
        await ServeChannelsAsync<ChannelFrame>(listed, TryTake, HandleAsync, timers);
    }

    protected override bool TryCloseWithRefusal(Exception error)
    {
        if (Refusals.IsRefusal(error))
        {
            Close(Refusals.Of(error));
        }

        return Refusals.IsRefusal(error);
    }

    private void Close(Amqp10Exception reason, CloseCause cause) => Close(cause, () =>
    {
        RecordError(ClientErrorReport.ConnectionClosed, reason);
        return _handshake.ToLastFrames(reason);
    });

    private ValueTask<bool> HandleAsync(ChannelFrame frame)
    {
        if (frame.Type != Frames.Amqp)
        {
            throw Frames.Invalid($"a frame has the type {frame.Type}; after the login only the type 0 is allowed");
        }

        if (frame.Payload.IsEmpty)
        {
            return ValueTask.FromResult(true);
        }

        if (SessionDispatcher.DescriptorOf(frame) is not (Descriptor.Flow or Descriptor.Transfer or Descriptor.Disposition)
            && Value.Read(frame.Payload).Descriptor == Descriptor.Close)
        {
            LastFrame = HasEnded ? LastFrame.CloseReply : LastFrame.Close;
            return ValueTask.FromResult(false);
        }

        Transactions.OnReceived(frame);
        Channels.Dispatch(frame);
        return ValueTask.FromResult(true);
    }
}
