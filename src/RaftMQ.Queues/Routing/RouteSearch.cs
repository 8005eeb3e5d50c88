namespace RaftMQ.Queues.Routing;

/// <summary>
/// The search for the route of one message through the exchanges, and its cost. The total cost does not depend on the order of
/// the bindings, so all nodes agree on whether the search is too long.
/// </summary>
internal sealed class RouteSearch
{
    private readonly Envelope _envelope;
    private readonly long _maxSteps;
    private MessageProperties? _properties;

    /// <param name="envelope">The message. Its properties are decoded only if a binding or its routing keys need them.</param>
    /// <param name="maxSteps">The budget. The search is aborted after this many steps.</param>
    public RouteSearch(in Envelope envelope, long maxSteps, ClusterFeatures features)
    {
        _envelope = envelope;
        _maxSteps = maxSteps;
        Features = features;
        RoutingKeys = [envelope.RoutingKey];
        if (envelope.HasMoreKeys)
        {
            RoutingKeys.AddRange(RoutingHeaders.KeysIn(Table, RoutingHeaders.Cc));
            RoutingKeys.AddRange(RoutingHeaders.KeysIn(Table, RoutingHeaders.Bcc));
            TrySpend(Table.Encoded.Length);
        }
    }

    public ClusterFeatures Features { get; }

    public List<Utf8Text> RoutingKeys { get; }

    /// <summary>The headers that exchanges see, by name. They are read on first use.</summary>
    public Dictionary<Utf8Text, Field> Headers => field ??= Read();

    /// <summary>The routing key that is being matched against the current exchange.</summary>
    public Utf8Text RoutingKey { get; private set; }

    /// <summary>The matching bindings of the current exchange.</summary>
    public List<Binding> Found { get; } = [];

    public long Steps { get; private set; }

    /// <summary>The delay of the message; null until a delayed exchange has asked for it.</summary>
    public long? DelayMs { get; private set; }

    /// <summary>Whether the result depends on the headers, on other properties, or on the delay.</summary>
    public bool HasReadHeaders => _properties is not null || DelayMs is not null;

    private MessageProperties Properties =>
        _properties ??= MessageProperties.TryRead(_envelope.Properties ?? default, out MessageProperties read) ? read : new();

    private FieldTable Table => Properties.Headers ?? default;

    /// <summary>Adds steps to the cost of the search.</summary>
    /// <returns>False if the search must be aborted.</returns>
    public bool TrySpend(long steps) => (Steps += steps) <= _maxSteps;

    /// <summary>Whether a delayed exchange holds the message.</summary>
    public bool MustWait()
    {
        if (_envelope.MayWait && DelayMs is null)
        {
            DelayMs = Math.Max(_envelope.MinDelayMs, _envelope.DelayMs > 0 ? _envelope.DelayMs : DelayHeader.DelayMsIn(Table));
            TrySpend((_envelope.Properties?.Length ?? 0) / Work.HeaderBytesPerStep);
        }

        TrySpend(DelayMs > 0 ? Work.Visit : 0);
        return DelayMs > 0;
    }

    /// <summary>
    /// Sets <see cref="Found"/> to the matching bindings of an exchange. A binding may be listed several times.
    /// </summary>
    /// <returns>False if the search must be aborted.</returns>
    public bool TryFindBindings(Exchange exchange)
    {
        Found.Clear();
        int keys = exchange.Settings.Type is ExchangeType.Direct or ExchangeType.Topic ? RoutingKeys.Count : 1;
        for (int i = 0; i < keys; i++)
        {
            (RoutingKey, int before) = (RoutingKeys[i], Found.Count);
            exchange.Index.Find(this);
            int bytes = i == 0 ? 0 : RoutingKey.Bytes.Length;
            if (!TrySpend(Work.Visit + (bytes / Work.BytesPerStep) + ((Found.Count - before) * Work.Comparison)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether the message has a header with the field's name and a matching value.</summary>
    public bool HasHeader(Field field)
    {
        TrySpend(Work.Comparison + ((field.Name.Length + field.Value.Length) / Work.BytesPerStep));
        return Headers.TryGetValue(new Utf8Text(field.Name), out Field header) && HeadersPattern.IsMet(field, header, Features);
    }

    /// <summary>The bytes that a hash exchange hashes; empty if the message lacks the header or the property.</summary>
    public ReadOnlyMemory<byte> BytesOf(HashKey key)
    {
        if (key.Header is { } name)
        {
            TrySpend(name.Bytes.Length / Work.BytesPerStep);
            return Headers.TryGetValue(name, out Field header) ? HashKey.BytesOf(header) : default;
        }

        return key.Property is null ? RoutingKey.Bytes : key.BytesOf(Properties);
    }

    private Dictionary<Utf8Text, Field> Read()
    {
        var fields = new Dictionary<Utf8Text, Field>();
        Origin? origin = _envelope.DeadLetter;
        foreach (FieldTable table in (FieldTable[])[FieldTable.Of(origin?.DeathHeaders() ?? []), origin?.Notes ?? default, Table])
        {
            foreach (Field field in table)
            {
                TrySpend(Work.Comparison);
                if (!RoutingHeaders.IsHidden(field))
                {
                    Field seen = _envelope.DeadLetter is { WasDelayed: true } ? DelayHeader.Negated(field) : field;
                    fields.TryAdd(new Utf8Text(field.Name), seen);
                }
            }
        }

        return fields;
    }
}
