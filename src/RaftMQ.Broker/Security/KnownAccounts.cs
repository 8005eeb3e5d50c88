using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker.Security;

/// <summary>
/// The users as this node knows them. What they permit costs no message between nodes. Before
/// something is refused, the node asks the cluster, so a new permission works at once on all nodes.
/// </summary>
/// <param name="queues">The node.</param>
/// <param name="adminPasswordHash">See <see cref="AccessOptions.AdminPasswordHash"/>.</param>
/// <param name="audit">Is told of the first administrator.</param>
internal sealed class KnownAccounts(IQueueService queues, string? adminPasswordHash, AuditLog audit)
{
    /// <summary>
    /// How long after it was last caught up a node trusts its state. A node that is cut off, or
    /// replays its log, may know users that were removed.
    /// </summary>
    private const int TrustedMs = 1_000;

    private readonly Lock _gate = new();
    private volatile Accounts _read = Accounts.Empty;

    /// <summary>The newest that this node has seen. Never waits.</summary>
    public Accounts Latest
    {
        get
        {
            (Accounts applied, Accounts read) = (queues.Status.Accounts, _read);
            return applied.Version >= read.Version ? applied : read;
        }
    }

    /// <summary>Whether <see cref="Latest"/> is recent enough to let a client in.</summary>
    public bool IsRecent => queues.Status is var status
        && (status.IsCaughtUp || Environment.TickCount64 - status.CaughtUpAtMs < TrustedMs);

    /// <summary>Whether the node knows a leader that it could ask.</summary>
    public bool HasLeader => queues.Status.Leader is not null;

    /// <summary>Asks the cluster. If it lacks its first administrator, creates it.</summary>
    /// <exception cref="ProblemException">The cluster cannot answer now.</exception>
    public async ValueTask<Accounts> ReadAsync(CancellationToken cancellation)
    {
        Accounts accounts = await ReadAsync(state => state.Accounts, cancellation);
        if (adminPasswordHash is not null && !accounts.HasHadFirstAdmin)
        {
            var admin = new SetUser(User.FirstAdmin, UserCondition.IfFirstAdmin)
            {
                Role = UserRole.Admin,
                PasswordHash = adminPasswordHash,
            };
            if ((await queues.SubmitAsync(QueueRequest.Of(admin), cancellation)).Reply.Declared.IsNew)
            {
                audit.RecordFirstAdmin();
            }

            accounts = await ReadAsync(state => state.Accounts, cancellation);
        }

        lock (_gate)
        {
            _read = accounts.Version > _read.Version ? accounts : _read;
        }

        return accounts;
    }

    /// <summary>Reads the state. The read is linearizable.</summary>
    /// <exception cref="ProblemException">The cluster cannot answer now.</exception>
    public async ValueTask<TValue> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation)
    {
        ReadResult<TValue> result = await queues.ReadAsync(read, cancellation);
        cancellation.ThrowIfCancellationRequested();
        NodeStatus status = queues.Status;
        if (result.Outcome == RequestOutcome.Replied)
        {
            return result.Value!;
        }

        // The request of the client has not begun, so its outcome is never unknown.
        Problem problem = result.Outcome == RequestOutcome.OutcomeUnknown ? Outcomes.NoLeader(status)
            : Outcomes.ProblemOf(new OperationResult(result.Outcome, result.Leader) { Limit = result.Limit }, "", status)!;
        throw new ProblemException(problem with { IsOfAccessCheck = true });
    }
}
