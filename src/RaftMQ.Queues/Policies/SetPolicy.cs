namespace RaftMQ.Queues.Policies;

/// <summary>Adds a policy, or replaces the policy with the same name.</summary>
public readonly record struct SetPolicy(Policy Policy) : IOperation<SetPolicy>
{
    /// <summary>
    /// The largest policy (name, pattern and keys, in bytes) that a node with a full disk accepts. Small policies must pass,
    /// because a policy can free space (src/RaftMQ.Storage/README.md#full-disks).
    /// </summary>
    private const int MaxBytesOnFullDisk = 512;

    public OperationKind Kind => OperationKind.SetPolicy;

    static OperationTraits IOperation<SetPolicy>.Traits => new(Placement.InRun, KeyedResult: ResultKind.Changed, IsAudited: true);

    SpaceDemand IOperation.Stores => Policy.Name.Bytes.Length + Policy.TextBytes > MaxBytesOnFullDisk
        ? SpaceDemand.Definition : SpaceDemand.Bookkeeping(SnapshotSize.Policy);

    uint IOperation.ChargedVirtualHost => Policy.VirtualHost;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) =>
        (Policy.IsOperator ? rights.MissingRole(UserRole.Admin) : rights.MissingToSetPolicies(Policy.VirtualHost))
        ?? (Policy.Alternate is { } alternate ? rights.MissingToForward(Policy.VirtualHost, alternate, routingKey: null) : null)
        ?? (Policy.Settings.DeadLetters is { } target
            ? rights.MissingToForward(Policy.VirtualHost, target.Exchange, target.RoutingKey)
            : null)
        ?? (Policy.MayForwardTopics ? rights.MissingToForwardAllTopics(Policy.VirtualHost) : null);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{Policy.Name} for {Policy.Pattern}: {Policy.Settings}", Policy.VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Policies.Execute(this);

    void IOperation.Write(PayloadWriter writer) => Policy.Write(writer);

    static SetPolicy IOperation<SetPolicy>.Read(ref PayloadReader reader) => new(Policy.Read(ref reader));
}
