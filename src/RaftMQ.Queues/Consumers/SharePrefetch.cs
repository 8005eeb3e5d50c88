namespace RaftMQ.Queues.Consumers;

/// <summary>
/// Sets how many messages the consumers of a prefetch pool may hold together (src/RaftMQ.Queues/README.md#prefetch-pools). A pool
/// exists only while it has consumers.
/// </summary>
/// <param name="Pool">The id of the pool within the sender's run, from 1.</param>
/// <param name="Messages">The new limit, up to 65,535; 0 for no limit.</param>
public readonly record struct SharePrefetch(uint Pool, int Messages) : IOperation<SharePrefetch>
{
    /// <summary>
    /// The id of a consumer that joins the pool with the messages that it holds; 0 for none. A consumer never changes its pool.
    /// </summary>
    public uint Consumer { get; init; }

    public OperationKind Kind => OperationKind.SharePrefetch;

    static OperationTraits IOperation<SharePrefetch>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // No permission is needed, because a connection can only refer to its own consumers.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Subscribing.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Pool);
        writer.Number(Messages);
        writer.Number(Consumer);
    }

    static SharePrefetch IOperation<SharePrefetch>.Read(ref PayloadReader reader)
    {
        var share = new SharePrefetch(reader.SmallNumber(), (int)reader.Number(Subscribe.MaxPrefetch));
        reader.Require(share.Pool != 0);
        return share with { Consumer = reader.SmallNumber() };
    }
}
