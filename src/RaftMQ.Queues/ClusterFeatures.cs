namespace RaftMQ.Queues;

/// <summary>
/// Names everything that depends on the cluster version (docs/decisions/0014). Other code reads a property of this type, and
/// never compares versions. So the old behaviour is easy to find, and to delete when its version is no longer supported.
/// </summary>
/// <param name="Version">The cluster version. Release 0.1.0 has version 1.</param>
public readonly record struct ClusterFeatures(int Version)
{
    public static ClusterFeatures Newest => new(2);

    /// <summary>
    /// Whether the state hash covers the version. Then a snapshot cannot be restored with a wrong version, and a node that
    /// applies entries with a wrong version has a different hash at once.
    /// </summary>
    public bool HashesVersion => Version >= 2;

    /// <summary>
    /// Whether an exchange loses its policy when it is deleted. In version 1, an exchange that waits for its cleanup can outlive
    /// its policy, and a snapshot would then name a missing policy.
    /// </summary>
    public bool DeletedExchangesHaveNoPolicy => Version >= 2;

    /// <summary>
    /// Whether due messages may exceed the limits of messages only by a twentieth, and always leave space for other virtual
    /// hosts. In version 1, due messages may use twice each limit, also that of the cluster.
    /// </summary>
    public bool LimitsDueMessages => Version >= 2;

    /// <summary>The steps of <see cref="Work"/> for each queue that is checked for a message, and does not get it.</summary>
    public int WorkOfRefusal => Version >= 2 ? Work.Refusal : 0;

    /// <summary>
    /// Whether the leader logs the routes of dead letters (<see cref="ForwardDeadLetters"/>). In version 1, the leader logs
    /// their headers (<see cref="RouteDeadLetters"/>), again for each copy and for each retry.
    /// </summary>
    public bool LeaderRoutesDeadLetters => Version >= 2;

    /// <summary>
    /// Whether a publish with an idempotency key stores its priority, time to live and deduplication id also as properties. A
    /// node of release 0.1.0 does not, and a retry must have the same bytes on every node. From version 2 on, these three
    /// properties do not count when a retry is compared, so a request of version 1 is still recognised.
    /// </summary>
    public bool KeyedPublishesHaveAllProperties => Version >= 2;

    /// <summary>
    /// Whether a follower tells the leader that it makes no progress. Release 0.1.0 cannot read such a status report.
    /// </summary>
    public bool ReportsStalls => Version >= 2;

    /// <summary>Whether a request may have a <see cref="Entries.Request.Fence"/>. Release 0.1.0 cannot read one.</summary>
    public bool HasFences => Version >= 2;

    /// <summary>
    /// Whether the leader announces its durable index, so that a follower can commit by itself. Release 0.1.0 cannot read such a
    /// message.
    /// </summary>
    public bool FollowersCommit => Version >= 2;

    /// <summary>
    /// Whether the only voter may deliver while it syncs. That needs <see cref="OpenRun.MarksRedelivered"/>, which release 0.1.0
    /// cannot read.
    /// </summary>
    public bool DeliversEarly => Version >= 2;

    /// <summary>
    /// Whether a batch may have a <see cref="ClientLabel"/>, and the end of a session <see cref="EndSession.HasBroken"/>. Release
    /// 0.1.0 can read neither.
    /// </summary>
    public bool NamesClients => Version >= 2;

    /// <summary>Whether passwords are hashed with Argon2id. Release 0.1.0 can verify only hashes of PBKDF2.</summary>
    public bool HashesWithArgon2 => Version >= 2;

    /// <summary>
    /// Whether consumers can share a prefetch (<see cref="SharePrefetch"/>, <see cref="Subscribe.Pool"/>). Release 0.1.0 cannot
    /// read such a request, so in version 1 a node gives each consumer the whole limit.
    /// </summary>
    public bool HasPrefetchPools => Version >= 2;

    /// <summary>
    /// Whether the due messages and dead letters that a full queue has refused are retried as soon as the queue has space. In
    /// version 1, only their timer retries them.
    /// </summary>
    public bool HasWaitingLists => Version >= 2;

    /// <summary>
    /// Whether the cluster serves MQTT (docs/decisions/0082). Release 0.1.0 can read neither <see cref="ClaimQueue"/> nor what
    /// follows it. From version 2 on, the name of the queue of retained messages is reserved.
    /// </summary>
    public bool HasMqtt => Version >= 2;

    /// <summary>The maximum number of users, and separately of permissions, of topic permissions and of tokens.</summary>
    public int MaxAccountsOfEach => Version >= 2 ? 100_000 : 10_000;

    /// <summary>
    /// Whether each change of the accounts counts a step of <see cref="Work"/> for every permission and token. From version 2 on,
    /// a change counts only the records that it visits.
    /// </summary>
    public bool CountsWorkForAllAccounts => Version < 2;

    /// <summary>Whether a publish may have a <see cref="Publish.Key"/>. Release 0.1.0 cannot read one.</summary>
    public bool HasMessageKeys => Version >= 2;

    /// <summary>Whether messages can move to another cluster. Release 0.1.0 cannot read <see cref="ImportMessages"/>.</summary>
    public bool ImportsMessages => Version >= 2;

    /// <summary>
    /// Whether a second declaration of a queue must repeat the arguments that only RaftMQ knows. RabbitMQ does not compare them,
    /// so only version 1 does.
    /// </summary>
    public bool ComparesOwnArguments => Version < 2;
}
