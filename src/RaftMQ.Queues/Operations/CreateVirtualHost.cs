using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Rules;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Creates a virtual host with its predefined exchanges. If the virtual host exists, only its default queue type may change.
/// </summary>
public readonly record struct CreateVirtualHost(Utf8Text Name) : IOperation<CreateVirtualHost>
{
    /// <summary>
    /// The new <see cref="VirtualHostInfo.DefaultQueueType"/>: classic or quorum. The value Native keeps the current default
    /// type.
    /// </summary>
    public QueueType DefaultQueueType { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.CreateVirtualHost;

    static OperationTraits IOperation<CreateVirtualHost>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: true);

    bool IOperation.NeedsSpace => true;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Name.ToString(), null, result.Declared.IsNew);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Hosts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Text(Name);
        writer.Number((long)DefaultQueueType);
    }

    static CreateVirtualHost IOperation<CreateVirtualHost>.Read(ref PayloadReader reader) =>
        new(reader.Text()) { DefaultQueueType = (QueueType)reader.Number((long)QueueType.Quorum) };

    /// <summary>Returns a copy of a new or existing virtual host, with the default queue type of this operation.</summary>
    internal VirtualHostInfo ApplyTo(VirtualHostInfo host) =>
        DefaultQueueType == QueueType.Native ? host : host with { DefaultQueueType = DefaultQueueType };
}
