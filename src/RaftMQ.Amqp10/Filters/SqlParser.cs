using RaftMQ.Broker.Streams;

namespace RaftMQ.Amqp10.Filters;

/// <summary>
/// Compiles an SQL filter by recursive descent (AMQP Filter Expressions 1.0, section 6), with RabbitMQ's subset and semantics.
/// The logic has three values, like that of <c>bool?</c>. The closures are static or capture only operands, so that a compiled
/// filter does not keep the tokens.
/// </summary>
/// <param name="isSelector">Whether the text is a selector (JMS 2.0, section 3.8.1), which has nearly this grammar.</param>
internal sealed class SqlParser(List<Token> tokens, MessageCondition condition, bool isSelector)
{
    /// <summary>The properties that the headers of JMS are stored in (AMQP JMS Mapping 1.0, section 3.2.1).</summary>
    private static readonly Dictionary<string, string> JmsHeaders = new()
    {
        ["JMSMessageID"] = "message-id",
        ["JMSCorrelationID"] = "correlation-id",
        ["JMSType"] = "subject",
        ["JMSTimestamp"] = "creation-time",
        ["JMSExpiration"] = "absolute-expiry-time",
        ["JMSXUserID"] = "user-id",
        ["JMSXGroupID"] = "group-id",
        ["JMSXGroupSeq"] = "group-sequence",
    };

    private int _next;

    private Token Next => tokens[_next];

    /// <summary>Adds an expression to a condition.</summary>
    /// <exception cref="FormatException">The expression is invalid, or too long.</exception>
    public static void AddTo(MessageCondition condition, ReadOnlySpan<byte> utf8, bool isSelector = false)
    {
        string text = System.Text.Unicode.Utf8.IsValid(utf8) ? Encoding.UTF8.GetString(utf8)
            : throw new FormatException("it is not UTF-8");
        if (text.EnumerateRunes().Count() > StreamArguments.MaxExpressionCharacters)
        {
            throw new FormatException($"it has more than {StreamArguments.MaxExpressionCharacters} characters");
        }

        List<Token> tokens = SqlLexer.Split(text, isSelector);
        var parser = new SqlParser(tokens, condition, isSelector);
        Expression expression = parser.Disjunction();
        parser.Expect(TokenKind.End, "an operator");
        condition.Require(expression, tokens.Count, utf8.Length);
    }

    private static Expression Constant(Operand value) => _ => value;

    private static Expression Not(Expression operand) => inputs => Operand.OfTruth(!operand(inputs).Truth);

    private static Expression And(Expression left, Expression right) =>
        inputs => Operand.OfTruth(left(inputs).Truth & right(inputs).Truth);

    private static Expression Or(Expression left, Expression right) =>
        inputs => Operand.OfTruth(left(inputs).Truth | right(inputs).Truth);

    private static Expression IsNull(Expression field) => inputs => Operand.OfTruth(field(inputs).IsUnknown);

    private static Expression Calculate(Expression left, char operation, Expression right) =>
        inputs => left(inputs).Calculate(operation, right(inputs));

    /// <summary>A comparison with an unknown value is unknown. Values that have no order are neither less nor greater.</summary>
    private static Expression Compare(Expression left, string comparison, Expression right)
    {
        Func<Operand, Operand, bool> holds = comparison switch
        {
            "=" => static (one, other) => one.IsEqualTo(other),
            "<>" or "!=" => static (one, other) => !one.IsEqualTo(other),
            "<" => static (one, other) => one.OrderTo(other) < 0,
            "<=" => static (one, other) => one.OrderTo(other) <= 0,
            ">" => static (one, other) => one.OrderTo(other) > 0,
            ">=" => static (one, other) => one.OrderTo(other) >= 0,
            _ => throw new ArgumentOutOfRangeException(nameof(comparison)),
        };
        return inputs => (left(inputs), right(inputs)) is ({ IsUnknown: false } one, { IsUnknown: false } other)
            ? Operand.OfTruth(holds(one, other)) : default;
    }

    /// <summary>As in RabbitMQ, an unknown element of the list is only unequal. It does not make the result unknown.</summary>
    private static Expression In(Expression operand, List<Expression> list) => inputs =>
        operand(inputs) is { IsUnknown: false } value ? Operand.OfTruth(list.Exists(each => value.IsEqualTo(each(inputs))))
            : default;

    private static Expression IsBetween(Expression operand, Expression low, Expression high) => inputs =>
    {
        Operand value = operand(inputs);
        return Operand.OfTruth(IsOrdered(low(inputs), value) & IsOrdered(value, high(inputs)));

        static bool? IsOrdered(Operand one, Operand other) => one.IsUnknown || other.IsUnknown ? null : one.OrderTo(other) <= 0;
    };

    private Expression Disjunction()
    {
        Expression left = Conjunction();
        while (TryTake("OR"))
        {
            left = Or(left, Conjunction());
        }

        return left;
    }

    private Expression Conjunction()
    {
        Expression left = Negation();
        while (TryTake("AND"))
        {
            left = And(left, Negation());
        }

        return left;
    }

