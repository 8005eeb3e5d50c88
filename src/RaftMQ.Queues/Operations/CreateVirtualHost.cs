namespace RaftMQ.Queues.Operations;

/// <summary>
/// Creates a virtual host with its predefined exchanges. If the virtual host exists, only its default queue type, its description
/// and its tags may change.
/// </summary>
public readonly record struct CreateVirtualHost(Utf8Text Name) : IOperation<CreateVirtualHost>
{
    /// <summary>The new <see cref="VirtualHostInfo.DefaultQueueType"/>; null keeps the current type.</summary>
    public QueueType? DefaultQueueType { get; init; }

    /// <summary>The new <see cref="VirtualHostInfo.Description"/>; null keeps the current description.</summary>
    public string? Description { get; init; }

    /// <summary>The new <see cref="VirtualHostInfo.Tags"/>; null keeps the current tags.</summary>
    public string? Tags { get; init; }

    public OperationKind Kind => OperationKind.CreateVirtualHost;

    static OperationTraits IOperation<CreateVirtualHost>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Definition;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Name.ToString(), null, result.Declared.IsNew);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Hosts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Text(Name);
        writer.Number((long?)DefaultQueueType + 1 ?? 0);
        writer.OptionalString(Description);
        writer.OptionalString(Tags);
    }

    static CreateVirtualHost IOperation<CreateVirtualHost>.Read(ref PayloadReader reader) => new(reader.Text())
    {
        DefaultQueueType = VirtualHostInfo.ReadQueueType(ref reader),
        Description = reader.Flag() ? reader.String(VirtualHostInfo.MaxDescriptionBytes) : null,
        Tags = reader.Flag() ? reader.String() : null,
    };

    internal VirtualHostInfo ApplyTo(VirtualHostInfo host) => host with
    {
        DefaultQueueType = DefaultQueueType ?? host.DefaultQueueType,
        Description = Description ?? host.Description,
        Tags = Tags ?? host.Tags,
    };
}
