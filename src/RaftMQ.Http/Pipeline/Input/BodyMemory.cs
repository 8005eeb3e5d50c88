namespace RaftMQ.Http.Pipeline;

/// <summary>
/// Limits the memory of large request bodies and of their parsed JSON. Two rules keep one user from locking out the others.
/// First, a user with little memory in use may exceed the limit. Second, when a user's request is refused, a slow request of a
/// user with more memory in use is aborted.
/// </summary>
/// <param name="limit">The maximum number of bytes for all requests together. A request that is alone may exceed it.</param>
/// <param name="timeout">How long a request may keep its memory before it can be aborted for another user.</param>
internal sealed class BodyMemory(long limit, TimeSpan timeout, TimeProvider clock)
{
    private readonly TimeProvider _clock = clock;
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

            // Release the refused share inside the lock. If several bodies compete for the memory, the last body is then alone,
            // and a body that is alone is never refused.
            Release(share);
            long kept = _ofUsers.GetValueOrDefault(share.User);

            // Abort the largest slow request of any user that has more memory than this user. This must happen inside the lock:
            // once a request has released its share, its HttpContext may be reused for another request.
            _shares.Where(other => _ofUsers[other.User] > kept && _clock.GetElapsedTime(other.Began) >= timeout)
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

    /// <summary>The memory that one request has reserved. Dispose the share before the request ends.</summary>
    internal sealed class Share(BodyMemory memory, HttpContext context) : IDisposable
    {
        public HttpContext Context => context;

        public string User { get; } = context.Features.Get<ApiRequest>()?.Session?.Caller.Login.User ?? "";

        public long Began { get; } = memory._clock.GetTimestamp();

        public long Bytes { get; set; }

        /// <summary>
        /// Raises the reservation to <paramref name="bytes"/>, which must be positive. If the limit does not allow that, releases
        /// the whole share and returns false.
        /// </summary>
        public bool TryRaise(long bytes) => memory.TryRaise(this, bytes);

        public void Dispose() => memory.Release(this);
    }
}
