using Microsoft.AspNetCore.Connections.Features;

namespace RaftMQ.Http.Connections;

/// <summary>
/// The one place where HTTP pays into the <see cref="ByteBudget"/>. Every request of a connection reads its body and writes its
/// response through this class, so a route cannot escape. HTTP/1.1 serves one request at a time, so one object serves them all.
/// </summary>
public sealed class MeteredConnection : IMeteredClient, IDisposable
{
    /// <summary>The fixed cost of a connection: Kestrel's objects, the headers, and a small request or response.</summary>
    internal const int FixedBytes = 16 * 1024;

    /// <summary>The objects of a header, without its text.</summary>
    internal const int BytesPerHeader = 128;

    /// <summary>A body is in memory twice: first in its buffer and as parsed JSON, later as JSON and as messages.</summary>
    private const int BodyCopies = 2;

    /// <summary>What a response that waits for its client pays besides its bytes, for the objects of its handler.</summary>
    private const int HandlerBytes = 64 * 1024;

    /// <summary>The target of a request is kept as it came, split into path and query, and decoded.</summary>
    private const int TargetCopies = 3;

    private const long MaxListBytes = 16 * 1024 * 1024;

    private readonly ConnectionGate.Ticket _ticket;
    private readonly ConnectionGate.Handshake _anonymous;
    private readonly Action<string> _close;
    private readonly ResponseWriter _response;
    private readonly Lock _gate = new();

    /// <summary>The bytes that are reserved in advance for a response with a list.</summary>
    private readonly long _listBytes;
    private bool _hasServed;
    private volatile bool _waitsForClient;
    private long _transferredBytes;

    // The fields below belong to the current request.
    private PipeReader? _unmeteredBody;
    private long _contentLength;
    private Reservation? _bodyMemory;
    private Reservation? _listMemory;

    /// <summary>Completes when the list has its <see cref="_listBytes"/>; null if the response has asked for none.</summary>
    private Task? _listReserved;
    private long _responseBytes;

    /// <param name="close">Closes the connection for this reason, when its memory is needed.</param>
    internal MeteredConnection(
        ConnectionGate.Ticket ticket, ConnectionGate.Handshake anonymous, ByteBudget budget, Action<string> close)
    {
        _ticket = ticket;
        _anonymous = anonymous;
        _close = close;
        _listBytes = Math.Min(budget.GuaranteedBytes / 5, MaxListBytes);
        _response = new ResponseWriter(this);
        Memory = budget.Open(FixedBytes, this);
    }

    bool IMeteredClient.WaitsForClient => _waitsForClient;

    long IMeteredClient.TransferredBytes => _transferredBytes;

