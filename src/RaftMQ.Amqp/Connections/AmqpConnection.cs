namespace RaftMQ.Amqp.Connections;

/// <summary>The connection of one client. Opens and closes the connection, and holds the state that its channels share.</summary>
internal sealed class AmqpConnection : IConnectedClient, IDisposable
{
    private const int ConfirmsPollMs = 5;

    /// <summary>
    /// How long the socket stays open after the client's <c>connection.close-ok</c> if the cluster is slow to end the session.
    /// Usually the session ends first, so that a client that connects again can declare its exclusive queues again.
    /// </summary>
    private const int EndSessionMs = 500;

    private static readonly byte[] ProtocolHeader = [(byte)'A', (byte)'M', (byte)'Q', (byte)'P', 0, 0, 9, 1];
    private static readonly ReadOnlyMemory<byte> CloseOkFrame = FrameWriter.Method(0, AmqpMethod.ConnectionCloseOk);

    private readonly ConnectionContext _socket;
    private readonly CancellationToken _socketClosed;
    private volatile bool _hasCloseOk;
    private readonly ILogger _logger;
    private readonly FrameReader _frames;
    private readonly Lock _gate = new();

    /// <summary>Aborts a client that takes too long to log in or to disconnect.</summary>
    private readonly ITimer _deadline;

    /// <summary>The loop of the outbox.</summary>
    private Task _sending = Task.CompletedTask;

    /// <summary>Completes when the node's <c>connection.close</c> is in the outbox.</summary>
    private Task _closing = Task.CompletedTask;

    /// <summary>The code with which the node has closed the connection, if any.</summary>
    private ReplyCode? _closedWith;

    /// <summary>The entry in the broker's list of clients. Null until the connection is open and counts for the limits.</summary>
    private ListedClient? _listed;

    /// <summary>
    /// When the handshake began, plus the time in which the client has waited for this node. See <see cref="Clocks.NowMs"/>.
    /// </summary>
    private long _handshakeBeganMs;

    public AmqpConnection(ConnectionContext socket, AmqpHandler handler, ILogger logger)
    {
        (_socket, _socketClosed, Handler, _logger) = (socket, socket.ConnectionClosed, handler, logger);
        Errors = new ConnectionErrors(handler.Broker.ClientErrors, socket.RemoteEndPoint);
        Traffic = new Traffic(Clock);
        Memory = handler.Broker.Memory.Open(Options.ConnectionBytes, OnEvicted);
        Outbox = new Outbox(Memory);
        _frames = new FrameReader(socket.Transport.Input, this);
        _handshakeBeganMs = Clock.NowMs();
        _deadline = Clock.CreateTimer(
            _ => Abort("the client took too long to open the connection", isRoutine: Errors.User is null), null,
            TimeSpan.FromMilliseconds(Options.HandshakeMs), Timeout.InfiniteTimeSpan);
    }

    public AmqpHandler Handler { get; }

    public AmqpOptions Options => Handler.Options;

    public TimeProvider Clock => Handler.Broker.Clock;

    public Outbox Outbox { get; }

    public ByteBudget.Holder Memory { get; }

    public ConnectionErrors Errors { get; }

    public Traffic Traffic { get; }

    /// <summary>The counters of all clients of this node.</summary>
    public ClientCounters Counters => Handler.Broker.Clients.Counters;

    /// <summary>The session with the broker. Null until the handshake has opened the virtual host.</summary>
    public ConnectedSession Session { get; set; } = null!;

    public int MaxFrameBytes { get; set; }

    /// <summary>Whether the client has the capability <c>consumer_cancel_notify</c>.</summary>
    public bool WantsCancels { get; set; }

    /// <summary>Whether the client has the capability <c>connection.blocked</c>.</summary>
    public bool WantsBlocked { get; set; }

    /// <summary>Whether the client has the property <see cref="Contracts.HeaderNames.Impersonate"/>.</summary>
    public bool WantsToImpersonate { get; set; }

    /// <summary>
    /// Whether <c>basic.qos</c> without <c>global</c> also sets a prefetch for the whole channel. Celery's library py-amqp
    /// expects that of every server whose product is not RabbitMQ (<c>qos_semantics_matches_spec</c> in kombu).
    /// </summary>
    public bool AlwaysSharesPrefetch { get; set; }

    /// <inheritdoc cref="IListedClient.PublishesWithoutConfirms"/>
    public bool PublishesWithoutConfirms { get; private set; }

    public bool HasEnded { get; private set; }

    bool IConnectedClient.IsDisconnected => HasEnded || Outbox.IsBroken || _socketClosed.IsCancellationRequested;

    string IClientConnection.Protocol => "amqp";

