namespace RaftMQ.Broker.Security;

/// <summary>Limits how often a user creates and revokes <see cref="LoginTokens"/>.</summary>
internal sealed class LoginTokenLimits(TimeProvider clock)
{
    /// <summary>
    /// The maximum number of logins of one user in a minute. Each login writes to the Raft log and to the audit log.
    /// </summary>
    private const int MaxPerMinute = 20;

    private const int MaxWaiting = 4;

    private readonly FairSemaphore _turns = new(permits: int.MaxValue, permitsOfUser: 1);
    private readonly Lock _gate = new();
    private readonly MinuteCounts<string> _logins = new(clock);

    /// <summary>Waits until no other login or logout of the user is in progress.</summary>
    /// <exception cref="ProblemException">Too many logins or logouts of the user are waiting.</exception>
    public Task<IDisposable> WaitForTurnAsync(string user, CancellationToken cancellation)
    {
        lock (_gate)
        {
            return _turns.WaitingOf(user) < MaxWaiting ? _turns.TakeAsync(user, cancellation) : throw new ProblemException(
                new Problem(Reason.Overloaded, $"{MaxWaiting} logins or logouts of \"{user}\" wait"));
        }
    }

    /// <exception cref="ProblemException">The user logs in too often.</exception>
    public void CountLogin(string user)
    {
        lock (_gate)
        {
            _logins.Update();
            if (_logins[user] is >= MaxPerMinute and var count)
            {
                throw new ProblemException(new Problem(Reason.Overloaded, $"\"{user}\" has logged in {count} times in a minute")
                {
                    Advice = "keep the token, or try again later",
                    RetryAfterSeconds = _logins.RestSeconds,
                });
            }

            _logins.Add(user);
        }
    }
}