    internal ByteBudget.Holder Memory { get; }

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
        using Reservation? head = headBytes > ByteBudget.SmallBytes ? connection.Memory.Reserve(MemoryUse.Buffered) : null;
        head?.Add(headBytes);
        try
        {
            await next(context);
            connection.FreeRequest(context);
            await connection._response.FlushLargeRestAsync();
        }
        finally
        {
            connection.FreeRequest(context);
            connection._anonymous.CountsBytes = true;
        }
    }

    public void Dispose()
    {
        Memory.Dispose();
        _ticket.Dispose();
    }

    void IMeteredClient.OnEvicted() => _close(Memory.Shortage);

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
            throw Closing(
                Overloaded($"{user} has {own} connections, and so has used up its share of {LimitReport.MaxConnections}"));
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
        if (Memory is { IsStopped: true, IsEssential: false })
        {
            throw Overloaded(Memory.Shortage);
        }

        ProblemException Closing(ProblemException refusal)
        {
            context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
            return refusal;
        }
    }

    /// <summary>Backpressure: waits for memory for the request's body, and keeps it until the handler has ended.</summary>
    /// <exception cref="OperationCanceledException">The client has disconnected, or was evicted.</exception>
    internal Task ReserveAsync(long bytes, CancellationToken aborted)
    {
        if (bytes == 0)
        {
            return Task.CompletedTask;
        }

        // The body of a settlement must not wait behind uploads.
        _bodyMemory ??= Memory.Reserve(Memory.IsEssential ? MemoryUse.Outgoing : MemoryUse.Incoming);
        _bodyMemory.AnnouncedBytes = BodyCopies * _contentLength;
        return _bodyMemory.AddAsync(bytes, aborted);
    }

    /// <summary>
    /// Waits for the memory of a response whose size grows with the state, such as a list. Its size is not known before it is
    /// read, so each such response reserves the same amount in advance: a user can have at least two. A response that needs more
    /// pays the rest with <see cref="PayForResponse"/>. Idempotent and thread-safe.
    /// </summary>
    /// <inheritdoc cref="ReserveAsync" path="/exception"/>
    internal Task ReserveListAsync(CancellationToken aborted)
    {
        lock (_gate)
        {
            return _listReserved ??= (_listMemory ??= Memory.Reserve(MemoryUse.Outgoing)).AddAsync(_listBytes, aborted);
        }
    }

    /// <summary>Counts what a response keeps, and reserves the part that it has not reserved in advance. Thread-safe.</summary>
    /// <exception cref="ProblemException">The user has its share of the memory. A read can be repeated at no risk.</exception>
    internal void PayForResponse(long bytes)
    {
        lock (_gate)
        {
            _responseBytes += bytes;
            _listMemory ??= Memory.Reserve(MemoryUse.Outgoing);
            long due = _responseBytes - _listMemory.Bytes;

            // A scrape reserves nothing in advance, because it must not wait. One scrape gets through even under pressure.
            bool isStopped = _listReserved is not null && Memory.IsStopped;
            if (due > 0 && (isStopped || !_listMemory.TryAdd(due)))
            {
                throw Overloaded(Memory.Shortage);
            }
        }
    }

    /// <summary>Frees what the handler has reserved. The rest of the body is free, because it is discarded. Idempotent.</summary>
    internal void FreeRequest(HttpContext context)
    {
        if (_unmeteredBody is not null)
        {
            context.Features.Set<IRequestBodyPipeFeature>(new BodyFeature(_unmeteredBody));
            _unmeteredBody = null;
        }

        _bodyMemory?.Dispose();
        _bodyMemory = null;
        Memory.IsEssential = false;
        lock (_gate)
        {
            _listMemory?.Dispose();
            _listMemory = null;
            _listReserved = null;
            _responseBytes = 0;
        }
    }

    private static int BytesOf(IHeaderDictionary headers) =>
        headers.Sum(header => BytesPerHeader + (sizeof(char) * (header.Key.Length + header.Value.ToString().Length)));

    private static ProblemException Overloaded(string what) => new(new Problem(Reason.Overloaded, what));

    private void BeginRequest(HttpContext context)
    {
        _hasServed = true;
        _anonymous.CountsBytes = false;
        context.Features.Get<FairReader>()?.OnRequest();
        _contentLength = Math.Min(context.Request.ContentLength ?? 0, HttpLimits.LargestBodyBytes);
        _response.Begin(context);
        if (context.Request.ContentLength is not <= ByteBudget.SmallBytes
            && context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
        {
            var body = new BodyReader(this, _unmeteredBody = context.Request.BodyReader, context.RequestAborted);
            context.Features.Set<IRequestBodyPipeFeature>(new BodyFeature(body));
            context.Request.Body = body.AsStream(leaveOpen: true);
        }
    }

    private sealed record BodyFeature(PipeReader Reader) : IRequestBodyPipeFeature;

    /// <summary>Reserves memory for the bytes of a body as they arrive, not for the length that the client announces.</summary>
    private sealed class BodyReader(MeteredConnection connection, PipeReader body, CancellationToken aborted) : PipeReader
    {
        private ReadOnlySequence<byte> _buffer;

        /// <summary>The bytes at the start of the next read that are paid already, because they were not consumed.</summary>
        private long _paidBytes;

        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            ReadResult read;
            connection._waitsForClient = true;
            try
            {
                read = await body.ReadAsync(cancellationToken);
            }
            finally
            {
                connection._waitsForClient = false;
            }

            _buffer = read.Buffer;
            long newBytes = _buffer.Length - _paidBytes;
            connection._transferredBytes += newBytes;
            try
            {
                await connection.ReserveAsync(BodyCopies * newBytes, aborted);
            }
            catch (OperationCanceledException)
            {
                body.AdvanceTo(_buffer.End);
                throw;
            }

            await TimeSlices.YieldAsync();
            return read;
        }

        /// <summary>Any read may have to wait for memory, so only <see cref="ReadAsync"/> returns bytes.</summary>
        public override bool TryRead(out ReadResult result)
        {
            result = default;
            return false;
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            _paidBytes = _buffer.Slice(consumed).Length;
            body.AdvanceTo(consumed, examined);
        }

        public override void CancelPendingRead() => body.CancelPendingRead();

        public override void Complete(Exception? exception = null) => body.Complete(exception);
    }

    /// <summary>Counts what a response holds while it waits for its client.</summary>
    private sealed class ResponseWriter(MeteredConnection connection) : PipeWriter, IHttpResponseBodyFeature
    {
        private HttpContext _context = null!;
        private IHttpResponseBodyFeature _body = null!;
        private long _unflushedBytes;

        public override bool CanGetUnflushedBytes => true;

        public override long UnflushedBytes => _unflushedBytes;

        Stream IHttpResponseBodyFeature.Stream => AsStream(leaveOpen: true);

        PipeWriter IHttpResponseBodyFeature.Writer => this;

        public void Begin(HttpContext context)
        {
            _context = context;
            _unflushedBytes = 0;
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
            heldBytes += _unflushedBytes;
            connection._transferredBytes += _unflushedBytes;
            _unflushedBytes = 0;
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
            // If the budget has admitted a receive, its buffers count as Outgoing, which causes no eviction. Later receives wait
            // for that memory instead.
            bool isAdmitted = connection.Memory.BytesOf(MemoryUse.Outgoing) > FixedBytes;
            using Reservation memory = connection.Memory.Reserve(isAdmitted ? MemoryUse.Outgoing : MemoryUse.Buffered);
            memory.Add(heldBytes + BytesOf(_context.Response.Headers));
            connection._waitsForClient = true;
            try
            {
                return await flush;
            }
            finally
            {
                connection._waitsForClient = false;
            }
        }
    }
}
