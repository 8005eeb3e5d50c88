using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;

namespace RaftMQ.Connections;

// Who waits for whom, and when a client has been silent for too long. Time that a client waits for the node never counts.
public abstract partial class ClientConnection
{
    /// <summary>The number of ticks into which <see cref="ConnectionOptions.HandshakeMs"/> is divided.</summary>
    private const int HandshakeTicks = 10;

    /// <summary>How many ticks of an open connection pass between two checks of its socket.</summary>
    private const int SocketCheckTicks = 5;

    /// <summary>Pulses when the node has handled input, or has finished work for the client.</summary>
    private readonly AsyncSignal _progress = new();

    /// <summary>Aborts a client that takes too long to disconnect.</summary>
    private readonly Sweep.Check _deadline;

    /// <summary>Calls <see cref="OnHandshakeTick"/> until <see cref="TryOpen"/>, and then <see cref="OnOpenTick"/>.</summary>
    private Sweep.Check _ticks;

    /// <summary>The ticks of the handshake at which this node has waited for the client.</summary>
    private int _ticksOfClient;

    /// <summary>The calls of <see cref="BeginWaitingForNode"/> that have not ended.</summary>
    private int _waitsForNode;

    private int _openTicks;
    private bool _hasHeartbeats;

    /// <summary>True between <see cref="BeginWaitingForNode"/> and <see cref="EndWaitingForNode"/>.</summary>
    public bool WaitsForNode => _waitsForNode > 0;

    /// <summary>
    /// Whether the node waits for the client to act. While the outbox is full, the node reads nothing, so the client must read
    /// first.
    /// </summary>
    public bool IsClientsTurn => Outbox.HasSpace ? !WaitsForNode : Outbox.IsBlocked;

    /// <summary>
    /// The node does not wait for a consumer that works on its messages, or for a publisher that awaits a confirm.
    /// </summary>
    bool IMeteredClient.WaitsForClient => IsClientsTurn && (Outbox.IsBlocked || Memory.BytesOf(MemoryUse.Incoming) > 0);

    /// <inheritdoc/>
    public long TransferredBytes => Input.PayloadBytes + Outbox.SentBytes;

    /// <summary>Whether the client has been silent for more than half of the time that its keep-alive allows.</summary>
    internal bool HasMissedHeartbeat { get; set; }

    internal Sweep Sweep => _handler.Broker.Sweep;

    private Socket? TcpSocket => Socket.Features.Get<IConnectionSocketFeature>()?.Socket;

    /// <summary>
    /// Whether the client has sent bytes that are not handled, or has closed its socket. Asks the operating system, because on a
    /// busy machine the thread that reads this socket may not have run yet. Thread-safe.
    /// </summary>
    public bool HasPendingInput()
    {
        try
        {
            return TcpSocket?.Poll(0, SelectMode.SelectRead) == true
                || Input.HasUnhandledBytes || IsDisconnected;
        }
        catch (Exception closed) when (closed is ObjectDisposedException or SocketException)
        {
            return true;
        }
    }

    /// <summary>
    /// When the last bytes of the client have reached this machine, as a timestamp of the clock. A process that was paused reads
    /// them much later. The present time if the operating system does not tell.
    /// </summary>
    public long TimestampOfInput()
    {
        (TimeSpan age, long now) = Clock.ReadBeside(() => TcpInfo.Of(TcpSocket)?.SinceLastData ?? TimeSpan.Zero);
        return now - (long)(age.TotalSeconds * Clock.TimestampFrequency);
    }

    /// <summary>Until <see cref="EndWaitingForNode"/>, the client does not count as silent or stalled.</summary>
    public void BeginWaitingForNode() => _waitsForNode++;

    public void EndWaitingForNode()
    {
        ConnectionInvariant.Require(_waitsForNode > 0, "each wait for the node has begun");
        _waitsForNode--;
        OnProgress();
    }

    /// <summary>Completes when the node has executed all that the client has sent so far, or the connection has ended.</summary>
    public async Task WhenInputHandledAsync()
    {
        while (!HasEnded && (HasPendingInput() || WaitsForNode))
        {
            await _progress.NextAsync();
        }
    }

    /// <summary>Awaits work of this node. That time counts neither for the handshake nor for the keep-alive.</summary>
    public async ValueTask WaitForNodeAsync(ValueTask work)
    {
        BeginWaitingForNode();
        try
        {
            await work;
        }
        finally
        {
            EndWaitingForNode();
        }
    }

    /// <inheritdoc cref="WaitForNodeAsync(ValueTask)"/>
    public async Task<T> WaitForNodeAsync<T>(Func<Task<T>> work)
    {
        BeginWaitingForNode();
        try
        {
            return await work();
        }
        finally
        {
            EndWaitingForNode();
        }
    }

    /// <summary>Closes the connection of a client that has sent nothing for too long.</summary>
    public virtual void CloseAsSilent(string reason) => Abort(reason);

    internal void OnProgress() => _progress.Pulse();

    /// <summary>Lets the heartbeats of the protocol decide when the client is gone, instead of TCP.</summary>
    internal void UseHeartbeats(TimeSpan allowedSilence)
    {
        _hasHeartbeats = true;
        if (TcpSocket is { } socket)
        {
            TcpKeepAlive.Enable(socket, allowedSilence);
        }
    }

    protected void AbortAfter(int milliseconds) => _deadline.Schedule(TimeSpan.FromMilliseconds(milliseconds));

    /// <summary>
    /// Counts ticks instead of time, because a node that gets no processor misses ticks. A tick does not count either while this
    /// node has not handled the client's last frame, or has not sent its reply.
    /// </summary>
    private void OnHandshakeTick()
    {
        bool waitsForClient = IsClientsTurn && !Input.HasUnhandledBytes && (Outbox.IsBlocked || !Outbox.HasUnsentReplies);
        if (waitsForClient && !HasEnded && ++_ticksOfClient >= HandshakeTicks)
        {
            Abort("the client took too long to open the connection", isRoutine: Errors.User is null);
        }
    }

    private void OnOpenTick()
    {
        Traffic.OnTick();
        Session.CheckLogin();
        OnEachSecond();

        // The node may have stopped reading a blocked client. It then sees neither missing heartbeats nor the end of the input.
        if (IsBlocked && TcpInfo.Of(TcpSocket) is { IsEstablished: false })
        {
            _disconnected.TrySetResult();
        }

        if ((IsBlocked || !_hasHeartbeats) && ++_openTicks % SocketCheckTicks == 0
            && TcpInfo.Of(TcpSocket) is { } info && TcpKeepAlive.HasVanished(info))
        {
            Abort("the machine of the client no longer responds");
        }
    }
}
