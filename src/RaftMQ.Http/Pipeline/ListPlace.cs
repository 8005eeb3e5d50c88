namespace RaftMQ.Http.Pipeline;

/// <summary>
/// A place is a permit for one request to keep a large response in memory. The response is written through this class, which
/// measures how long the request waits for its client. A client is disconnected if it reads slowly while another user needs the
/// place, or if it reads nothing while another request of the same user needs the place.
/// </summary>
internal sealed class ListPlace : PipeWriter, IHttpResponseBodyFeature
{
    private const int ChecksPerTimeout = 10;

    private readonly HttpContext _context;
    private readonly IHttpResponseBodyFeature _body;
    private readonly Turns _places;
    private readonly string _user;
    private readonly TimeSpan _timeout;
    private readonly TimeProvider _clock;
    private TimeSpan _waited;

    private ListPlace(HttpContext context, Turns places, string user, TimeSpan timeout, TimeProvider clock)
    {
        (_context, _places, _user, _timeout, _clock) = (context, places, user, timeout, clock);
        _body = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
    }

    public override bool CanGetUnflushedBytes => _body.Writer.CanGetUnflushedBytes;

    public override long UnflushedBytes => _body.Writer.UnflushedBytes;

    Stream IHttpResponseBodyFeature.Stream => AsStream(leaveOpen: true);

    PipeWriter IHttpResponseBodyFeature.Writer => this;

    /// <summary>Attaches a place that the user has just acquired to a request.</summary>
    public static void Attach(HttpContext context, Turns places, string user, TimeSpan timeout, TimeProvider clock)
    {
        var place = new ListPlace(context, places, user, timeout, clock);
        context.Features.Set(place);
        context.Features.Set<IHttpResponseBodyFeature>(place);
    }

    /// <summary>Frees the place of a request, if it has one.</summary>
    public static void Release(HttpContext context)
    {
        if (context.Features.Get<ListPlace>() is { } place)
        {
            context.Features.Set<ListPlace>(null);
            context.Features.Set(place._body);
            place._places.Leave(place._user);
        }
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        ValueTask<FlushResult> flush = _body.Writer.FlushAsync(cancellationToken);
        return flush.IsCompleted ? flush : WaitForClientAsync(flush.AsTask());
    }

    public override void Advance(int bytes) => _body.Writer.Advance(bytes);

    public override Memory<byte> GetMemory(int sizeHint = 0) => _body.Writer.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => _body.Writer.GetSpan(sizeHint);

    public override void CancelPendingFlush() => _body.Writer.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => _body.Writer.Complete(exception);

    void IHttpResponseBodyFeature.DisableBuffering() => _body.DisableBuffering();

    Task IHttpResponseBodyFeature.StartAsync(CancellationToken cancellationToken) => _body.StartAsync(cancellationToken);

    Task IHttpResponseBodyFeature.SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken) =>
        _body.SendFileAsync(path, offset, count, cancellationToken);

    Task IHttpResponseBodyFeature.CompleteAsync() => _body.CompleteAsync();

    private async ValueTask<FlushResult> WaitForClientAsync(Task<FlushResult> flush)
    {
        (long began, TimeSpan earlier) = (_clock.GetTimestamp(), _waited);
        while (!flush.IsCompleted)
        {
            await ((Task)flush).WaitAsync(_timeout / ChecksPerTimeout, _clock)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            TimeSpan stalled = _clock.GetElapsedTime(began);
            _waited = earlier + stalled;
            if (_waited >= _timeout && _places.WhoWaitsFor(_user) is var (sameUser, otherUser)
                && (otherUser || (sameUser && stalled >= _timeout)))
            {
                _context.Abort();
            }
        }

        return await flush;
    }
}