    object IClientConnection.Id => Memory;

    /// <summary>Never cancelled: a method that the client has sent is executed even if the client disconnects.</summary>
    CancellationToken IClientConnection.Aborted => CancellationToken.None;

    public void Dispose()
    {
        _deadline.Dispose();
        _frames.RemoveChannels();
        Memory.Dispose();
        Session?.Close();
    }

    /// <param name="stopping">Cancelled when the node accepts no more clients.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        _sending = SendAsync();
        using CancellationTokenRegistration stop = stopping.Register(
            () => Close(new AmqpException(ReplyCode.ConnectionForced, Refusals.Stopping) { IsRoutine = true }));
        try
        {
            // Without a leader, close the socket before connection.start. If the socket closes later in the handshake, clients
            // report a wrong password.
            if (await IsAmqpAsync() && await StopHandshakeClockAsync(Handler.Broker.ReachesLeaderAsync))
            {
                await ServeAsync();
            }
        }
        catch (AmqpException wrong)
        {
            Close(wrong);
        }
        catch (Exception gone) when (IsDisconnect(gone))
        {
            // The client has disconnected, or the node closes the socket without sending a reason.
        }
        catch (Exception error)
        {
            Fail(error);
        }
        finally
        {
            await EndAsync();
        }
    }

    /// <summary>Awaits work of this node during the handshake. That time does not count against the client.</summary>
    public async Task<T> StopHandshakeClockAsync<T>(Func<Task<T>> work)
    {
        long usedMs = Clock.NowMs() - _handshakeBeganMs;
        AbortAfterIfOpen(Timeout.Infinite);
        T result = await work();
        _handshakeBeganMs = Clock.NowMs() - usedMs;
        AbortAfterIfOpen((int)Math.Max(0, Options.HandshakeMs - usedMs));
        return result;
    }

    /// <summary>Awaits a request of the session. If the request is refused, translates the refusal into an AMQP error.</summary>
    /// <param name="what">The subject of the request, for example "queue 'a'".</param>
    /// <exception cref="AmqpException">The request was refused.</exception>
    public async Task ExecuteAsync(Task request, string what)
    {
        try
        {
            await request;
        }
        catch (ProblemException refused)
        {
            throw RefusalOf(refused.Problem, what);
        }
    }

    /// <inheritdoc cref="ExecuteAsync(Task, string)"/>
    public async Task<T> ExecuteAsync<T>(Task<T> request, string what)
    {
        await ExecuteAsync((Task)request, what);
        return await request;
    }

    /// <summary>Like <see cref="ExecuteAsync(Task, string)"/>, but a missing queue or exchange is not an error.</summary>
    /// <returns>False if the queue or exchange does not exist.</returns>
    public async Task<bool> ExecuteIfFoundAsync(Task request, string what)
    {
        try
        {
            await ExecuteAsync(request, what);
            return true;
        }
        catch (AmqpException missing) when (missing.Code == ReplyCode.NotFound)
        {
            return false;
        }
    }

    /// <summary>Lets the reader wait until a reply is written, or nothing more can be.</summary>
    public Task WhenWrittenAsync(GetReply? reply) => reply is { Written.IsCompleted: false }
        ? _frames.WaitForClientAsync(Task.WhenAny(reply.Written, _sending)) : Task.CompletedTask;

    /// <summary>Waits for the replies to the gets of a client that has closed the connection, for a limited time.</summary>
    public async Task WhenLastGetsWrittenAsync()
    {
        IEnumerable<Task> replies = _frames.Channels.Select(channel => channel.LastGet?.Written).OfType<Task>();
        Task written = Task.WhenAny(Task.WhenAll(replies), _sending);
        await written.WaitAsync(TimeSpan.FromMilliseconds(Options.LeaveMs), Clock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!written.IsCompleted)
        {
            Abort("the client has closed the connection, and did not read the reply to its basic.get");
        }
    }

    /// <inheritdoc cref="FrameReader.BeginUploadAsync"/>
    public ValueTask<Upload> BeginUploadAsync(long bytes) => _frames.BeginUploadAsync(bytes);

    /// <param name="what">The subject of the request, for example "queue 'a'".</param>
    public AmqpException RefusalOf(Problem problem, string what) =>
        Refusals.Of(problem, $"{what} in vhost '{Session.VirtualHost.Name}'");

    /// <summary>Warns that the client publishes without confirms, and so would not notice a lost message.</summary>
    public void RecordUnconfirmedPublish()
    {
        PublishesWithoutConfirms = true;
        if (Handler.UnconfirmedWarnings.TryTake(out int suppressed))
        {
            Log.WithoutConfirms(_logger, _listed!.Remote, Session.Caller.Login.User, suppressed);
        }
    }

    /// <summary>Sends <c>connection.close</c>, at most once. Thread-safe.</summary>
    public void Close(AmqpException reason)
    {
        lock (_gate)
        {
            if (!HasEnded)
            {
                Errors.Record(ClientErrorReport.ConnectionClosed, reason);
                (HasEnded, _closedWith) = (true, reason.Code);
                _closing = SendCloseAsync(reason);
            }
        }
    }

    public void Close(SessionEnd reason) => Close(Refusals.Of(reason, Session));

    /// <summary>Closes the socket. The client does not learn the reason.</summary>
    public void Abort(string reason, bool isRoutine = false)
    {
        if (!HasEnded)
        {
            Errors.RecordAbort(reason, isRoutine);
        }

        _socket.Abort(new ConnectionAbortedException(reason));
    }

    public void Fail(Exception error)
    {
        Log.InternalError(_logger, error);
        Close(new AmqpException(ReplyCode.InternalError, Refusals.InternalError));
    }

    ClientErrorReport IClientConnection.DescribeRefusedLogin(in Credentials shown, Problem problem) =>
        Errors.Describe(ClientErrorReport.LoginRefused, new AmqpException(ReplyCode.AccessRefused, problem.What ?? problem.Text));

    void IConnectedClient.OnBlocked(string shortage)
    {
        if (WantsBlocked)
        {
            string reason = $"low on {shortage}; empty some queues, or lower the retention of streams";
            Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionBlocked, writer => writer.ShortText(reason)));
        }
    }

    void IConnectedClient.OnUnblocked()
    {
        if (WantsBlocked && !HasEnded)
        {
            Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionUnblocked));
        }
    }

    void IConnectedClient.OnUnread()
    {
        _frames.GiveUpGrant();
        foreach (AmqpChannel channel in _frames.Channels)
        {
            channel.SendSettlements();
        }
    }

    private static bool IsDisconnect(Exception error) =>
        error is IOException or ConnectionAbortedException or OperationCanceledException;

    private async Task SendAsync()
    {
        try
        {
            await Outbox.RunAsync(_socket.Transport.Output, LoadPayloadsAsync, reason => Abort(reason));
        }
        catch (Exception error) when (error is not (IOException or OperationCanceledException))
        {
            Log.InternalError(_logger, error);
            Abort("an internal error");
        }
    }

    private async Task LoadPayloadsAsync(List<ConsumerMessage> messages)
    {
        MessageContent?[] payloads = await Session.Consumers.LoadPayloadsAsync([.. messages.Select(message => message.Delivery)]);
        for (int i = 0; i < payloads.Length; i++)
        {
            messages[i].SetPayload(payloads[i]);
        }
    }

    /// <summary>
    /// Reads the protocol header, and returns whether it is that of AMQP 0-9-1. If not, sends the correct header to the client,
    /// as the specification requires.
    /// </summary>
    private async Task<bool> IsAmqpAsync()
    {
        PipeReader input = _socket.Transport.Input;
        ReadResult read = await input.ReadAtLeastAsync(ProtocolHeader.Length);
        byte[] first = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, ProtocolHeader.Length)).ToArray();
        bool isAmqp = first.SequenceEqual(ProtocolHeader);
        input.AdvanceTo(isAmqp ? read.Buffer.GetPosition(ProtocolHeader.Length) : read.Buffer.End);
        if (!isAmqp)
        {
            Outbox.Send(ProtocolHeader);
            Errors.RecordWrongHeader(first);
        }

        return isAmqp;
    }

    private async Task ServeAsync()
    {
        var handshake = new Handshake(this, _frames, _socket);
        await handshake.RunAsync();
        Outbox.Time = Memory.Time;
        using CancellationTokenRegistration cutOff = Session.CloseWhenCutOff();
        AbortAfterIfOpen(Timeout.Infinite);
        await Handler.Quotas.AddAsync(Session, Resource.Connections);
        _listed = new ListedClient(this, handshake, _socket, _frames);
        _socket.Features.Get<ConnectionGate.Handshake>()?.Dispose();
        Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionOpenOk, writer => writer.Octet(0)));
        Handler.Broker.Clients.Add(_listed);
        await using var timers = new ConnectionTimers(this, _frames, handshake.HeartbeatSeconds);
        try
        {
            await _frames.RunAsync();
        }
        finally
        {
            Handler.Broker.Clients.Remove(_listed);
        }
    }

    /// <summary>
    /// Closes the connection to free its memory. A client that does not read is aborted at once: it cannot receive the reason,
    /// and would keep its memory until the deadline.
    /// </summary>
    private void OnEvicted()
    {
        Close(Refusals.Of(Memory));
        _socket.Transport.Input.CancelPendingRead();
        if (Memory.BlockedSince != 0)
        {
            Abort(Outbox.NotRead);
        }
    }

    /// <summary>
    /// Sends <c>connection.close</c>. With the code 320 (connection-forced), waits briefly for the pending confirms first.
    /// Otherwise the client would publish those messages again.
    /// </summary>
    private async Task SendCloseAsync(AmqpException reason)
    {
        long began = Clock.GetTimestamp();
        while (reason.Code == ReplyCode.ConnectionForced && _frames.Channels.Any(channel => channel.HasPendingConfirms)
            && !Session.IsCutOff && Clock.GetElapsedTime(began).TotalMilliseconds < Options.LastConfirmsMs)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(ConfirmsPollMs), Clock);
        }

        // While a method waits for the cluster, nobody reads the client's connection.close-ok.
        bool isStuck = _listed is not null && Session.IsCutOff && !_frames.WaitsForClient;
        AbortAfter(isStuck ? EndSessionMs : Options.LeaveMs);
        Outbox.Send(reason.ToCloseFrame(0, reason.Method));
    }

    private async Task EndAsync()
    {
        Task lingering = LingerAsync();
        if (_listed is not null)
        {
            // Update the counts before connection.close-ok, so that a client at its limit can connect again at once.
            Handler.Quotas.Remove(Session, Resource.Connections);
        }

        await Task.WhenAll(_frames.Channels.Select(channel => channel.EndWithConnectionAsync()));
        lock (_gate)
        {
            HasEnded = true;
        }

        await _closing;

        // The connection is lost if the client did not close it. A close with one of the two reply codes below does not count as
        // a loss, because it is not the client's fault.
        bool isLost = _frames.LastMethod == AmqpMethod.None
            && _closedWith is not (ReplyCode.ConnectionForced or ReplyCode.ResourceError);
        if (isLost)
        {
            // The outbox first returns the unsent messages, so that they do not count as failed deliveries.
            await Task.WhenAll(_frames.Channels.Select(channel => channel.StopDeliveriesAsync()));
            CompleteOutbox();
            await _sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_listed is not null)
        {
            await Session.EndAsync();
            _frames.RemoveChannels();
        }

        if (_frames.LastMethod == AmqpMethod.ConnectionClose)
        {
            Outbox.Send(CloseOkFrame);
        }

        CompleteOutbox();
        await Task.WhenAll(_sending, lingering).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void CompleteOutbox()
    {
        AbortAfter(_hasCloseOk ? EndSessionMs : Options.LeaveMs);
        Outbox.Complete();
    }

    /// <summary>
    /// If the client knows that the connection is closing, discards its input until it sends <c>connection.close-ok</c> or
    /// disconnects. If the node closed the socket while the client still sends, the client would get a TCP reset instead of the
    /// node's last method. The input is searched and not parsed, because it may begin with an invalid frame.
    /// </summary>
    private async Task LingerAsync()
    {
        PipeReader input = _socket.Transport.Input;
        _hasCloseOk = _frames.LastMethod == AmqpMethod.ConnectionCloseOk;
        bool maySend = _closedWith is not null || _frames.LastMethod == AmqpMethod.ConnectionClose;
        try
        {
            (Outbox.Time ?? Memory.Time)?.Enter();
            while (maySend && !_hasCloseOk)
            {
                await TimeSlices.YieldAsync();
                ReadResult read = await input.ReadAsync();
                _hasCloseOk = new SequenceReader<byte>(read.Buffer).TryReadTo(out ReadOnlySequence<byte> _, CloseOkFrame.Span);
                maySend = !read.IsCompleted;

                // Keep the last bytes, because they may be the first part of the frame.
                input.AdvanceTo(read.Buffer.GetPosition(Math.Max(0, read.Buffer.Length - CloseOkFrame.Length)), read.Buffer.End);
            }

            if (_hasCloseOk)
            {
                AbortAfter(EndSessionMs);
            }
        }
        catch (Exception gone) when (IsDisconnect(gone))
        {
            // The client has disconnected.
        }

        // Free an incomplete frame now. Its grant has ended, and the end of the session takes a commit.
        await input.CompleteAsync();
    }

    /// <summary>A connection that is closing keeps its deadline.</summary>
    private void AbortAfterIfOpen(int milliseconds)
    {
        lock (_gate)
        {
            if (!HasEnded)
            {
                AbortAfter(milliseconds);
            }
        }
    }

    private void AbortAfter(int milliseconds) =>
        _deadline.Change(TimeSpan.FromMilliseconds(milliseconds), Timeout.InfiniteTimeSpan);
}
