using System.Text;
using CsCheck;
using RaftMQ.Amqp10.Filters;
using RaftMQ.Amqp10.Wire;
using RaftMQ.Integration.Tests.Rules;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10.Filters;

/// <summary>The expected results are those of RabbitMQ 4.2.5.</summary>
public sealed class SqlParserTests
{
    private const long DateMs = 2_000_000;

    private static readonly Value Properties = Value.Read(Amqp10Codec.Encode(new Composite(
        "properties", ("message-id", 7UL), ("user-id", "guest"u8.ToArray()), ("subject", "Hello"),
        ("correlation-id", new Guid("00000000-0000-0000-0000-000000000005")), ("content-type", "text/plain"),
        ("creation-time", DateTimeOffset.FromUnixTimeMilliseconds(1_000_500)))));

    private static readonly Value Fields = Value.Read(Amqp10Codec.Encode(Amqp10Codec.StringMap(
        ("i", 5), ("u", ulong.MaxValue), ("d", 2.5), ("s", "a%b_ü"), ("y", new Symbol("sym")), ("t", true), ("n", null),
        ("b", new byte[] { 1, 255 }), ("c", new Rune('A')), ("ts", DateTimeOffset.FromUnixTimeMilliseconds(99)), ("a b]", 1),
        ("nan", double.NaN), ("q", "it's"))));

    [Theory]
    [InlineData("t; NOT FALSE; no = 1 OR TRUE; NOT i = 4 AND t; TRUE OR TRUE AND FALSE; (i = 5) = TRUE", true)]
    [InlineData("no = 1 AND FALSE; FALSE AND no; FALSE OR FALSE", false)]
    [InlineData("no = 1; no <> 1; n = n; NOT no; no AND TRUE; FALSE OR no; no + 1 > 0; no IN (1); no LIKE '%'", null)]
    [InlineData("n IS NULL; no IS NULL; i IS NOT NULL; p.reply_to IS NULL", true)]
    [InlineData("i IN (1, 2 + 3); i NOT IN (1, no); y IN ('sym'); t IN (TRUE)", true)]
    public Task The_logic_has_three_values(string expressions, bool? result) => RequireAsync(expressions, result);

    [Theory]
    [InlineData("i = 5.0; i <> 'a'; i != 4; y = 'sym'; y > 'sa'; b = 0x01FF; c = 65; ts = 99; t = TRUE; d >= 2.5; d <= 3", true)]
    [InlineData("i = '5'; i > 'a'; i <= 'a'; t > FALSE; t = 1; i < 5; i > 5", false)]
    [InlineData("i; s AND TRUE; t + 1 = 2; -s = 1; i LIKE '5'; [nan] = [nan]", null)]
    [InlineData("s = \"a%b_ü\"; q = 'it''s'; [a b]]] = 1; 1.5E1 = 15; 25.0E-1 = d", true)]
    public Task Only_values_of_one_kind_are_compared(string expressions, bool? result) => RequireAsync(expressions, result);

    [Theory]
    [InlineData("1 + 2 * 3 = 7; 10 - 2 - 3 = 5; i / 2 = 2.5; i % 2 = 1; -i % 2 = -1; i - -1 = +6; d * 2 = i", true)]
    [InlineData("u = 18446744073709551615; u + 1 = 18446744073709551616; u - 1 < u; -u < 0; u * u > 3.4E38", true)]
    [InlineData("9007199254740993 > 9007199254740992.0; 9007199254740992.0 < 9007199254740993", true)]
    [InlineData("i / 0 = 1; i % 0 = 1; d % 2 = 1; 1.0E308 * 10 > 0", null)]
    public Task Arithmetic_never_wraps_around(string expressions, bool? result) => RequireAsync(expressions, result);

    [Fact]
    public Task A_filter_sees_the_priority_the_properties_and_the_date() => RequireAsync(
        "h.priority = 4; p.subject = 'Hello'; properties.message_id = 7; p.creation_time = 1000500; UTC() = 2000000; "
        + "p.user_id LIKE 'gu%'; p.content_type = 'text/plain'; p.correlation_id = 0x00000000000000000000000000000005; a.i = 5; "
        + "application_properties.i = i; s LIKE 'a!%b!__' ESCAPE '!'; s NOT LIKE 'A%'; (s LIKE 'a%') IN ((y LIKE 's__'))", true);

    [Theory]
    [InlineData("i between 1 and 9; i NOT BETWEEN 6 AND 9 and t; t = true; d = 2.5f; d = 25e-1; i = 5L; c = 0x41; d > .5", true)]
    [InlineData("JMSType = 'Hello'; JMSPriority = 4; JMSTimestamp = 1000500; JMSXGroupID is null; \"a b]\" = 1", true)]
    [InlineData("i BETWEEN 6 AND no; s like 'A%'; q in ('a', 'b')", false)]
    [InlineData("no BETWEEN 1 AND 9; i BETWEEN 1 AND no; date = 1", null)]
    public Task A_selector_has_the_words_and_numbers_of_JMS(string expressions, bool? result) =>
        RequireAsync(expressions, result, isSelector: true);

