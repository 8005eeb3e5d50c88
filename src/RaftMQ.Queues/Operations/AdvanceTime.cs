using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Rules;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Handles the deadlines that have passed at the log time of the entry, such as expired leases and messages. Also continues work
/// that earlier requests left unfinished.
/// </summary>
public readonly record struct AdvanceTime : IOperation<AdvanceTime>
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.AdvanceTime;

    static OperationTraits IOperation<AdvanceTime>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    bool IOperation.NeedsSpace => false;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Time.Execute();

    void IOperation.Write(PayloadWriter writer)
    {
    }

    static AdvanceTime IOperation<AdvanceTime>.Read(ref PayloadReader reader) => default;
}
