namespace RaftMQ.Queues;

/// <summary>
/// Names every rule that depends on the cluster version. Other code reads a property of this type, and never compares versions.
/// No property is ever deleted, because the log of every release must give the same state again. A leader accepts no request
/// below version 4, so only apply reads the properties of versions 2 to 4.
/// </summary>
/// <param name="Version">The cluster version. Release 0.1.0 has version 1, release 0.2.0 has version 2, and so on.</param>
public readonly record struct ClusterFeatures(int Version)
{
    public static ClusterFeatures Newest => new(5);

    // Version 5

    /// <summary>Whether a headers exchange compares a string and a byte array by their content, as RabbitMQ does.</summary>
    public bool MatchesHeadersByContent => Version >= 5;

    /// <summary>
    /// Whether the group and the priority of a strict publish act or are refused, and whether its known deduplication id also
    /// keeps it from the queues without a window.
    /// </summary>
    public bool ObeysStrictOptions => Version >= 5;

    /// <summary>Whether an MQTT session without an expiry of its own stays until others need its room.</summary>
    public bool HasOpenEndedSessions => Version >= 5;

    /// <summary>
    /// Whether messages are packed only if that frees memory. In version 4, packing can take the state beyond its limit.
    /// </summary>
    public bool PacksOnlyWithGain => Version >= 5;

    /// <summary>
    /// Whether deliveries and restores leave room to the publishers and the trash, and whether
    /// <see cref="Request.IsPartOfRestore"/> exists. In version 4, both can make the trash evict.
    /// </summary>
    public bool SparesRoom => Version >= 5;

    /// <summary>Whether a snapshot has only <see cref="BlockScrubber">scrubbed</see> blocks.</summary>
    public bool ScrubsBlocks => Version >= 5;

    /// <summary>Whether the trash takes the messages of a queue that is not durable.</summary>
    public bool TrashesTransientQueues => Version >= 5;

    /// <summary>The dialect of new policies, and of the permissions that apply checks for MQTT.</summary>
    public Dialect Dialect => Version >= 5 ? Dialect.RabbitMq : Dialect.Version4;

    /// <summary>Whether <see cref="Binding.Maker"/> exists.</summary>
    public bool RemembersMakersOfBindings => Version >= 5;

    /// <summary>Whether <see cref="User.CreatedAfterTrash"/> exists.</summary>
    public bool DatesUsers => Version >= 5;

    // Version 4

    /// <summary>Whether long queues are packed into blocks (src/RaftMQ.Queues/README.md#packed-blocks).</summary>
    public bool PacksMessages => Version >= 4;

    /// <summary>Whether the trash takes deleted virtual hosts and exchanges (<see cref="TrashedDefinitions"/>).</summary>
    public bool TrashesDefinitions => Version >= 4;

    /// <summary>Whether the trash follows its <see cref="EvictionOrder"/>. Version 3 evicts the oldest entry.</summary>
    public bool EvictsByGain => Version >= 4;

    /// <summary>Whether an entry of the trash remembers that it was kept before its eviction.</summary>
    public bool MarksEvictions => Version >= 4;

    /// <summary>Whether a permanent purge or deletion also erases the earlier entries of its queue from the trash.</summary>
    public bool ErasesEarlierEntries => Version >= 4;

    /// <summary>Whether <see cref="Transaction.UsesHeadroom"/> and <see cref="Transaction.IsPipelined"/> exist.</summary>
    public bool HasHeadroom => Version >= 4;

    /// <summary>Whether <see cref="AdminGuard"/> and <see cref="Accounts.HasLostAdminPassword"/> exist.</summary>
    public bool GuardsAdmins => Version >= 4;

    /// <summary>
    /// Whether an MQTT session keeps every message that its client would get with QoS 1 or 2. In version 3, an offline session
    /// gets only persistent messages, and every session has a length limit.
    /// </summary>
    public bool KeepsSessionMessages => Version >= 4;

    /// <summary>Whether a queue parks any number of messages by default. In version 3, the default limit is 10,000.</summary>
    public bool ParksWithoutLimit => Version >= 4;

    /// <summary>
    /// Whether the trash takes what the engine drops unasked (<see cref="Removal.IsRoutine"/>), and whether
    /// <see cref="Publish.GoesToTrash"/> exists.
    /// </summary>
    public bool TrashesDrops => Version >= 4;

    /// <summary>Whether <see cref="CreateVirtualHost.IsProtected"/> exists.</summary>
    public bool ProtectsVirtualHosts => Version >= 4;

    /// <summary>Whether a strict publish is refused if no queue on its route would remember its deduplication id.</summary>
    public bool RefusesIdleIds => Version >= 4;

    /// <summary>Whether a second declaration of a queue applies the new values of the arguments that only RaftMQ knows.</summary>
    public bool RedeclaresOwnArguments => Version >= 4;

    /// <summary>Whether <see cref="RecordImport"/> exists.</summary>
    public bool RecordsImports => Version >= 4;

    /// <summary>Whether a due will is withdrawn if its user was deleted, or may no longer publish it.</summary>
    public bool ChecksWills => Version >= 4;

    /// <summary>Whether <see cref="SettleOutcome.Continue"/> and <see cref="SettleOutcome.Recall"/> exist.</summary>
    public bool ContinuesGroups => Version >= 4;

    /// <summary>
    /// Whether a headers exchange counts <see cref="Work"/> only for the bindings that its index finds. Version 3 compares a
    /// message with all bindings.
    /// </summary>
    public bool IndexesHeaders => Version >= 4;

    // Version 3

    /// <summary>
    /// Whether <see cref="CopyRetained"/> skips the topics that cannot match. Version 2 visits all topics that begin with the
    /// filter's text before its first wildcard.
    /// </summary>
    public bool SkipsRetainedBranches => Version >= 3;

    /// <summary>
    /// Whether a queue of MQTT gets only the messages that a client wants and may read, and whether
    /// <see cref="SettleOutcome.Skip"/> and <see cref="SettleOutcome.PassOn"/> exist. In version 2, the bindings alone decide.
    /// </summary>
    public bool ChoosesRecipients => Version >= 3;

    /// <summary>
    /// Whether a session remembers which retained messages it is owed (<see cref="ChangeFilter.Retained"/>). In version 2, the
    /// node remembers that, and newer messages can overtake the retained ones.
    /// </summary>
    public bool ScansRetained => Version >= 3;

    /// <summary>
    /// Whether a claim has an age (<see cref="ClaimQueue.ArrivedMs"/>) and first sends the due wills of its client, and whether
    /// <see cref="Publish.IsUnfenced"/> exists. In version 2, the order in the log decides.
    /// </summary>
    public bool OrdersConnects => Version >= 3;

    /// <summary>
    /// Whether only an outage postpones the expiry of an MQTT session (<see cref="AdvanceTime.OutageMs"/>). In version 2, the
    /// expiry begins again with each leader.
    /// </summary>
    public bool SubtractsOutages => Version >= 3;

    /// <summary>
    /// Whether an auto-delete queue that was just declared again survives the end of a broken connection.
    /// In version 2, it survives only the end of a run.
    /// </summary>
    public bool KeepsRedeclaredQueues => Version >= 3;

    /// <summary>
    /// Whether removed messages go to the trash (src/RaftMQ.Queues/README.md#trash), and whether its operations, limits and flags
    /// exist.
    /// </summary>
    public bool HasTrash => Version >= 3;

    /// <summary>Whether a <see cref="HashWeight"/> may be above 10,000.</summary>
    public bool HasLargeWeights => Version >= 3;

    /// <summary>
    /// Whether a retry never comes before its delay: jitter adds time, and the default maximum cuts no delay or factor that
    /// was set. In version 2, jitter subtracts up to a quarter.
    /// </summary>
    public bool KeepsRetryDelays => Version >= 3;

    /// <summary>
    /// Whether ready messages and MQTT sessions can move to or from another cluster
    /// (src/RaftMQ.Migration/README.md#between-clusters). Version 2 has neither <see cref="LeaseMessages"/> nor the operations on
    /// sessions. Its <see cref="ImportMessages"/> refuses a ready message for an ordinary queue, and cannot read the copy of a
    /// retained message.
    /// </summary>
    public bool MigratesEverything => Version >= 3;

    // Version 2

    /// <summary>
    /// Whether the state hash covers the version. Then a snapshot cannot be restored with a wrong version, and a node that
    /// applies entries with a wrong version has a different hash at once.
    /// </summary>
    public bool HashesVersion => Version >= 2;

    /// <summary>Whether an exchange loses its policy when it is deleted. In version 1, it keeps it until its cleanup.</summary>
    public bool DeletedExchangesHaveNoPolicy => Version >= 2;

    /// <summary>
    /// Whether due messages may exceed the limits of messages only by a twentieth, and always leave space for other virtual
    /// hosts. In version 1, due messages may use twice each limit, also that of the cluster.
    /// </summary>
    public bool LimitsDueMessages => Version >= 2;

    /// <summary>The steps of <see cref="Work"/> for each queue that is checked for a message, and does not get it.</summary>
    public int WorkOfRefusal => Version >= 2 ? Work.Refusal : 0;

    /// <summary>
    /// Whether the comparison of a repeated publish leaves out the properties that repeat its priority, time to live and
    /// deduplication id. Version 1 has stored no such properties, so its remembered keys still match.
    /// </summary>
    public bool IgnoresRepeatedOptions => Version >= 2;

    /// <summary>
    /// Whether the due messages and dead letters that a full queue has refused are retried as soon as the queue has space. In
    /// version 1, only their timer retries them.
    /// </summary>
    public bool HasWaitingLists => Version >= 2;

    /// <summary>Whether the name of the queue of retained messages is reserved.</summary>
    public bool HasMqtt => Version >= 2;

    /// <summary>The maximum number of users, and separately of permissions, of topic permissions and of tokens.</summary>
    public int MaxAccountsOfEach => Version >= 2 ? Accounts.MaxOfEach : 10_000;

    /// <summary>
    /// Whether each change of the accounts counts a step of <see cref="Work"/> for every permission and token. From version 2 on,
    /// a change counts only the records that it visits.
    /// </summary>
    public bool CountsWorkForAllAccounts => Version < 2;

    /// <summary>Whether a second declaration of a queue must repeat the arguments that only RaftMQ knows.</summary>
    public bool ComparesOwnArguments => Version < 2;
}
