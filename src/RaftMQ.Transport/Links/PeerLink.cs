namespace RaftMQ.Transport.Links;

/// <summary>
/// The two connections between this node and one other member. This node sends on the outgoing connection and receives on the
/// incoming connection. The link is up while both are open and lead to the same server. Events are raised under the lock, to keep
/// them in order.
/// </summary>
internal sealed class PeerLink(LinkContext context, NodeId node, EndPoint address)
{
    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _redialNow = new(0, 1);

    // Never disposed: the source owns no timer, and the dialler may still use its token.
    private readonly CancellationTokenSource _stopping = CancellationTokenSource.CreateLinkedTokenSource(context.Stopping);
    private volatile EndPoint _address = address;
    private OutboundConnection? _outbound;
    private InboundConnection? _inbound;
    private ServerId? _reportedUp;

    /// <summary>The process with which the link was last reported as up.</summary>
    private ulong _reportedProcess;

    /// <summary>The server that was reported as down but whose process may still be running.</summary>
    private ServerId? _mayStillRun;

    /// <summary>
    /// Whether the peer closed the last incoming connection itself (<see cref="PeerConnection.WasClosedByPeer"/>).
    /// </summary>
    private bool _hasPeerClosed;
    private bool _isRetired;
    private readonly HashSet<(RefusalReason Reason, bool Dialled)> _refusalsLogged = [];

    public NodeId Node { get; } = node;

    public LinkHistory History { get; } = new(node, context.Timeouts);

    /// <summary>The address for future connection attempts. Changing the address does not close open connections.</summary>
    public EndPoint Address
    {
        get => _address;
        set
        {
            ProbedAddress = value.Equals(_address) ? ProbedAddress : value;
            _address = value;
        }
    }

    /// <summary>The address that has worked last, or a newer <see cref="Address"/>. An open link says nothing about it.</summary>
    public EndPoint ProbedAddress { get; set; } = address;

    /// <summary>The member's address in the configuration file of this node, or null.</summary>
    public EndPoint? ConfiguredAddress { get; } =
        context.Options.Peers.TryGetValue(node, out string? configured) ? PeerAddress.Parse(configured) : null;

    /// <summary>The address that the member itself sent when it last connected, or null.</summary>
    public EndPoint? AddressFromPeer { get; private set; }

    /// <summary>
    /// The member's address according to another member's configuration file. Null if there is none, or if this node already
    /// knows that address.
    /// </summary>
    public EndPoint? AddressFromOthers { get; private set; }

    /// <summary>Cancelled when the node is no longer a member, or the network stops.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>
    /// Sends a message, but only if the outgoing connection leads to the node and incarnation that the message is addressed to.
    /// </summary>
    public bool TrySend(PeerMessage message)
    {
        OutboundConnection? outbound = Volatile.Read(ref _outbound);
        return outbound is not null && outbound.Peer.Server == message.To && outbound.TrySend(message);
    }

    /// <summary>
    /// Registers an outgoing connection after its handshake. An incoming connection from another process is closed, because the
    /// link belongs to the process that responds at the member's address.
    /// </summary>
    public RefusalReason Open(OutboundConnection connection)
    {
        InboundConnection? displaced = null;
        lock (_gate)
        {
            RefusalReason refusal = Validate(connection.Self.Server, connection.Peer.Server, _inbound?.Peer.Server);
            if (refusal != RefusalReason.None)
            {
                return refusal;
            }

            if (LeadToTwoProcesses(connection, _inbound))
            {
                (displaced, _inbound, _hasPeerClosed) = (_inbound, null, false);
            }

            _outbound = connection;
            ReportIfUp();
        }

        displaced?.Connection.Close("another process responds at the peer's address");
        return RefusalReason.None;
    }

