using System.Threading.RateLimiting;
using RaftMQ.Contracts;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker.Security;

/// <summary>
/// Tokens that users get for their password, so that a browser need not keep it (decision 25).
/// </summary>
/// <param name="access">The access control of the node.</param>
public sealed class LoginTokens(AccessControl access)
{
    /// <summary>Every user can create them, and must not fill the table of tokens.</summary>
    private const int MostPerUser = 10;

    /// <summary>Each login writes to the Raft log and to the audit log.</summary>
    private const int MostPerMinute = 20;

    private const int MostWaiting = 4;

    private static readonly TimeSpan _lifetime = TimeSpan.FromHours(12);

    private static readonly PartitionedRateLimiter<string> _turns = PartitionedRateLimiter.Create<string, string>(
        user => RateLimitPartition.GetConcurrencyLimiter(user, _ => new() { PermitLimit = 1, QueueLimit = MostWaiting }));

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _loginsInMinute = [];
    private long _minuteBegan;

    /// <summary>Creates a token, and revokes the oldest ones of the user beyond ten.</summary>
    /// <returns>Null if the caller has not shown a password. So a token cannot renew
    /// itself.</returns>
    /// <exception cref="ProblemException">The cluster cannot answer now, or the user logs in too
    /// often.</exception>
    public async Task<(Token Stored, string Text)?> CreateAsync(Caller caller, CancellationToken cancellation)
    {
        if (caller.Login is not { Method: LoginMethod.Password, PasswordHash: { } passwordHash, User: var user })
        {
            return null;
        }

        // One at a time, and the old ones go first. So many requests cannot exceed the limit.
        using RateLimitLease turn = await WaitForTurnAsync(user, cancellation);
        Accounts accounts = await access.ReadAccountsAsync(cancellation);
        CountLogin(user);
        foreach (Token old in accounts.Tokens.Where(token => token.User == user && TokenText.IsOfLogin(token.Id))
            .OrderByDescending(token => token.ExpiresMs).Skip(MostPerUser - 1))
        {
            await SubmitAsync(caller, new DeleteToken(old.Id), cancellation);
        }

        (Token stored, string text) = TokenText.CreateForLogin(user, access.Clock.GetUtcNow() + _lifetime, passwordHash);
        return await SubmitAsync(caller, new AddToken(stored), CancellationToken.None) is { } refused
            ? throw new ProblemException(refused)
            : (stored, text);
    }

    /// <summary>Revokes the token of the caller, if it is one of these.</summary>
    /// <exception cref="ProblemException">The cluster cannot answer now.</exception>
    public async Task RevokeAsync(Caller caller, CancellationToken cancellation)
    {
        if (caller.Login.TokenId is { } id && TokenText.IsOfLogin(id))
        {
            // Otherwise thousands of requests could revoke one token at the same time.
            using RateLimitLease turn = await WaitForTurnAsync(caller.Login.User, cancellation);
            await SubmitAsync(caller, new DeleteToken(id), cancellation);
        }
    }

    private static async Task<RateLimitLease> WaitForTurnAsync(string user, CancellationToken cancellation)
    {
        RateLimitLease turn = await _turns.AcquireAsync(user, 1, cancellation);
        return turn.IsAcquired ? turn
            : throw new ProblemException(new Problem(Reason.Overloaded, $"{MostWaiting} logins or logouts of \"{user}\" wait"));
    }

    private void CountLogin(string user)
    {
        lock (_gate)
        {
            TimeSpan rest = TimeSpan.FromMinutes(1) - access.Clock.GetElapsedTime(_minuteBegan);
            if (_loginsInMinute.Count == 0 || rest <= TimeSpan.Zero)
            {
                _loginsInMinute.Clear();
                _minuteBegan = access.Clock.GetTimestamp();
            }

            int count = _loginsInMinute.GetValueOrDefault(user);
            if (count >= MostPerMinute)
            {
                throw new ProblemException(new Problem(Reason.Overloaded, $"\"{user}\" has logged in {count} times in a minute")
                {
                    Advice = "keep the token, or try again later",
                    RetryAfterSeconds = (int)Math.Ceiling(rest.TotalSeconds),
                });
            }

            _loginsInMinute[user] = count + 1;
        }
    }

    /// <returns>The refusal of the state machine, or null.</returns>
    private async Task<Problem?> SubmitAsync<T>(Caller caller, T operation, CancellationToken cancellation)
        where T : IOperation
    {
        OperationResult result = await access.Queues.SubmitAsync(QueueRequest.Of(operation), cancellation);
        access.Audit.Record(caller, operation, result);
        cancellation.ThrowIfCancellationRequested();
        Problem? problem = Outcomes.ProblemOf(result, caller.Login.User, access.Queues.Status);
        return problem is null || result.Outcome == RequestOutcome.Replied ? problem : throw new ProblemException(problem);
    }
}
