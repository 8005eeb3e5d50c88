namespace RaftMQ.Queues.Exchanges;

/// <summary>
/// Adds or removes a binding, which routes messages from an exchange to a queue or to another exchange. The operation is
/// idempotent: adding an existing binding or removing a missing binding changes nothing.
/// </summary>
/// <param name="RoutingKey">The routing key, or the pattern for a topic exchange.</param>
public readonly record struct Bind(uint VirtualHost, Utf8Text Exchange, Utf8Text Target, Utf8Text RoutingKey) : IOperation<Bind>
{
    /// <summary>The maximum size of <see cref="Arguments"/>, in bytes.</summary>
    public const int MaxArgumentBytes = 16 * 1024;

    /// <summary>The most <see cref="Parts"/> of a binding that a consumer may make on a full disk.</summary>
    private const int SmallParts = 10;

    public bool ToExchange { get; init; }

    /// <summary>
    /// For a headers exchange: the headers to match, and <c>x-match</c>, which says whether a message needs all of the headers or
    /// any one. At most 16 KiB.
    /// </summary>
    public FieldTable Arguments { get; init; }

    public bool Removes { get; init; }

    /// <summary>The id of the requesting session within the sender's run; 0 for none.</summary>
    public uint Session { get; init; }

    /// <summary>The number of words in the routing key plus the number of arguments. Each part takes extra memory.</summary>
    public int Parts => PartsOf(RoutingKey, Arguments);

    public OperationKind Kind => OperationKind.Bind;

    static OperationTraits IOperation<Bind>.Traits => new(Placement.InRun, KeyedResult: ResultKind.Changed, IsAudited: true);

    SpaceDemand IOperation.Stores => Removes ? SpaceDemand.Nothing
        : Parts <= SmallParts ? SpaceDemand.Declaration() : SpaceDemand.Definition;

    uint IOperation.ChargedVirtualHost => VirtualHost;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) =>
        rights.Missing(Access.Write, ToExchange ? "exchange" : "queue", VirtualHost, Target.Bytes)
        ?? rights.MissingOnExchange(Access.Read, VirtualHost, Exchange)
        ?? (Removes ? rights.MissingTopic(Access.Read, VirtualHost, Exchange, RoutingKey)
            : rights.MissingToBind(VirtualHost, Exchange, RoutingKey))
        ?? (ToExchange && !Removes ? rights.MissingToForward(VirtualHost, Target, routingKey: null) : null);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{Exchange} to {Target} with \"{RoutingKey}\"", VirtualHost, result.Changed.HasEffect)
        {
            Action = Removes ? "unbind" : null,
        };

    RequestResult IOperation.Execute(RequestRules rules) => rules.Topology.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Exchange);
        writer.Text(Target);
        writer.Text(RoutingKey);
        writer.Flag(ToExchange);
        writer.Table(Arguments);
        writer.Flag(Removes);
        writer.Number(Session);
    }

    internal static int PartsOf(Utf8Text routingKey, FieldTable arguments)
    {
        int parts = routingKey.Bytes.Span.Count((byte)'.') + 1;
        foreach (Field _ in arguments)
        {
            parts++;
        }

        return parts;
    }

    static Bind IOperation<Bind>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Text(), reader.Text(), reader.Text())
        {
            ToExchange = reader.Flag(),
            Arguments = new FieldTable(reader.Bytes((int)reader.Number(MaxArgumentBytes))),
            Removes = reader.Flag(),
            Session = reader.SmallNumber(),
        };
}
