namespace RaftMQ.Queues.DeadLetters;

/// <summary>
/// Sends dead letters and due messages whose route depends on their headers. The engine does not keep headers in memory. So the
/// leader reads the headers from its log, finds the routes, and proposes them with this operation
/// (src/RaftMQ.Queues/README.md#dead-letters). The size of the entry does not depend on the headers. The operation belongs to no
/// run.
/// </summary>
/// <param name="Routes">At most 256 routes. A dead letter that is not next in its queue is skipped, so the operation is
/// idempotent.</param>
public readonly record struct ForwardDeadLetters(IReadOnlyList<DeadLetterRoute> Routes)
    : IOperation<ForwardDeadLetters>, IAdminOperation
{
    public const int MaxRoutes = 256;

    public OperationKind Kind => OperationKind.ForwardDeadLetters;

    static OperationTraits IOperation<ForwardDeadLetters>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Moves.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Routes.Count);
        foreach (DeadLetterRoute route in Routes)
        {
            route.Write(writer);
        }
    }

    static ForwardDeadLetters IOperation<ForwardDeadLetters>.Read(ref PayloadReader reader)
    {
        List<DeadLetterRoute> routes = [];
        for (long count = reader.Number(MaxRoutes); count > 0 && reader.IsValid; count--)
        {
            routes.Add(DeadLetterRoute.Read(ref reader));
        }

        return new ForwardDeadLetters(routes);
    }
}

/// <summary>The route of a dead letter that waits in a queue.</summary>
/// <param name="Targets">The ids of the queues on the route, ascending. If one of these queues was deleted meanwhile, the dead
/// letter waits for a new route.</param>
public sealed record DeadLetterRoute(uint Queue, ulong Position, IReadOnlyList<uint> Targets)
{
    /// <summary>
    /// The <see cref="DeadLetterTarget.Fingerprint"/> with which the route was found. If the queue has another dead-letter target
    /// by now, the dead letter waits for a new route.
    /// </summary>
    public uint TargetFingerprint { get; init; }

    /// <summary>The <see cref="Work"/> that the leader has spent on the route. The virtual host pays for this work.</summary>
    public long Steps { get; init; }

    /// <summary>How long the delay queues on the route hold the message; 0 if the route has none.</summary>
    public long DelayMs { get; init; }

    /// <summary>The work of finding the route, and of sending the dead letter along it.</summary>
    internal long StepsWithCopies => Steps + ((long)Targets.Count * (Work.Copy + Work.Queue));

    internal void Write(PayloadWriter writer)
    {
        writer.Number(Queue);
        writer.UInt64(Position);
        writer.Number(Targets.Count);
        foreach (uint target in Targets)
        {
            writer.Number(target);
        }

        writer.UInt32(TargetFingerprint);
        writer.Number(Steps);
        writer.Number(DelayMs);
    }

    internal static DeadLetterRoute Read(ref PayloadReader reader)
    {
        uint queue = reader.SmallNumber();
        ulong position = reader.UInt64();
        List<uint> targets = [];
        for (long count = reader.Number(int.MaxValue); count > 0 && reader.IsValid; count--)
        {
            targets.Add(reader.SmallNumber());
            reader.Require(targets.Count == 1 || targets[^2] < targets[^1]);
        }

        return new DeadLetterRoute(queue, position, targets)
        {
            TargetFingerprint = reader.UInt32(),
            Steps = reader.Number(uint.MaxValue),
            DelayMs = reader.Number(Message.MaxTimeMs),
        };
    }
}

/// <summary>A dead letter that waits in its queue, with its headers.</summary>
/// <param name="Properties">The <see cref="MessageContent.Properties"/> of the dead letter.</param>
public readonly record struct DeadLetterHeaders(uint Queue, ulong Position, ReadOnlyMemory<byte> Properties);
