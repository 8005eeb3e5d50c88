namespace RaftMQ.Broker.Security;

/// <summary>Tokens that users get in exchange for their password, so that a browser need not keep it (decision 25).</summary>
internal sealed class LoginTokens(MessageBroker access)
{
    /// <summary>The maximum number of login tokens of one user. Without a limit, any user could fill the token table.</summary>
    private const int MaxPerUser = 10;

    private static readonly TimeSpan _lifetime = TimeSpan.FromHours(12);

    private readonly LoginTokenLimits _limits = new(access.Clock);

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
        using IDisposable turn = await _limits.WaitForTurnAsync(user, cancellation);
        Accounts accounts = await access.Accounts.ReadAsync(cancellation);
        _limits.CountLogin(user);
        foreach (Token old in accounts.Tokens.Where(token => token.User == user && TokenText.IsOfLogin(token.Id))
            .OrderByDescending(token => token.ExpiresMs).Skip(MaxPerUser - 1))
        {
            await SubmitAsync(caller, new DeleteToken(old.Id), cancellation);
        }

        (Token stored, string text) = TokenText.CreateForLogin(user, access.Clock.GetUtcNow() + _lifetime, passwordVersion);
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
            using IDisposable turn = await _limits.WaitForTurnAsync(caller.Login.User, cancellation);
            await SubmitAsync(caller, new DeleteToken(id), cancellation);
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