    /// <summary>
    /// Registers an incoming connection after its handshake. A second connection from the same incarnation replaces the first
    /// connection, which is assumed to be dead. But no process gets in while the outgoing connection leads to another process.
    /// </summary>
    public RefusalReason Open(InboundConnection connection)
    {
        InboundConnection? replaced;
        lock (_gate)
        {
            ServerId? connected = _outbound?.Peer.Server ?? _inbound?.Peer.Server;
            RefusalReason refusal = Validate(connection.Self.Server, connection.Peer.Server, connected);
            if (refusal != RefusalReason.None)
            {
                return refusal;
            }

            if (LeadToTwoProcesses(_outbound, connection))
            {
                string from = connection.Connection.Remote;
                History.OnOtherProcess(new(_outbound!.Connection.Remote, from[..Math.Max(0, from.LastIndexOf(':'))]));
                return RefusalReason.OtherProcess;
            }

            replaced = _inbound;
            _inbound = connection;
            ReportIfUp();
        }

        replaced?.Connection.Close("the peer opened a new connection");
        return RefusalReason.None;
    }

    public void Closed(OutboundConnection connection)
    {
        lock (_gate)
        {
            _outbound = _outbound == connection ? null : _outbound;
        }
    }

    /// <inheritdoc cref="Closed(OutboundConnection)"/>
    public void Closed(InboundConnection connection)
    {
        lock (_gate)
        {
            if (_inbound == connection)
            {
                (_inbound, _hasPeerClosed) = (null, connection.Connection.WasClosedByPeer);
            }
        }
    }

    /// <summary>
    /// Reports the peer as down after a failed or refused connection attempt. Messages that the peer has already sent are
    /// delivered first. Otherwise a late AppendEntries would make the peer look alive.
    /// </summary>
    /// <param name="hasEnded">
    /// Whether the attempt was refused because no process listens at the peer's address. This may be false for the first attempt
    /// after the peer exits, because the peer's sockets are still closing. A firewall may refuse connections too, so the peer's
    /// process counts as ended only if the peer has also closed its connection to this node.
    /// </param>
    public async ValueTask DialFailedAsync(bool hasEnded)
    {
        InboundConnection? inbound = _inbound;
        if (_reportedUp is not null && inbound is not null)
        {
            // Drain the incoming connection. If the peer's process has exited, the connection ends after the last message. If the
            // peer's machine is unreachable, the connection stays open, so the wait has a timeout.
            await inbound.Ended.Task.WaitAsync(context.Options.Timeouts.Drain, context.Timeouts.Clock)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            inbound.Connection.Close("the peer cannot be reached");
            await inbound.Ended.Task.ConfigureAwait(false);
        }

        lock (_gate)
        {
            if (_inbound is not null)
            {
                // The peer has connected in the meantime, so it is alive. The next attempt will confirm that.
                return;
            }

            if (_reportedUp is { } server)
            {
                History.OnLoss();
                ReportDown(server, context.Logger.LinkDown);
            }

            if (hasEnded && _hasPeerClosed && _mayStillRun is { } ended && !context.Stopping.IsCancellationRequested)
            {
                _mayStillRun = null;
                context.Events.OnProcessEnded(ended, _reportedProcess);
            }
        }
    }

    /// <summary>Closes connections that the previous incarnation of this node opened, or that lead to another cluster.</summary>
    public void OnSelfChanged()
    {
        OutboundConnection? outbound;
        InboundConnection? inbound;
        lock (_gate)
        {
            outbound = _outbound;
            inbound = _inbound;
        }

        if (outbound is not null && IsOutdated(outbound.Self.Server, inbound?.PeerCluster ?? outbound.Peer.Cluster))
        {
            outbound.Connection.Close("this node's identity has changed");
        }

        if (inbound is not null && IsOutdated(inbound.Self.Server, inbound.PeerCluster))
        {
            inbound.Connection.Close("this node's identity has changed");
        }

        RedialNow();
    }

    /// <summary>Closes all connections to a node that is no longer a member, and refuses new connections. Never blocks.</summary>
    public void Retire()
    {
        OutboundConnection? outbound;
        InboundConnection? inbound;
        lock (_gate)
        {
            _isRetired = true;
            (outbound, inbound) = (_outbound, _inbound);
            if (_reportedUp is { } server)
            {
                ReportDown(server, context.Logger.LinkRetired);
            }
        }

        outbound?.Connection.Close("the peer is no longer a member");
        inbound?.Connection.Close("the peer is no longer a member");
        _ = _stopping.CancelAsync();
    }

