using System.Net;
using System.Security.Cryptography;
using System.Text;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker.Security;

/// <summary>
/// A client that has logged in. Checks each request of the client with <see cref="IOperation.MissingPermission"/>. Each check
/// uses the current users and permissions.
/// </summary>
public sealed class Caller
{
    private readonly MessageBroker _access;

    internal Caller(MessageBroker access, Login login, IPAddress address) => (_access, Login, Address) = (access, login, address);

    /// <summary>The user, and how the client has authenticated.</summary>
    public Login Login { get; }

    /// <summary>The client's IP address.</summary>
    public IPAddress Address { get; }

    /// <summary>The user's current role; null if the login has ended.</summary>
    public UserRole? Role => Current?.Role;

    /// <summary>The user's limits. The guest has no limits.</summary>
    public ResourceLimits Limits =>
        Login.IsBuiltIn ? ResourceLimits.None : _access.Accounts.Latest.FindUser(Login.User)?.Limits ?? ResourceLimits.None;

    /// <summary>See <see cref="User.Tags"/>. The guest has no tags.</summary>
    public string? Tags => Login.IsBuiltIn ? null : _access.Accounts.Latest.FindUser(Login.User)?.Tags;

    /// <summary>A number that changes whenever a user, a permission or a token changes.</summary>
    public long RightsVersion => _access.Accounts.Latest.Version;

    private Rights? Current => _access.Accounts.Latest is var accounts && Login.RoleIn(accounts, _access.Clock) is { } role
        ? new Rights(Login.User, role, accounts)
        : null;

    /// <summary>
    /// The idempotency key as the cluster stores it: a hash of the user name and the client's key. Anyone who repeats a key gets
    /// the result of the first request, so users must not share keys. The guest's keys are stored unchanged.
    /// </summary>
    /// <param name="key">The key that the client has sent.</param>
    public byte[] KeyOf(byte[] key) =>
        Login.Method == LoginMethod.Guest ? key : SHA256.HashData([.. Encoding.UTF8.GetBytes(Login.User), 0, .. key]);

    /// <summary>A copy of this caller whose login survives a password change, as a connection to RabbitMQ does.</summary>
    public Caller ForConnection() =>
        Login.Method == LoginMethod.Password ? new Caller(_access, Login with { PasswordHash = null }, Address) : this;

    /// <summary>Adds the name of the user to a request, so that the log says who sent it.</summary>
    internal QueueRequest AsSender(in QueueRequest request) => request with { User = Login.User };

    /// <summary>
    /// Whether the client may publish with this <c>user_id</c>. Every user may use its own name. A user with the tag
    /// <c>impersonator</c> may use any name.
    /// </summary>
    public bool MayPublishAs(string user) => user == Login.User || Tags?.Split(',').Contains(UserRules.Impersonator) == true;

    /// <summary>Whether the client has a permission in a virtual host.</summary>
    public bool MayUse(uint virtualHost) => Current is { } rights && rights.MissingVirtualHost(virtualHost) is null;

    /// <summary>Whether the client may see the queues and exchanges of a virtual host.</summary>
    public bool MaySee(uint virtualHost) => Role >= UserRole.Monitor || MayUse(virtualHost);

    /// <summary>Whether the client has the read permission for a queue.</summary>
    public bool MayRead(QueueName queue) =>
        Current is { } rights && rights.Missing(Access.Read, "queue", queue.VirtualHost, queue.Utf8) is null;

    /// <summary>Whether the client has the configure permission for an exchange.</summary>
    public bool MayConfigureExchange(uint virtualHost, Utf8Text name) =>
        Current is { } rights && rights.Missing(Access.Configure, "exchange", virtualHost, name.Bytes) is null;

    /// <summary>Requires a role.</summary>
    /// <exception cref="ProblemException">The user lacks the role, or the login has ended.</exception>
    public ValueTask RequireAsync(UserRole role, CancellationToken cancellation) =>
        RequireAsync(role, static (rights, needed) => rights.MissingRole(needed), cancellation);

    /// <summary>Requires a permission in a virtual host.</summary>
    /// <exception cref="ProblemException">Access is denied.</exception>
    public ValueTask RequireVirtualHostAsync(uint virtualHost, CancellationToken cancellation) =>
        RequireAsync(virtualHost, static (rights, host) => rights.MissingVirtualHost(host), cancellation);

    /// <summary>Requires the read permission for a queue.</summary>
    /// <exception cref="ProblemException">Access is denied.</exception>
    public ValueTask RequireReadAsync(QueueName queue, CancellationToken cancellation) => RequireAsync(
        queue, static (rights, name) => rights.Missing(Access.Read, "queue", name.VirtualHost, name.Utf8), cancellation);

    /// <summary>Requires the permissions that an operation needs.</summary>
    /// <exception cref="ProblemException">Access is denied.</exception>
    internal async ValueTask RequireAsync(IOperation operation, CancellationToken cancellation)
    {
        Func<uint, QueueName?> queues = await _access.QueueIds.FindAsync(operation, cancellation);
        await RequireAsync(
            (operation, queues),
            static (rights, wanted) => wanted.operation.MissingPermission(rights with { SettledQueues = wanted.queues }),
            cancellation);
    }

    /// <summary>Requires the permissions that a request with one operation needs.</summary>
    /// <exception cref="ProblemException">Access is denied.</exception>
    internal ValueTask RequireAsync(in QueueRequest request, CancellationToken cancellation) =>
        Role == UserRole.Admin ? ValueTask.CompletedTask : RequireAsync(Request.Decode(request.Encoded), cancellation);

    /// <summary>Checks the permissions of a request with one operation, executes the request, and audits a change.</summary>
    /// <exception cref="ProblemException">Access is denied.</exception>
    /// <param name="consumer">The consumer that the request subscribes or cancels, or null.</param>
    internal async ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation)
    {
        await RequireAsync(request, cancellation);
        OperationResult result = await _access.Node.SubmitAsync(AsSender(request), consumer, cancellation);
        if (OperationTraits.Of(request.Kind).IsAudited)
        {
            _access.Audit.Record(this, Request.Decode(request.Encoded), result);
        }

        return result;
    }

    private ValueTask RequireAsync<T>(T wanted, Func<Rights, T, string?> findMissing, CancellationToken cancellation) =>
        Current is { } rights && findMissing(rights, wanted) is null ? ValueTask.CompletedTask
            : RequireWithNewestUsersAsync(wanted, findMissing, cancellation);

    private async ValueTask RequireWithNewestUsersAsync<T>(
        T wanted, Func<Rights, T, string?> findMissing, CancellationToken cancellation)
    {
        if (_access.Accounts.HasLeader)
        {
            await _access.Accounts.ReadAsync(cancellation);
        }

        Problem? problem = Current is not { } rights ? new Problem(Reason.NotAuthenticated, "the login has ended")
            : findMissing(rights, wanted) is { } missing ? new Problem(Reason.NotPermitted, missing)
            : null;
        if (problem is not null)
        {
            _access.Audit.RecordRefusal(Login.User, Address, problem);
            throw new ProblemException(problem);
        }
    }
}
