namespace RaftMQ.Broker.Security;

/// <summary>
/// Tokens that users get in exchange for their password, so that a browser need not keep it
/// (src/RaftMQ.Http/WebConsole/README.md#design).
/// </summary>
internal sealed class LoginTokens(MessageBroker access)
{
    /// <summary>The maximum number of login tokens of one user. Without a limit, any user could fill the token table.</summary>
    private const int MaxPerUser = 10;

    /// <summary>How often one user may log in. Each login writes to the Raft log and to the audit log.</summary>
    private const int MaxPerMinute = 20;

    private const int MaxWaiting = 4;

    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(12);

    private readonly FairSemaphore _turns = new(permits: int.MaxValue, permitsOfUser: 1);
    private readonly Lock _gate = new();

    /// <summary>The recent logins of each user. An entry ends when its user is changed or deleted.</summary>
    private readonly ConditionalWeakTable<User, RateLimit> _logins = [];

    /// <summary>Creates a token. Revokes the user's oldest login tokens, so that at most ten exist.</summary>
    /// <returns>Null unless the caller has logged in with a password. So a token cannot renew itself.</returns>
    /// <exception cref="ProblemException">The cluster is unavailable, or the user logs in too often.</exception>
    public async Task<(Token Stored, string Text)?> CreateAsync(Caller caller, CancellationToken cancellation)
    {
        if (caller.Login is not { Method: LoginMethod.Password, PasswordVersion: { } passwordVersion, User: var user })
        {
            return null;
        }

        // The logins of a user run one at a time, and each revokes old tokens first. So concurrent logins cannot exceed the
        // limit.
        using IDisposable turn = await WaitForTurnAsync(user, cancellation);
        Accounts accounts = await access.Accounts.ReadAsync(cancellation);
        CountLogin(accounts.FindUser(user) ?? throw new ProblemException(Outcomes.NoSuchUser(user)));
        foreach (Token old in accounts.TokensOf(user).Where(token => TokenText.IsOfLogin(token.Id))
            .OrderByDescending(token => token.ExpiresMs).Skip(MaxPerUser - 1))
        {
            await SubmitAsync(caller, new DeleteToken(old.Id), cancellation);
        }

        (Token stored, string text) = TokenText.CreateForLogin(user, access.Clock.GetUtcNow() + Lifetime, passwordVersion);
        return await SubmitAsync(caller, new AddToken(stored), CancellationToken.None) is { } refused
            ? throw new ProblemException(refused)
            : (stored, text);
    }

    /// <summary>Revokes the caller's token, if it is a login token.</summary>
    /// <exception cref="ProblemException">The cluster is unavailable.</exception>
    public async Task RevokeAsync(Caller caller, CancellationToken cancellation)
    {
        if (caller.Login.TokenId is { } id && TokenText.IsOfLogin(id))
        {
            // Run one request of a user at a time. Otherwise thousands of concurrent requests could each submit the deletion of
            // the same token.
            using IDisposable turn = await WaitForTurnAsync(caller.Login.User, cancellation);
            await SubmitAsync(caller, new DeleteToken(id), cancellation);
        }
    }

    /// <summary>Deletes the login tokens that a new password has ended, so that no list shows them as valid.</summary>
    /// <param name="ofUser">The tokens that the user had before the change.</param>
    public async Task DeleteEndedAsync(Caller caller, IEnumerable<Token> ofUser)
    {
        // A failure must not hide that the password is changed. Such a token no longer works, and soon expires.
        Task deleted = Task.WhenAll(ofUser.Where(token => TokenText.IsOfLogin(token.Id))
            .Select(token => SubmitAsync(caller, new DeleteToken(token.Id), CancellationToken.None)));
        await deleted.Quietly();
    }

    /// <exception cref="ProblemException">Too many logins or logouts of the user are waiting.</exception>
    private Task<IDisposable> WaitForTurnAsync(string user, CancellationToken cancellation)
    {
        lock (_gate)
        {
            return _turns.WaitingOf(user) < MaxWaiting ? _turns.TakeAsync(user, cancellation) : throw new ProblemException(
                new Problem(Reason.Overloaded, $"{MaxWaiting} logins or logouts of \"{user}\" are already waiting"));
        }
    }

    /// <exception cref="ProblemException">The user logs in too often.</exception>
    private void CountLogin(User user)
    {
        RateLimit logins = _logins.GetValue(user, _ => new RateLimit(MaxPerMinute, TimeSpan.FromMinutes(1), access.Clock));
        if (!logins.TryTake(out _))
        {
            string what = $"\"{user.Name}\" has logged in {MaxPerMinute} times in a minute";
            throw new ProblemException(new Problem(Reason.Overloaded, what)
            {
                Advice = "keep the token, or try again later",
                RetryAfterSeconds = logins.SecondsLeft,
            });
        }
    }

    /// <returns>The refusal of the state machine, or null.</returns>
    private async Task<Problem?> SubmitAsync<T>(Caller caller, T operation, CancellationToken cancellation)
        where T : IOperation
    {
        BrokerSession session = access.OwnSession(caller, cancellation);
        OperationResult result = await session.SubmitAsync(session.Encode(operation), cancellation);
        cancellation.ThrowIfCancellationRequested();
        Problem? problem = Outcomes.ProblemOf(result, caller.Login.User, access.Node.Status);
        return problem is null || result.Outcome == RequestOutcome.Replied ? problem : throw new ProblemException(problem);
    }
}
