namespace RaftMQ.Queues.VirtualHosts;

/// <summary>
/// Creates a virtual host with its predefined exchanges. If the virtual host exists, only its default queue type, its
/// description, its tags and its protection may change.
/// </summary>
public readonly record struct CreateVirtualHost(Utf8Text Name) : IOperation<CreateVirtualHost>
{
    /// <summary>The new <see cref="VirtualHostInfo.DefaultQueueType"/>; null keeps the current type.</summary>
    public QueueType? DefaultQueueType { get; init; }

    /// <summary>The new <see cref="VirtualHostInfo.Description"/>; null keeps the current description.</summary>
    public string? Description { get; init; }

    /// <summary>The new <see cref="VirtualHostInfo.Tags"/>; null keeps the current tags.</summary>
    public string? Tags { get; init; }

    /// <summary>
    /// The new <see cref="VirtualHostInfo.IsProtected"/>; null keeps the current value. Needs
    /// <see cref="ClusterFeatures.ProtectsVirtualHosts"/>.
    /// </summary>
    public bool? IsProtected { get; init; }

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
        writer.Flags(Tags is not null, IsProtected is not null);
        if (Tags is not null)
        {
            writer.String(Tags);
        }

        if (IsProtected is { } isProtected)
        {
            writer.Flag(isProtected);
        }
    }

    static CreateVirtualHost IOperation<CreateVirtualHost>.Read(ref PayloadReader reader)
    {
        var create = new CreateVirtualHost(reader.Text())
        {
            DefaultQueueType = VirtualHostInfo.ReadQueueType(ref reader),
            Description = reader.Flag() ? reader.String(VirtualHostInfo.MaxDescriptionBytes) : null,
        };
        (bool hasTags, bool hasProtection) = reader.Flags();
        return create with { Tags = hasTags ? reader.String() : null, IsProtected = hasProtection ? reader.Flag() : null };
    }

    internal VirtualHostInfo ApplyTo(VirtualHostInfo host) => host with
    {
        DefaultQueueType = DefaultQueueType ?? host.DefaultQueueType,
        Description = Description ?? host.Description,
        Tags = Tags ?? host.Tags,
        IsProtected = IsProtected ?? host.IsProtected,
    };
}
