using Microsoft.Extensions.Logging;
using RaftMQ.Contracts;
using RaftMQ.Node;
using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>Logs in the clients of all protocols of a node.</summary>
public sealed class AccessControl
{
    private readonly Passwords _passwords;
    private readonly Logins _logins;

    /// <summary>Makes the access control of a node.</summary>
    /// <param name="queues">The node.</param>
    /// <param name="options">Who may log in, and the limits.</param>
    /// <param name="auditLog">Gets changes and refusals.</param>
    /// <param name="clock">The clock; null for that of the system.</param>
    public AccessControl(IQueueService queues, AccessOptions options, ILogger auditLog, TimeProvider? clock = null)
    {
        (Queues, Options, Clock) = (queues, options, clock ?? TimeProvider.System);
        Audit = new AuditLog(auditLog, queues, Clock);
        Accounts = new KnownAccounts(queues, options.AdminPasswordHash, Audit);
        QueueNumbers = new QueueNumbers(Accounts);
        _passwords = new Passwords(options.PasswordIterations);
        _logins = new Logins(options, Accounts, _passwords, Clock);
    }

    /// <summary>Who may log in, and the limits.</summary>
    public AccessOptions Options { get; }

    /// <summary>The clock by which tokens and certificates expire.</summary>
    public TimeProvider Clock { get; }

    /// <summary>The audit log.</summary>
    public AuditLog Audit { get; }

    internal IQueueService Queues { get; }

    internal KnownAccounts Accounts { get; }

    internal QueueNumbers QueueNumbers { get; }

    /// <summary>Logs in a client.</summary>
    /// <exception cref="ProblemException">It is refused, or cannot be verified now.</exception>
    public async ValueTask<Caller> LogInAsync(Credentials shown, CancellationToken cancellation)
    {
        try
        {
            return new Caller(this, await _logins.VerifyAsync(shown, cancellation), shown.Address);
        }
        catch (ProblemException refused) when (IsRefusal(refused.Problem))
        {
            // A name that no user has may be a password that was typed in the wrong place.
            string? name = shown.User ?? shown.Certificate?.Name;
            bool isKnown = name is not null && (name == Login.Guest.User || Accounts.Latest.FindUser(name) is not null);
            RefusalCounters.RecordFailedLogin();
            Audit.RecordRefusal(isKnown ? name : null, shown.Address, refused.Problem);
            throw;
        }
    }

    /// <summary>Whether a problem says that a client may not do something.</summary>
    public static bool IsRefusal(Problem problem) => problem.Reason == Reason.NotAuthenticated
        || problem.Reason == Reason.NotPermitted || problem.Reason == Reason.TooManyFailedLogins;

    /// <summary>Reads all users. The read is linearizable.</summary>
    /// <exception cref="ProblemException">The cluster cannot answer now.</exception>
    public ValueTask<Accounts> ReadAccountsAsync(CancellationToken cancellation) => Accounts.ReadAsync(cancellation);

    /// <summary>
    /// Hashes a new password. An empty one stands for none, and has an empty hash.
    /// </summary>
    /// <exception cref="ProblemException">It is not allowed.</exception>
    public async Task<string> HashAsync(
        string password, CancellationToken cancellation, int minLength = UserRules.MinPasswordLength)
    {
        UserRules.RequirePassword(password, minLength);
        return password.Length == 0 ? "" : await _passwords.HashAsync(password, cancellation);
    }
}
