using RaftMQ.Broker.Streams;

namespace RaftMQ.Amqp10.Filters;

/// <summary>Computes a value from the inputs of a <see cref="MessageCondition"/>.</summary>
internal delegate Operand Expression(Operand[] inputs);

/// <summary>
/// The property filters and the SQL filter of one link. A filter sees a message as a client of AMQP 1.0 would get it.
/// <para>
/// The parsers register each field and each <c>LIKE</c> as an input. So a message is read in one pass however many fields the
/// filters name, and other tenants get their turn between two patterns.
/// </para>
/// </summary>
internal sealed class MessageCondition : IMessageCondition
{
    /// <summary>The fields of the properties section, in their order (AMQP 1.0, section 3.2.4).</summary>
    public static readonly string[] PropertyNames =
    [
        "message-id", "user-id", "to", "subject", "reply-to", "correlation-id", "content-type", "content-encoding",
        "absolute-expiry-time", "creation-time", "group-id", "group-sequence", "reply-to-group-id",
    ];

    /// <summary>The first inputs are the date, the priority and the properties.</summary>
    private const int DateInput = 0, PriorityInput = 1, FirstPropertyInput = 2;

    /// <summary>
    /// The estimated memory of one term: a closure with its delegate and an operand, or an entry of a dictionary.
    /// </summary>
    private const int TermBytes = 192;

    [ThreadStatic]
    private static OutboundMessage? _encoded;

    private readonly List<Expression> _required = [];
    private readonly Dictionary<Utf8Text, int> _applicationProperties = [];
    private readonly List<(Expression Text, LikePattern Pattern, int Input)> _patterns = [];
    private int _inputs = FirstPropertyInput + PropertyNames.Length;

    public static Expression Date { get; } = Input(DateInput);

    public static Expression Priority { get; } = Input(PriorityInput);

    public int MemoryBytes { get; private set; }

    public bool IsEmpty => _required.Count == 0;

    /// <summary>A field of the properties section; null if the name is not one of the <see cref="PropertyNames"/>.</summary>
    public static Expression? Property(string name) =>
        Array.IndexOf(PropertyNames, name) is >= 0 and var index ? Input(FirstPropertyInput + index) : null;

    /// <param name="name">The condition keeps these bytes.</param>
    public Expression ApplicationProperty(Utf8Text name)
    {
        _inputs += _applicationProperties.TryAdd(name, _inputs) ? 1 : 0;
        MemoryBytes += TermBytes + name.Bytes.Length;
        return Input(_applicationProperties[name]);
    }

    /// <summary>Whether a text matches a pattern; unknown for a value that is no text.</summary>
    public Expression Like(Expression text, LikePattern pattern)
    {
        _patterns.Add((text, pattern, _inputs));
        MemoryBytes += pattern.MemoryBytes;
        return Input(_inputs++);
    }

    /// <summary>Lets a message pass only if an expression is true. An unknown result is not true.</summary>
    /// <param name="terms">The number of operands and operators in the expression.</param>
    /// <param name="literalBytes">The size of its literals.</param>
    public void Require(Expression expression, int terms, int literalBytes)
    {
        _required.Add(expression);
        MemoryBytes += (terms * TermBytes) + literalBytes;
    }

    public ValueTask<bool> IsMetAsync(ReceivedMessage message, long dateMs)
    {
        OutboundMessage encoded = _encoded ??= new();
        try
        {
            // The encoder belongs to this thread, which may use it for another message while the evaluation waits. Only a LIKE
            // pattern can make the evaluation wait, so only then are the sections copied.
            encoded.Encode(message);
            return _patterns.Count == 0
                ? IsMetAsync(encoded.Header, encoded.Properties, encoded.ApplicationProperties, dateMs)
                : IsMetAsync(encoded.Header, encoded.Properties.Copy(), encoded.ApplicationProperties.Copy(), dateMs);
        }
        finally
        {
            encoded.Clear();
        }
    }

    public async ValueTask<bool> IsMetAsync(Value header, Value properties, Value applicationProperties, long dateMs)
    {
        Operand[] inputs = Read(header, properties, applicationProperties);
        inputs[DateInput] = Operand.OfInteger(dateMs);
        foreach ((Expression text, LikePattern pattern, int input) in _patterns)
        {
            await TimeSlices.YieldAsync();
            inputs[input] = text(inputs).Bytes is { } bytes ? Operand.OfTruth(pattern.Matches(bytes.Span)) : default;
        }

        return _required.TrueForAll(expression => expression(inputs).Truth == true);
    }

    private static Expression Input(int index) => inputs => inputs[index];

    private Operand[] Read(in Value header, in Value properties, in Value applicationProperties)
    {
        var inputs = new Operand[_inputs];
        ValueReader fields = header.Items();
        fields.Skip(1);
        inputs[PriorityInput] = Operand.OfInteger(fields.Next().ToLong() ?? Message.NormalPriority);
        fields = properties.Items();
        for (int i = 0; i < PropertyNames.Length; i++)
        {
            inputs[FirstPropertyInput + i] = Operand.Of(fields.Next());
        }

        for (ValueReader entries = applicationProperties.Entries(); _applicationProperties.Count > 0 && entries.HasNext;)
        {
            (Value name, Value value) = (entries.Next(), entries.Next());
            if (name.IsText && _applicationProperties.TryGetValue(new Utf8Text(name.Data), out int input))
            {
                inputs[input] = Operand.Of(value);
            }
        }

        return inputs;
    }
}