    private Expression Negation() => TryTake("NOT") ? Not(Negation()) : Comparison();

    private Expression Comparison()
    {
        int first = _next;
        Expression left = Sum();
        if (_next == first + 1 && tokens[first].Kind is TokenKind.Name or TokenKind.QualifiedName && TryTake("IS"))
        {
            Expression test = TryTake("NOT") ? Not(IsNull(left)) : IsNull(left);
            Expect("NULL");
            return test;
        }

        if (TakeOneOf("=", "<>", "!=", "<", "<=", ">", ">=") is { } comparison)
        {
            return Compare(left, comparison, Sum());
        }

        return TryTake("NOT") ? Not(LikeOrIn(left) ?? throw Expected("LIKE or IN")) : LikeOrIn(left) ?? left;
    }

    private Expression? LikeOrIn(Expression left) => TakeOneOf("LIKE", "IN", "BETWEEN") switch
    {
        "LIKE" => condition.Like(left, Pattern()),
        "IN" => In(left, List()),
        "BETWEEN" => Between(left),
        _ => null,
    };

    /// <summary>Computes the operand once. Otherwise nested conditions would take exponential time.</summary>
    private Expression Between(Expression operand)
    {
        Expression low = Sum();
        Expect("AND");
        return IsBetween(operand, low, Sum());
    }

    private LikePattern Pattern()
    {
        string pattern = Expect(TokenKind.String, "a pattern in quotes").Text;
        if (!TryTake("ESCAPE"))
        {
            return new LikePattern(pattern, escape: null);
        }

        Token escape = Expect(TokenKind.String, "a character in quotes");
        return escape.Text.EnumerateRunes().Count() == 1 ? new LikePattern(pattern, Rune.GetRuneAt(escape.Text, 0))
            : throw SqlLexer.Error("ESCAPE needs exactly one character", escape.At);
    }

    private List<Expression> List()
    {
        Expect("(");
        List<Expression> list = [Sum()];
        while (TryTake(","))
        {
            list.Add(Sum());
        }

        Expect(")");
        return list;
    }

    private Expression Sum()
    {
        Expression left = Product();
        while (TakeOneOf("+", "-") is [var operation])
        {
            left = Calculate(left, operation, Product());
        }

        return left;
    }

    private Expression Product()
    {
        Expression left = Signed();
        while (TakeOneOf("*", "/", "%") is [var operation])
        {
            left = Calculate(left, operation, Signed());
        }

        return left;
    }

    private Expression Signed() =>
        TakeOneOf("+", "-") is [var sign] ? Calculate(Constant(Operand.OfInteger(0)), sign, Primary()) : Primary();

    private Expression Primary()
    {
        if (TryTake("("))
        {
            Expression inner = Disjunction();
            Expect(")");
            return inner;
        }

        if (TryTake("UTC"))
        {
            Expect("(");
            Expect(")");
            return MessageCondition.Date;
        }

        Expression operand = Next.Kind switch
        {
            TokenKind.Literal or TokenKind.String => Constant(Next.Value),
            TokenKind.Name when isSelector && Next.Text.StartsWith("JMS", StringComparison.Ordinal) => JmsHeader(),
            TokenKind.Name => condition.ApplicationProperty(Utf8Text.Of(Next.Text)),
            TokenKind.QualifiedName => Field(Next.Text) ?? throw SqlLexer.Error(
                "only header.priority, properties.NAME and application_properties.NAME are supported, but another field is",
                Next.At),
            _ => throw Expected("a value or a name"),
        };
        _next++;
        return operand;
    }

    private Expression JmsHeader()
    {
        if (JmsHeaders.TryGetValue(Next.Text, out string? property))
        {
            return MessageCondition.Property(property)!;
        }

        return Next.Text == "JMSPriority" ? MessageCondition.Priority : throw SqlLexer.Error(
            $"only JMSPriority, {string.Join(", ", JmsHeaders.Keys)} are supported, but another header is", Next.At);
    }

    private Expression? Field(string qualified) => qualified.Split('.') switch
    {
        ["h" or "header", "priority"] => MessageCondition.Priority,
        ["p" or "properties", var name] => MessageCondition.Property(name.Replace('_', '-')),
        ["a" or "application_properties", var name] => condition.ApplicationProperty(Utf8Text.Of(name)),
        _ => null,
    };

    private bool TryTake(string symbol) => TakeOneOf(symbol) is not null;

    private string? TakeOneOf(params ReadOnlySpan<string> symbols) =>
        Next.Kind == TokenKind.Symbol && symbols.Contains(Next.Text) ? tokens[_next++].Text : null;

    private void Expect(string symbol) => _ = TakeOneOf(symbol) ?? throw Expected(symbol);

    private Token Expect(TokenKind kind, string what) => Next.Kind == kind ? tokens[_next++] : throw Expected(what);

    private FormatException Expected(string what) => SqlLexer.Error($"{what} is expected", Next.At);
}
