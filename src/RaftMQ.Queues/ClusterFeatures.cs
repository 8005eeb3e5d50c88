namespace RaftMQ.Queues;

/// <summary>
/// Names everything that depends on the cluster version (docs/decisions/0014). Other code reads a property of this type, and
/// never compares versions. So the old behaviour is easy to find, and to delete when its version is no longer supported.
/// </summary>
/// <param name="Version">The cluster version. Release 0.2.0 has version 2, and release 0.3.0 has version 3.</param>
public readonly record struct ClusterFeatures(int Version)
{
    public static ClusterFeatures Newest => new(3);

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

    /// <summary>Whether the header of a snapshot says where the terms began (docs/decisions/0004).</summary>
    public bool StoresTermStarts => Version >= 3;

    /// <summary>
    /// Whether an auto-delete queue that was just declared again survives the end of a broken connection.
    /// In version 2, it survives only the end of a run.
    /// </summary>
    public bool KeepsRedeclaredQueues => Version >= 3;

    /// <summary>
    /// Whether removed messages go to the trash (docs/decisions/0089), and whether its operations, limits and flags exist.
    /// </summary>
    public bool HasTrash => Version >= 3;

    /// <summary>Whether a <see cref="HashWeight"/> may be above 10,000.</summary>
    public bool HasLargeWeights => Version >= 3;

    /// <summary>Whether the nodes tell each other of the unroutable messages that they drop without a log entry.</summary>
    public bool ReportsUnroutable => Version >= 3;

    /// <summary>
    /// Whether a retry never comes before its delay: jitter adds time, and the default maximum cuts no delay or factor that
    /// was set. In version 2, jitter subtracts up to a quarter.
    /// </summary>
    public bool KeepsRetryDelays => Version >= 3;

    /// <summary>Whether <see cref="Publish.DeliveryTimeMs"/> exists.</summary>
    public bool HasDeliveryTimes => Version >= 3;

    /// <summary>
    /// Whether <see cref="PrefetchMode.Credit"/>, <see cref="PrefetchMode.Drain"/> and <see cref="Settle.Notes"/> exist.
    /// </summary>
    public bool HasCredit => Version >= 3;

    /// <summary>
    /// Whether every node can read a policy with <see cref="SettingTable.PlacementTag"/> or
    /// <see cref="SettingTable.MuteWarnings"/>.
    /// </summary>
    public bool KnowsNewPolicyKeys => Version >= 3;

    /// <summary>Whether nodes probe their links, and name their process in a handshake (docs/decisions/0088).</summary>
    public bool ProbesLinks => Version >= 3;

    /// <summary>Whether <see cref="ReportLostResults"/> exists.</summary>
    public bool ReportsLostResults => Version >= 3;

    /// <summary>Whether <see cref="SetUser.RemovesTags"/> exists. In version 2, a user who has got tags keeps some.</summary>
    public bool RemovesTags => Version >= 3;

    /// <summary>Whether every node knows the parameter <c>dryRun</c> (docs/decisions/0090).</summary>
    public bool HasPreviews => Version >= 3;

    /// <summary>Whether every node can check a password against a hash of Mosquitto.</summary>
    public bool ReadsMosquittoHashes => Version >= 3;

    /// <summary>
    /// Whether ready messages and MQTT sessions can move to or from another cluster (docs/decisions/0084). Version 2 has neither
    /// <see cref="LeaseMessages"/> nor the operations on sessions. Its <see cref="ImportMessages"/> refuses a ready message for
    /// an ordinary queue, and cannot read the copy of a retained message.
    /// </summary>
    public bool MigratesEverything => Version >= 3;
}
