namespace RaftMQ.Queues.Exchanges;

/// <summary>The settings of an exchange. They never change.</summary>
public readonly record struct ExchangeSettings(ExchangeType Type)
{
    /// <summary>The maximum size of <see cref="Arguments"/>, in bytes.</summary>
    public const int MaxArgumentBytes = 16 * 1024;

    private const int InternalBit = 1;
    private const int DurableBit = 2;
    private const int TransientBit = 4;

    /// <summary>Whether the exchange is deleted when the last binding from it is removed.</summary>
    public bool AutoDelete { get; init; }

    /// <summary>Whether only other exchanges may send messages to this exchange.</summary>
    public bool IsInternal { get; init; }

    /// <summary>The exchange that gets a message if no binding of this exchange matches. Empty for none.</summary>
    public Utf8Text Alternate { get; init; }

    /// <summary>
    /// Whether a RabbitMQ client declared the exchange as durable. The flag has no effect, except that later declarations must
    /// have the same value. Null matches both true and false.
    /// </summary>
    public bool? Durable { get; init; }

    /// <summary>The arguments as a RabbitMQ client wrote them. Later declarations may have different arguments.</summary>
    public FieldTable Arguments { get; init; }

    /// <summary>
    /// Whether the exchange holds a message with a delay until it is due. <see cref="Type"/> then decides the routing.
    /// </summary>
    public bool IsDelayed { get; init; }

    /// <summary>
    /// Whether the arguments name the default exchange (the empty name) as the alternate exchange. The default exchange has no
    /// bindings, so it routes no message. But the setting overrides the alternate exchange that a policy would give this
    /// exchange.
    /// </summary>
    public bool HasEmptyAlternate { get; init; }

    internal bool NamesAlternate => HasEmptyAlternate || !Alternate.IsEmpty;

    /// <summary>
    /// Whether another declaration describes the same exchange. If the declarations come from different protocols, only the
    /// settings that both protocols have are compared.
    /// </summary>
    internal bool Matches(in ExchangeSettings other) =>
        (Type, AutoDelete, IsInternal, Alternate) == (other.Type, other.AutoDelete, other.IsInternal, other.Alternate)
        && IsDelayed == other.IsDelayed
        && (Durable is null || other.Durable is null || (Durable, HasEmptyAlternate) == (other.Durable, other.HasEmptyAlternate));

    internal void Write(PayloadWriter writer)
    {
        writer.Byte((byte)Type);
        writer.Flag(AutoDelete);
        int durability = Durable is null ? 0 : Durable.Value ? DurableBit : TransientBit;
        writer.Byte((byte)((IsInternal ? InternalBit : 0) | durability));
        writer.Text(Alternate);
        writer.Flag(HasEmptyAlternate);
        writer.Flag(IsDelayed);
        writer.Table(Arguments);
    }

    internal static ExchangeSettings Read(ref PayloadReader reader)
    {
        var type = (ExchangeType)reader.Byte();
        reader.Require(type is >= ExchangeType.Direct and <= ExchangeType.ModulusHash);
        bool autoDelete = reader.Flag();
        byte bits = reader.Byte();
        reader.Require(bits <= (TransientBit | InternalBit));
        return new ExchangeSettings(type)
        {
            AutoDelete = autoDelete,
            IsInternal = (bits & InternalBit) != 0,
            Durable = (bits & (DurableBit | TransientBit)) == 0 ? null : (bits & DurableBit) != 0,
            Alternate = reader.Text().Copy(),
            HasEmptyAlternate = reader.Flag(),
            IsDelayed = reader.Flag(),
            Arguments = reader.Table(MaxArgumentBytes),
        };
    }
}
