namespace RaftMQ.Queues.Apply;

/// <summary>
/// Opens a run of a node and ends the previous run, if <paramref name="Former"/> is still the last run of that node.
/// </summary>
/// <param name="Former">The id of the node's last run, or 0 if the node never had a run.</param>
/// <param name="Nonce">A value that the process chose, to recognise its own run.</param>
public readonly record struct OpenRun(uint Node, uint Former, ulong Nonce) : IOperation<OpenRun>, IAdminOperation
{
    /// <inheritdoc cref="NodeRunInfo.LostAfterMs"/>
    public uint LostAfterMs { get; init; }

    /// <summary>
    /// Whether the former run may have made deliveries whose entries are lost. If that run has not ended, the request then sets
    /// the <see cref="RedeliveryWatermark"/>.
    /// </summary>
    public bool MarksRedelivered { get; init; }

    public OperationKind Kind => OperationKind.OpenRun;

    static OperationTraits IOperation<OpenRun>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Runs.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Node);
        writer.Number(Former);
        writer.UInt64(Nonce);
        writer.Number(LostAfterMs);
        if (MarksRedelivered)
        {
            writer.Flag(true);
        }
    }

    static OpenRun IOperation<OpenRun>.Read(ref PayloadReader reader)
    {
        OpenRun open = new(reader.SmallNumber(), reader.SmallNumber(), reader.UInt64()) { LostAfterMs = reader.SmallNumber() };
        if (reader.IsAtEnd)
        {
            return open;
        }

        // The request is alone in its entry, so a further byte belongs to it.
        reader.Require(reader.Flag());
        return open with { MarksRedelivered = true };
    }
}
