namespace RaftMQ.Queues.DeadLetters;

/// <summary>
/// Only old logs have this predecessor of <see cref="ForwardDeadLetters"/>. It holds the headers of the dead letters, and each
/// node finds their routes. The operation belongs to no run.
/// </summary>
/// <param name="Letters">1 to 256 dead letters, as <see cref="QueueEngine.DeadLettersWithoutHeaders"/> lists them. A dead letter
/// that is not next in its queue is skipped, so the operation is idempotent.</param>
public readonly record struct RouteDeadLetters(IReadOnlyList<DeadLetterHeaders> Letters)
    : IOperation<RouteDeadLetters>, IAdminOperation
{
    public OperationKind Kind => OperationKind.RouteDeadLetters;

    static OperationTraits IOperation<RouteDeadLetters>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Moves.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Letters.Count);
        foreach (DeadLetterHeaders letter in Letters)
        {
            writer.Number(letter.Queue);
            writer.UInt64(letter.Position);
            writer.Number(letter.Properties.Length);
            writer.Bytes(letter.Properties.Span);
        }
    }

    static RouteDeadLetters IOperation<RouteDeadLetters>.Read(ref PayloadReader reader)
    {
        var letters = new DeadLetterHeaders[reader.Number(ForwardDeadLetters.MaxRoutes)];
        for (int i = 0; i < letters.Length && reader.IsValid; i++)
        {
            letters[i] = new DeadLetterHeaders(
                reader.SmallNumber(), reader.UInt64(), reader.Bytes((int)reader.Number(MessageContent.MaxPropertyBytes)));
        }

        return new RouteDeadLetters(letters);
    }
}
