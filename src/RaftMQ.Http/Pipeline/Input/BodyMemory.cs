using System.Diagnostics;

namespace RaftMQ.Http.Pipeline;

/// <summary>
/// Limits the memory of large request bodies and of their parsed JSON. One user cannot lock out the others: a user that
/// needs little may exceed the limit, and a slow request gives way to a user that has less.
/// </summary>
/// <param name="limit">The bytes of all requests. A request that is alone always fits.</param>
/// <param name="patience">How long a request keeps its memory although another user needs it.</param>
internal sealed class BodyMemory(long limit, TimeSpan patience)
{
    private readonly HashSet<Share> _shares = [];
    private readonly Dictionary<string, long> _ofUsers = [];
    private readonly Lock _gate = new();
    private long _usedBytes;

    public long UsedBytes => Volatile.Read(ref _usedBytes);

    private bool TryRaise(Share share, long bytes)
    {
        lock (_gate)
        {
            long more = Math.Max(0, bytes - share.Bytes);
            (long all, long own) = (_usedBytes + more, _ofUsers.GetValueOrDefault(share.User) + more);
            if (all <= limit || _usedBytes == share.Bytes || (own <= limit / 4 && all <= limit + (limit / 2)))
            {
                (_usedBytes, _ofUsers[share.User], share.Bytes) = (all, own, share.Bytes + more);
                _shares.Add(share);
                return true;
            }

            // Release inside the lock, so that the last remaining body is alone and fits.
            Release(share);
            long kept = _ofUsers.GetValueOrDefault(share.User);

            // Inside the lock, too: after its release the context of a request may be reused for another request.
            _shares.Where(other => _ofUsers[other.User] > kept && Stopwatch.GetElapsedTime(other.Began) >= patience)
                .MaxBy(other => other.Bytes)?.Context.Abort();
            return false;
        }
    }

    private void Release(Share share)
    {
        lock (_gate)
        {
            if (_shares.Remove(share))
            {
                _usedBytes -= share.Bytes;
                if ((_ofUsers[share.User] -= share.Bytes) == 0)
                {
                    _ofUsers.Remove(share.User);
                }

                share.Bytes = 0;
            }
        }
    }

    /// <summary>The memory of one request. Dispose it before the request ends.</summary>
    internal sealed class Share(BodyMemory memory, HttpContext context) : IDisposable
    {
        public HttpContext Context => context;

        public string User { get; } = context.Features.Get<ApiRequest>()?.Session?.Caller.Login.User ?? "";

        public long Began { get; } = Stopwatch.GetTimestamp();

        public long Bytes { get; set; }

        /// <summary>Grows to a positive number of bytes. If the limit does not allow that, the whole share is released.</summary>
        public bool TryRaise(long bytes) => memory.TryRaise(this, bytes);

        public void Dispose() => memory.Release(this);
    }
}