    /// <summary>
    /// Records a fallback address of this member, sent by a node of the same cluster. The address is tried if the other addresses
    /// fail.
    /// </summary>
    /// <param name="isFromPeer">Whether the member itself sent the address.</param>
    public void RecordAddress(EndPoint address, bool isFromPeer)
    {
        if (!isFromPeer && (address.Equals(Address) || address.Equals(ConfiguredAddress)))
        {
            // Ignore an address that this node knows already. It may come from an old configuration file, and must not replace an
            // address from a newer file.
            return;
        }

        bool isNew = !address.Equals(isFromPeer ? AddressFromPeer : AddressFromOthers);
        (AddressFromPeer, AddressFromOthers) = isFromPeer ? (address, AddressFromOthers) : (AddressFromPeer, address);
        if (isNew)
        {
            RedialNow();
        }
    }

    /// <summary>Ends the backoff wait, so that the next connection attempt starts at once.</summary>
    public void RedialNow()
    {
        lock (_gate)
        {
            if (_outbound is null && _redialNow.CurrentCount == 0)
            {
                _redialNow.Release();
            }
        }
    }

    /// <summary>
    /// Waits for the given time before the next connection attempt. <see cref="RedialNow"/> and a stop end the wait early.
    /// </summary>
    public async Task WaitAsync(TimeSpan wait)
    {
        using var timer = new CancellationTokenSource(wait, context.Timeouts.Clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Stopping, timer.Token);
        await _redialNow.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Whether to log a refusal. The same refusal may repeat every second, so a refusal is logged only once. After the link has
    /// been up, the refusal is logged again.
    /// </summary>
    /// <param name="dialled">True if this node opened the connection, false if the peer did.</param>
    public bool ShouldLogRefusal(RefusalReason reason, bool dialled)
    {
        lock (_gate)
        {
            return _refusalsLogged.Add((reason, dialled));
        }
    }

    private static bool LeadToTwoProcesses(OutboundConnection? outbound, InboundConnection? inbound) =>
        outbound is { PeerProcess: not 0 } && inbound is { PeerProcess: not 0 } && outbound.PeerProcess != inbound.PeerProcess;

    private RefusalReason Validate(ServerId self, ServerId peer, ServerId? connected)
    {
        if (_isRetired)
        {
            return RefusalReason.NotAMember;
        }

        if (self != context.Self.Server)
        {
            return RefusalReason.IdentityChanged;
        }

        return connected is not null && connected != peer ? RefusalReason.OtherIncarnation : RefusalReason.None;
    }

    private bool IsOutdated(ServerId self, ClusterId peerCluster) =>
        self != context.Self.Server || !HandshakeRules.MayCommunicate(context.Self.Cluster, peerCluster);

    private void ReportIfUp()
    {
        if (_outbound is null || _inbound is null)
        {
            return;
        }

        ServerId server = _outbound.Peer.Server;
        Invariant.Require(_inbound.Peer.Server == server, "both connections of a link lead to the same server");
        if (_reportedUp is { } before && before != server)
        {
            ReportDown(before, context.Logger.LinkDown);
        }

        (_reportedUp, _reportedProcess, _mayStillRun) = (server, _outbound.PeerProcess, null);
        _refusalsLogged.Clear();
        History.Connected.Pulse();
        if (!context.Stopping.IsCancellationRequested)
        {
            context.Logger.LinkUp(server);

            // During a restart, one connection may lead to the old process and the other to the new process. Report only the
            // versions that both processes support.
            context.Events.OnLinkUp(server, _outbound.PeerVersions.Understands.And(_inbound.PeerVersions.Understands));
        }
    }

    private void ReportDown(ServerId server, Action<ServerId> log)
    {
        (_reportedUp, _mayStillRun) = (null, server);
        if (!context.Stopping.IsCancellationRequested)
        {
            log(server);
            context.Events.OnLinkDown(server);
        }
    }
}
