namespace RaftMQ.Broker.Security;

/// <summary>
/// Replaces an outdated hash (<see cref="Passwords.IsOutdated"/>) after its user has logged in. The login does not wait for the
/// write. If the write fails, a later login tries again.
/// </summary>
internal sealed class OutdatedHashes(MessageBroker broker)
{
    /// <summary>A cluster at its memory limit refuses the longer hash. Without a pause, each request would cost a hash.</summary>
    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromMinutes(1);

    /// <summary>The users whose hash this node is replacing now.</summary>
    private readonly ConcurrentDictionary<string, bool> _running = [];

    /// <summary>Begins the replacement, if the client has logged in with the password of an outdated hash.</summary>
    /// <param name="password">The password of the login; null for the guest without credentials.</param>
    public void OnLogin(Caller caller, string? password)
    {
        if (caller.Login is { Method: LoginMethod.Password } login
            && broker.Accounts.Latest.FindUser(login.User) is { } user && user.PasswordVersion == login.PasswordVersion
            && broker.Passwords.IsOutdated(user.PasswordHash) && broker.Accounts.CanRead
            && broker.Passwords.IsVerified(user, password ??= User.Guest) == true && _running.TryAdd(user.Name, true))
        {
            _ = ReplaceAsync(caller, user, password);
        }
    }

    private async Task ReplaceAsync(Caller caller, User user, string password)
    {
        try
        {
            var set = new SetUser(user.Name, UserCondition.IfSamePassword)
            {
                PasswordHash = await broker.Passwords.ReplaceAsync(user.PasswordHash, password),
                PasswordVersion = user.PasswordVersion,
            };
            BrokerSession session = broker.OwnSession(caller, CancellationToken.None);
            await session.SubmitAsync(session.Encode(set), CancellationToken.None);

            // The status of the node may still show the old hash. Without this read, the next login would replace it again.
            if ((await broker.Accounts.ReadAsync(CancellationToken.None)).FindUser(user.Name)?.PasswordHash == user.PasswordHash)
            {
                await Task.Delay(PauseAfterRefusal, broker.Clock);
            }
        }
        catch (ProblemException)
        {
            // The cluster is unavailable.
        }
        finally
        {
            _running.TryRemove(user.Name, out _);
        }
    }
}
