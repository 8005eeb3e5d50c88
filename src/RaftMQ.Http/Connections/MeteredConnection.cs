using Microsoft.AspNetCore.Connections.Features;

namespace RaftMQ.Http.Connections;

/// <summary>
/// The one place where HTTP pays into the <see cref="ByteBudget"/>. Every request of a connection reads its body and writes its
/// response through this class, so a route cannot escape. HTTP/1.1 serves one request at a time, so one object serves them all.
/// </summary>
public sealed class MeteredConnection : IDisposable
{
    /// <summary>The fixed cost of a connection: Kestrel's objects, the headers, and a small request or response.</summary>
    internal const int FixedBytes = 16 * 1024;

    /// <summary>The objects of a header, without its text.</summary>
    internal const int BytesPerHeader = 128;

    /// <summary>A body is in memory twice: first in its buffer and as parsed JSON, later as JSON and as messages.</summary>
    private const int BodyCopies = 2;

    /// <summary>The most that an essential request gets as <see cref="MemoryUse.Settling"/>. 1,000 receipts fit.</summary>
    private const int MaxEssentialBytes = 512 * 1024;

    /// <summary>What a response that waits for its client pays besides its bytes, for the objects of its handler.</summary>
    private const int HandlerBytes = 64 * 1024;

    /// <summary>The target of a request is kept as it came, split into path and query, and decoded.</summary>
    private const int TargetCopies = 3;

    private const long MaxListBytes = 16 * 1024 * 1024;

    private readonly ConnectionGate.Ticket _ticket;
    private readonly ConnectionGate.Handshake _anonymous;
    private readonly ResponseWriter _response;
    private readonly Lock _gate = new();
    private bool _hasServed;

    // The fields below belong to the current request.
    private PipeReader? _unmeteredBody;
    private Task? _grant;
    private long _responseBytes;
    private long _requestBytes;
    private long _incomingBytes;
    private long _settlingBytes;

    /// <param name="close">Closes the connection for this reason, when its memory is needed.</param>
    internal MeteredConnection(
        ConnectionGate.Ticket ticket, ConnectionGate.Handshake anonymous, ByteBudget budget, Action<string> close)
    {
        (_ticket, _anonymous) = (ticket, anonymous);
        Memory = budget.Open(FixedBytes, () => close(Memory!.Shortage));
        _response = new ResponseWriter(this);
    }

    internal ByteBudget.Holder Memory { get; }

    private long GrantBytes => Math.Min(Memory.Budget.Limit / 5, MaxListBytes);

    /// <summary>The first middleware of a listener.</summary>
    public static async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        MeteredConnection connection = Of(context);
        if (connection._hasServed)
        {
            // Until its own login, a request counts for the tenant of the last one. A new connection has no tenant to wait for.
            connection.Memory.Time?.Enter();
            await TimeSlices.YieldAsync();
        }

