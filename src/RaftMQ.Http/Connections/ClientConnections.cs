namespace RaftMQ.Http.Connections;

/// <summary>
/// Passes the connections of clients through a <see cref="ConnectionGate"/>. A connection over the limit gets an error response
/// to its first request, and is closed. Only a few such connections may wait for their first request at the same time.
/// </summary>
/// <param name="room">Returns the limit of connections, where other protocols can lower it; null for that of the options.</param>
/// <param name="maxWithoutLogin">Keeps clients without a login from taking the sockets of other protocols.</param>
public sealed class ClientConnections(
    HttpOptions options, ByteBudget memory, Func<int>? room = null, int maxWithoutLogin = int.MaxValue)
{
    private readonly CancellationTokenSource _draining = new();
    private readonly ConnectionGate _refused = new() { MaxHandshakes = () => HttpLimits.MaxRefusedConnections };
    private readonly ConnectionGate _gate = GateFor(
        room ?? (() => options.MaxConnections), maxWithoutLogin, memory.GuaranteedBytes / ConnectionGate.HandshakeDivisor);

    public ClientErrors? Errors { get; init; }

    public Backpressure? Backpressure { get; init; }

    public HttpOptions Options => options;

    /// <summary>
    /// Whether the node is about to stop. Each response then closes its connection, so that the client moves to another node and
    /// loses no request.
    /// </summary>
    public bool IsDraining => _draining.IsCancellationRequested;

    /// <summary>Cancelled when the node is about to stop. Long polls end then.</summary>
    public CancellationToken Draining => _draining.Token;

    public int Count => _gate.Count;

    /// <summary>How many more connections are admitted.</summary>
    public int Free => _gate.MaxConnections() - Count;

    /// <summary>The whole response to a liveness probe on a connection over the limit.</summary>
    private static ReadOnlySpan<byte> Alive =>
        "HTTP/1.1 200 OK\r\nCache-Control: no-store\r\nConnection: close\r\n"u8
        + "Content-Type: application/json\r\nContent-Length: 16\r\n\r\n{\"success\":true}"u8;

    /// <summary>Waits for the next bytes of a connection. Meanwhile the connection counts as a handshake of the gate.</summary>
    /// <exception cref="OperationCanceledException">No bytes arrived in time.</exception>
    /// <exception cref="IOException">The connection has ended, or was evicted.</exception>
    public static async ValueTask<ReadResult> ReadFirstBytesAsync(
        ConnectionGate gate, ConnectionContext connection, CancellationToken timeout)
    {
        PipeReader input = connection.Transport.Input;
        if (input.TryRead(out ReadResult read))
        {
            return read;
        }

        using ConnectionGate.Handshake silent = gate.BeginHandshake(
            connection.RemoteEndPoint,
            () => connection.Abort(new ConnectionAbortedException("the client has sent nothing, and other clients are waiting")));
        return await input.ReadAsync(timeout);
    }

    /// <summary>The limits of the port, with their use.</summary>
    public IEnumerable<LimitReport> ReportLimits() =>
    [
        new(LimitReport.MaxConnections, Count, _gate.MaxConnections(), "http"),
        new(LimitReport.MaxConnections, _gate.OfLargestUser.Count, _gate.OfLargestUser.Share, "http-user"),
        new("fixed.maxHandshakes", _gate.Handshakes.Count, Math.Min(_gate.MaxHandshakes(), _gate.MaxConnections()), "http"),
        new("fixed.handshakeBytes", _gate.Handshakes.Bytes, _gate.MaxHandshakeBytes, "http"),
    ];

    /// <summary>Called when the node is about to stop. Ends long polls, and makes each response close its connection.</summary>
    public void BeginDraining() => _draining.Cancel();

    /// <summary>Connection middleware that enforces the limit. It must run before HTTP.</summary>
    public ConnectionDelegate Bound(ConnectionDelegate next) => Bound(next, RefuseAsync);

    /// <summary>
    /// Connection middleware that enforces the limit, and passes each connection over the limit to <paramref name="refuse"/>.
    /// </summary>
    public ConnectionDelegate Bound(ConnectionDelegate next, ConnectionDelegate refuse) => async connection =>
    {
        if (_gate.TryEnter(remote: null) is not { } ticket)
        {
            await refuse(connection);
            return;
        }

        using ConnectionGate.Handshake anonymous = _gate.BeginHandshake(
            connection.RemoteEndPoint,
            () => Evict(connection, ConnectionGate.WhyEvicted));
        using var metered = new MeteredConnection(ticket, anonymous, memory, shortage => Evict(
            connection, $"{shortage}; let the client read its responses and finish its uploads, or give the node more memory"));
        connection.Features.Set(metered);
        connection.Transport = anonymous.Meter(connection.Transport);
        await next(connection);
    };

    /// <summary>Responds to the first request of a connection over the limit.</summary>
    public async Task RefuseAsync(ConnectionContext connection)
    {
        using var timeout = new CancellationTokenSource(HttpLimits.RefusalTimeout, TimeProvider.System);
        using CancellationTokenRegistration end = timeout.Token.Register(() => connection.Abort());
        try
        {
            // Read the request first. Closing a socket with unread bytes resets the connection, and the response may be lost.
            ReadResult read = await ReadFirstBytesAsync(_refused, connection, timeout.Token);
            byte[] response = IsLivenessProbe(read.Buffer) ? Alive.ToArray() : Refusal(DialectOf(read.Buffer));
            connection.Transport.Input.AdvanceTo(read.Buffer.End);
            connection.Transport.Output.Write(response);
            await connection.Transport.Output.FlushAsync(timeout.Token);
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException or ConnectionAbortedException)
        {
            // The connection is closed anyway.
        }
    }

    /// <summary>
    /// A connection is in its handshake until its first login. If such connections hold a twentieth of a full port, a new one
    /// replaces the oldest. Otherwise a user could take the tenth that is kept for others, by not logging in.
    /// </summary>
    private static ConnectionGate GateFor(Func<int> maxConnections, int maxWithoutLogin, long maxHandshakeBytes)
    {
        ConnectionGate gate = null!;
        return gate = new ConnectionGate
        {
            MaxConnections = maxConnections,
            MaxHandshakes = () => gate.Count < maxConnections() ? maxWithoutLogin : Math.Max(8, maxConnections() / 20),
            MaxHandshakeBytes = maxHandshakeBytes,
        };
    }

    /// <summary>Whether a request is the liveness probe. This probe succeeds even if all connections are in use.</summary>
    private static bool IsLivenessProbe(ReadOnlySequence<byte> request) =>
        new SequenceReader<byte>(request).IsNext("GET /healthz/live "u8);

    private static ApiDialect DialectOf(in ReadOnlySequence<byte> request)
    {
        const int BytesOfMethodAndPrefix = 32;
        string start = Encoding.ASCII.GetString(request.Slice(0, Math.Min(request.Length, BytesOfMethodAndPrefix)));
        return ApiDialect.Of(start.Split([' ', '?']) is [_, ['/', ..] path, ..] ? new PathString(path) : default);
    }

    /// <summary>HTTP cannot give a reason in the middle of a request or a response, so the client does not learn it.</summary>
    private void Evict(ConnectionContext connection, string reason)
    {
        Errors?.RecordClosed("http", connection.RemoteEndPoint, reason);
        connection.Abort(new ConnectionAbortedException(reason));
    }

    private byte[] Refusal(ApiDialect dialect)
    {
        RefusalCounters.RecordHttp(Reason.Overloaded);
        Backpressure?.OnRefused(Reason.Overloaded);
        int limit = _gate.MaxConnections();
        string cause = limit < options.MaxConnections ? "other protocols use the other open files" : LimitReport.MaxConnections;
        var problem = new Problem(Reason.Overloaded, $"{limit} connections are open ({cause})")
        {
            Limit = limit,
            Setting = LimitReport.MaxConnections,
        };
        (int status, ReadOnlyMemory<byte> body, string mediaType) = dialect.Encode(problem);
        string head = string.Create(CultureInfo.InvariantCulture, $"""
            HTTP/1.1 {status} Too Many Requests
            {HeaderNames.Reason}: {problem.Reason.Token}
            Retry-After: {problem.RetryAfterSeconds}
            Cache-Control: no-store
            Connection: close
            Content-Type: {mediaType}
            Content-Length: {body.Length}


            """).ReplaceLineEndings("\r\n");
        return [.. Encoding.ASCII.GetBytes(head), .. body.Span];
    }
}