    [Theory]
    [InlineData("i = 010", "an octal number")]
    [InlineData("JMSDeliveryMode = 'PERSISTENT'", "only JMSPriority")]
    [InlineData("i BETWEEN 1", "AND is expected")]
    public void An_unsupported_selector_is_refused_with_the_reason(string selector, string reason) =>
        Should.Throw<FormatException>(() => Parse(selector, isSelector: true)).Message.ShouldStartWith(reason);

    [Theory]
    [InlineData("", "a value or a name is expected at character 1")]
    [InlineData("t = true", "write TRUE")]
    [InlineData("date = 1", "DATE is not supported")]
    [InlineData("i BETWEEN 1 AND 9", "an operator is expected at character 3")]
    [InlineData("1 < i < 9", "an operator is expected")]
    [InlineData("i IN ()", "a value or a name is expected")]
    [InlineData("(i) IS NULL", "an operator is expected")]
    [InlineData("header.durable", "only header.priority")]
    [InlineData("application-properties.subject = 5", "only header.priority")]
    [InlineData("s = 'a", "the closing ' is missing")]
    [InlineData("b = 0x1", "a binary needs pairs")]
    [InlineData("s LIKE 'a!' ESCAPE '!'", "a pattern of LIKE ends with")]
    [InlineData("s LIKE 'a' ESCAPE ''", "ESCAPE needs exactly one character")]
    [InlineData("d < 1.0E999", "a number is too large")]
    [InlineData("i < 1000000000000000000000000000000000000000", "an integer is too large")]
    public void An_invalid_expression_is_refused_with_the_reason(string expression, string reason) =>
        Should.Throw<FormatException>(() => Parse(expression)).Message.ShouldStartWith(reason);

    [Fact]
    public async Task An_expression_may_have_200_tokens_and_4096_characters()
    {
        string longest = $"s <> '{string.Concat(Enumerable.Repeat("😀", 4_089))}'";
        string deepest = $"NOT {new string('(', 99)}FALSE{new string(')', 99)}";

        (await IsTrueAsync(longest), await IsTrueAsync(deepest)).ShouldBe((true, true));
        Should.Throw<FormatException>(() => Parse($"{longest} ")).Message.ShouldContain("4096 characters");
        Should.Throw<FormatException>(() => Parse($"NOT {deepest}")).Message.ShouldContain("200 tokens");
        Should.Throw<FormatException>(() => Parse(new string('(', 4_096))).Message.ShouldContain("200 tokens");
        Parse(longest).MemoryBytes.ShouldBeInRange(16_000, 20_000);
    }

    [Fact]
    public async Task Any_text_is_refused_or_can_be_evaluated()
    {
        Gen<string> operand = Gen.OneOf(
            "i", "u", "d", "s", "t", "no", "0", "-1", "1.0E308", "''", "UTC()", "-170141183460469231731687303715884105727");
        Gen<string> operation = Gen.OneOf("+", "-", "*", "/", "%", "=", "<", "AND", "OR NOT", "LIKE '%_' OR");
        Gen<string> noise = Gen.OneOf("(", ")", "'", "[", "]", ".", "0x", "E", "IN (", ",", "IS", "ESCAPE", "\0", "😀", "p.");
        Gen<string> term = Gen.Frequency((9, Gen.Select(operation, operand, (one, other) => $" {one} {other}")), (1, noise));
        int evaluated = 0;

        await Gen.Select(operand, term.Array[0, 8], (first, rest) => first + string.Concat(rest)).CheckAsync(
            3_000,
            async expression =>
            {
                Exception? error = await Record.ExceptionAsync(() => IsTrueAsync(expression));
                Exception? ofSelector = await Record.ExceptionAsync(() => IsTrueAsync(expression, isSelector: true));
                (error ?? new FormatException()).ShouldBeOfType<FormatException>();
                (ofSelector ?? new FormatException()).ShouldBeOfType<FormatException>();
                evaluated += error is null ? 1 : 0;
            });

        evaluated.ShouldBeInRange(500, 2_900);
    }

    private static MessageCondition Parse(string expression, bool isSelector = false)
    {
        var condition = new MessageCondition();
        SqlParser.AddTo(condition, Encoding.UTF8.GetBytes(expression), isSelector);
        return condition;
    }

    private static async Task<bool> IsTrueAsync(string expression, bool isSelector = false) =>
        await Parse(expression, isSelector).IsMetAsync(header: default, Properties, Fields, DateMs);

    /// <param name="result">Null if neither the expression nor its negation is true.</param>
    private static async Task RequireAsync(string expressions, bool? result, bool isSelector = false)
    {
        foreach (string expression in expressions.Split("; "))
        {
            (await IsTrueAsync(expression, isSelector), await IsTrueAsync($"NOT ({expression})", isSelector))
                .ShouldBe((result == true, result == false), expression);
        }
    }
}