        connection.BeginRequest(context);
        string target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        int headBytes = BytesOf(context.Request.Headers) + (TargetCopies * sizeof(char) * target.Length);
        headBytes = headBytes > ByteBudget.SmallBytes ? headBytes : 0;
        connection.Memory.Add(headBytes);
        try
        {
            await next(context);
            connection.FreeRequest(context);
            await connection._response.FlushLargeRestAsync();
        }
        finally
        {
            connection.FreeRequest(context);
            connection.Memory.Add(-headBytes);
        }
    }

    public void Dispose()
    {
        Memory.Dispose();
        _ticket.Dispose();
    }

    internal static MeteredConnection Of(HttpContext context) => context.Features.GetRequiredFeature<MeteredConnection>();

    /// <summary>Admits the request of a user who has logged in. From now on, the connection counts for this user.</summary>
    /// <exception cref="ProblemException">The user has too many connections, or the node is low on memory.</exception>
    internal void Admit(HttpContext context, Caller caller)
    {
        string user = caller.Login.User;

        // On the metrics port nobody has logged in. So when that port is full, a new connection replaces the oldest.
        bool hasLoggedIn = caller.Login.Method != LoginMethod.MetricsPort;
        if (hasLoggedIn && caller.Role != UserRole.Admin && !_ticket.TryAssign(user, out int own))
        {
            throw Closing(Overloaded($"{user} has {own} connections, and so has used up its share of http.maxConnections"));
        }

        if (!Memory.TryJoin(new Tenant(User: user)))
        {
            throw Closing(Overloaded(Memory.Shortage));
        }

        if (hasLoggedIn)
        {
            _anonymous.Dispose();
        }

        Memory.Time?.Enter();

        // Only during the request: a client whose idle connection is closed loses nothing.
        Memory.IsEssential = RouteConventions.IsEssential(context);
        if (Memory.MustNotGrow && !Memory.IsEssential)
        {
            throw Overloaded(Memory.Shortage);
        }

        ProblemException Closing(ProblemException refusal)
        {
            context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
            return refusal;
        }
    }

    /// <summary>Reserves memory until the handler has ended.</summary>
    /// <param name="maxEssentialBytes">Up to this total, an essential request gets memory also while the node is short.</param>
    /// <exception cref="ProblemException">The user has its share of the memory.</exception>
    internal void Reserve(long bytes, long maxEssentialBytes = MaxEssentialBytes)
    {
        _requestBytes += bytes;
        long due = _requestBytes - _incomingBytes - _settlingBytes;
        if (_requestBytes <= FixedBytes || due == 0)
        {
            return;
        }

        if (Memory.IsEssential && _requestBytes <= maxEssentialBytes
            && Memory.TryReserve(due, MemoryUse.Settling, _settlingBytes))
        {
            _settlingBytes += due;
        }
        else if (!Memory.MustNotGrow && Memory.TryReserve(due, MemoryUse.Incoming, _requestBytes - due))
        {
            _incomingBytes += due;
        }
        else
        {
            throw Overloaded(Memory.Shortage);
        }
    }

    /// <summary>
    /// Waits for the memory of a response whose size grows with the state, such as a list. Its size is not known before it is
    /// read, so each such response is granted the same amount in advance: a user can have at least two. A response that needs
    /// more pays the rest with <see cref="PayForResponse"/>. Idempotent and thread-safe.
    /// </summary>
    internal async Task ReserveListAsync(CancellationToken aborted)
    {
        Task grant;
        lock (_gate)
        {
            grant = _grant ??= Memory.WaitForGrantAsync(GrantBytes);
        }

        await grant.WaitAsync(aborted);
        if (Memory.IsEvicted)
        {
            throw new OperationCanceledException(aborted);
        }
    }

    /// <summary>Counts what a response keeps, and reserves the part that its grant does not cover. Thread-safe.</summary>
    /// <exception cref="ProblemException">The user has its share of the memory.</exception>
    internal void PayForResponse(long bytes)
    {
        lock (_gate)
        {
            _responseBytes += bytes;
            if (_grant is null)
            {
                // A scrape has no grant, because it must not wait. One scrape gets through even while the node is short.
                Reserve(bytes, maxEssentialBytes: long.MaxValue);
                return;
            }

            // A list must not use the memory that is guaranteed for the acknowledgements of its user.
            Reserve(Math.Clamp(_responseBytes - GrantBytes, 0, bytes), maxEssentialBytes: 0);
        }
    }

    /// <summary>Frees what the handler has reserved. The rest of the body is free, because it is discarded. Idempotent.</summary>
    internal void FreeRequest(HttpContext context)
    {
        if (_unmeteredBody is not null)
        {
            context.Features.Set<IRequestBodyPipeFeature>(new BodyFeature(_unmeteredBody));
        }

        if (_grant is not null)
        {
            Memory.CancelGrant();
            Memory.EndGrant();
        }

        Memory.Add(-_incomingBytes, MemoryUse.Incoming);
        Memory.Add(-_settlingBytes, MemoryUse.Settling);
        Memory.IsEssential = false;
        _responseBytes = 0;
        (_unmeteredBody, _grant, _requestBytes, _incomingBytes, _settlingBytes) = (null, null, 0, 0, 0);
    }

    private static int BytesOf(IHeaderDictionary headers) =>
        headers.Sum(header => BytesPerHeader + (sizeof(char) * (header.Key.Length + header.Value.ToString().Length)));

    private static ProblemException Overloaded(string what) => new(new Problem(Reason.Overloaded, what));

    private void BeginRequest(HttpContext context)
    {
        _hasServed = true;
        _response.Begin(context);
        if (context.Request.ContentLength is not <= ByteBudget.SmallBytes
            && context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
        {
            var body = new BodyReader(this, _unmeteredBody = context.Request.BodyReader);
            context.Features.Set<IRequestBodyPipeFeature>(new BodyFeature(body));
            context.Request.Body = body.AsStream(leaveOpen: true);
        }
    }

    private sealed record BodyFeature(PipeReader Reader) : IRequestBodyPipeFeature;

    /// <summary>Reserves memory for the bytes of a body as they arrive, not for the length that the client announces.</summary>
    private sealed class BodyReader(MeteredConnection connection, PipeReader body) : PipeReader
    {
        private ReadOnlySequence<byte> _buffer;

        /// <summary>The bytes at the start of the next read that are paid already, because they were not consumed.</summary>
        private long _paidBytes;

        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            ReadResult read;
            connection.Memory.PartialFrameSince = connection.Memory.Budget.Clock.GetTimestamp();
            try
            {
                read = Pay(await body.ReadAsync(cancellationToken));
            }
            finally
            {
                connection.Memory.PartialFrameSince = 0;
            }

            await TimeSlices.YieldAsync();
            return read;
        }

        public override bool TryRead(out ReadResult result)
        {
            bool hasRead = body.TryRead(out result);
            result = hasRead ? Pay(result) : result;
            return hasRead;
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            _paidBytes = _buffer.Slice(consumed).Length;
            body.AdvanceTo(consumed, examined);
        }

        public override void CancelPendingRead() => body.CancelPendingRead();

        public override void Complete(Exception? exception = null) => body.Complete(exception);

        private ReadResult Pay(ReadResult read)
        {
            _buffer = read.Buffer;
            try
            {
                connection.Reserve(BodyCopies * (_buffer.Length - _paidBytes));
                return read;
            }
            catch (ProblemException)
            {
                body.AdvanceTo(_buffer.End);
                throw;
            }
        }
    }

    /// <summary>Counts what a response holds while it waits for its client.</summary>
    private sealed class ResponseWriter(MeteredConnection connection) : PipeWriter, IHttpResponseBodyFeature
    {
        private HttpContext _context = null!;
        private IHttpResponseBodyFeature _body = null!;
        private long _unflushedBytes;
        private TimeSpan _waited;

        public override bool CanGetUnflushedBytes => true;

        public override long UnflushedBytes => _unflushedBytes;

        Stream IHttpResponseBodyFeature.Stream => AsStream(leaveOpen: true);

        PipeWriter IHttpResponseBodyFeature.Writer => this;

        public void Begin(HttpContext context)
        {
            (_context, _unflushedBytes, _waited) = (context, 0, TimeSpan.Zero);
            _body = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
            context.Features.Set<IHttpResponseBodyFeature>(this);
        }

        /// <summary>Kestrel would send the rest without counting it. A small rest is left to Kestrel, to save a write.</summary>
        public Task FlushLargeRestAsync() =>
            _unflushedBytes > ByteBudget.SmallBytes ? FlushAsync(heldBytes: 0, default).AsTask() : Task.CompletedTask;

        /// <summary>Writes in pieces, so that a large source is never copied as a whole.</summary>
        public override async ValueTask<FlushResult> WriteAsync(
            ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
        {
            FlushResult result;
            ReadOnlyMemory<byte> rest = source;
            do
            {
                int length = Math.Min(rest.Length, FixedBytes);
                this.Write(rest.Span[..length]);
                rest = rest[length..];
                result = await FlushAsync(source.Length + HandlerBytes, cancellationToken);
            }
            while (!rest.IsEmpty && !result.IsCompleted && !result.IsCanceled);
            return result;
        }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            FlushAsync(HandlerBytes, cancellationToken);

        public override void Advance(int bytes)
        {
            _body.Writer.Advance(bytes);
            _unflushedBytes += bytes;
        }

        public override Memory<byte> GetMemory(int sizeHint = 0) => _body.Writer.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => _body.Writer.GetSpan(sizeHint);

        public override void CancelPendingFlush() => _body.Writer.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => _body.Writer.Complete(exception);

        void IHttpResponseBodyFeature.DisableBuffering() => _body.DisableBuffering();

        Task IHttpResponseBodyFeature.StartAsync(CancellationToken cancellationToken) => _body.StartAsync(cancellationToken);

        Task IHttpResponseBodyFeature.SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken) =>
            SendFileFallback.SendFileAsync(AsStream(leaveOpen: true), path, offset, count, cancellationToken);

        async Task IHttpResponseBodyFeature.CompleteAsync()
        {
            await FlushLargeRestAsync();
            await _body.CompleteAsync();
        }

        /// <param name="heldBytes">The memory that the caller keeps during the wait.</param>
        private ValueTask<FlushResult> FlushAsync(long heldBytes, CancellationToken cancellation)
        {
            (heldBytes, _unflushedBytes) = (heldBytes + _unflushedBytes, 0);
            ValueTask<FlushResult> flush = _body.Writer.FlushAsync(cancellation);
            return flush.IsCompleted ? YieldAsync(flush) : WaitForClientAsync(flush.AsTask(), heldBytes);

            static async ValueTask<FlushResult> YieldAsync(ValueTask<FlushResult> flushed)
            {
                FlushResult result = await flushed;
                await TimeSlices.YieldAsync();
                return result;
            }
        }

        private async ValueTask<FlushResult> WaitForClientAsync(Task<FlushResult> flush, long heldBytes)
        {
            ByteBudget.Holder memory = connection.Memory;
            memory.BlockedSince = memory.Budget.Clock.GetTimestamp();
            heldBytes += BytesOf(_context.Response.Headers);
            memory.Add(heldBytes);
            try
            {
                if (connection._grant is not null)
                {
                    _waited += await memory.WaitForClientAsync(flush, MemoryUse.Granted, _waited, stalled: TimeSpan.Zero);
                }

                return await flush;
            }
            finally
            {
                memory.Add(-heldBytes);
                memory.BlockedSince = 0;
            }
        }
    }
}
