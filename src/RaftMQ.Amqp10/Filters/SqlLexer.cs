using System.Globalization;
using System.Text.RegularExpressions;
using RaftMQ.Broker.Streams;

namespace RaftMQ.Amqp10.Filters;

internal enum TokenKind
{
    /// <summary>A keyword, an operator, a parenthesis or a comma.</summary>
    Symbol,

    /// <summary>A number, a binary or a boolean.</summary>
    Literal,
    String,

    /// <summary>The name of an application property.</summary>
    Name,

    /// <summary>A section, a dot and a field, such as <c>properties.subject</c>.</summary>
    QualifiedName,
    End,
}

/// <param name="Text">Without quotes or brackets.</param>
/// <param name="At">The index of the token's first character.</param>
internal readonly record struct Token(TokenKind Kind, string Text, int At, Operand Value = default);

/// <summary>Splits an SQL filter into tokens (AMQP Filter Expressions 1.0, section 6).</summary>
/// <param name="isSelector">Whether the words and numbers are those of a JMS selector.</param>
internal sealed partial class SqlLexer(string text, bool isSelector)
{
    private const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789");
    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789ABCDEFabcdef");
    private static readonly SearchValues<char> OfName = SearchValues.Create(Letters + "_0123456789");
    private static readonly SearchValues<char> OfSection = SearchValues.Create(Letters + "_-");
    private static readonly SearchValues<char> Spaces = SearchValues.Create(" \t\f\n\r");

    private static readonly string[] Operators = ["<>", "!=", "<=", ">=", "<", ">", "=", "+", "-", "*", "/", "%", "(", ")", ","];
    private static readonly string[] Keywords =
        ["AND", "OR", "NOT", "LIKE", "ESCAPE", "IN", "IS", "NULL", "UTC", "TRUE", "FALSE"];

    /// <summary>The standard has these words, but neither RabbitMQ nor this broker executes them.</summary>
    private static readonly string[] Unsupported =
        ["EXISTS", "NAN", "INF", "LOWER", "UPPER", "LEFT", "RIGHT", "SUBSTRING", "DATE"];

    private int _at;

    /// <summary>The tokens of a text. The last one is <see cref="TokenKind.End"/>.</summary>
    /// <exception cref="FormatException">The text has an invalid token, or too many tokens.</exception>
    public static List<Token> Split(string text, bool isSelector)
    {
        var lexer = new SqlLexer(text, isSelector);
        List<Token> tokens = [];
        while ((lexer._at = lexer.EndOf(Spaces, lexer._at)) < text.Length)
        {
            tokens.Add(tokens.Count < StreamArguments.MaxExpressionTokens ? lexer.Next()
                : throw new FormatException($"it has more than {StreamArguments.MaxExpressionTokens} tokens"));
        }

        tokens.Add(new Token(TokenKind.End, "", text.Length));
        return tokens;
    }

    /// <param name="at">The index of the character.</param>
    public static FormatException Error(string what, int at) => new($"{what} at character {at + 1}");

    [GeneratedRegex(@"\G(?:0[xX](?<hex>[0-9a-fA-F]{1,16})[lL]?|(?<integer>[0-9]{1,19})[lL]?(?![0-9.eEfFdD])"
        + @"|(?<float>(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]+)?)[fFdD]?|(?<word>[\p{L}_$][\w$]*))")]
    private static partial Regex JavaToken { get; }

    private Token Next() => text[_at] switch
    {
        _ when isSelector && JavaToken.Match(text, _at) is { Success: true } match => OfSelector(match),
        '"' when isSelector => Quoted(TokenKind.Name, close: '"'),
        '\'' or '"' => Quoted(TokenKind.String, close: text[_at]),
        '[' => Quoted(TokenKind.Name, close: ']'),
        '0' when CharAt(_at + 1) == 'x' => Binary(),
        >= '0' and <= '9' => Number(),
        var first when char.IsAsciiLetter(first) => Word(),
        _ => Array.Find(Operators, each => text.AsSpan(_at).StartsWith(each)) is { } found
            ? Take(TokenKind.Symbol, _at + found.Length) : throw Error("there is an unexpected character", _at),
    };

    /// <summary>A selector has the names and numbers of Java, and keywords in any case.</summary>
    private Token OfSelector(Match match)
    {
        int end = _at + match.Length;
        CultureInfo invariant = CultureInfo.InvariantCulture;
        if (match.Groups["hex"] is { Success: true, Value: var hex })
        {
            return Take(TokenKind.Literal, end, Operand.OfInteger(long.Parse(hex, NumberStyles.HexNumber, invariant)));
        }

        if (match.Groups["integer"] is { Success: true, Value: var digits })
        {
            return digits is ['0', _, ..] ? throw Error("an octal number is not supported; omit the 0", _at)
                : Take(TokenKind.Literal, end, Operand.OfInteger(Int128.Parse(digits, invariant)));
        }

        if (match.Groups["float"] is { Success: true, Value: var number })
        {
            return Take(TokenKind.Literal, end, Operand.OfFloat(double.Parse(number, invariant)));
        }

        return match.Value.ToUpperInvariant() switch
        {
            ("TRUE" or "FALSE") and var truth => Take(TokenKind.Literal, end, Operand.OfTruth(truth == "TRUE")),
            not "UTC" and var upper when upper == "BETWEEN" || Keywords.Contains(upper) =>
                Take(TokenKind.Symbol, end) with { Text = upper },
            _ => Take(TokenKind.Name, end),
        };
    }

    /// <summary>Inside the quotes or brackets, a doubled quote or bracket stands for a single one.</summary>
    private Token Quoted(TokenKind kind, char close)
    {
        var content = new StringBuilder();
        for (int i = _at + 1; i < text.Length; i++)
        {
            bool isDelimiter = text[i] == close || text[i] == text[_at];
            bool isDoubled = isDelimiter && CharAt(i + 1) == text[i];
            if (text[i] == close && !isDoubled)
            {
                Token token = Take(kind, i + 1, Operand.OfBytes(Encoding.UTF8.GetBytes($"{content}")));
                return token with { Text = $"{content}" };
            }

            if (kind == TokenKind.Name && (text[i] is < ' ' or '\x7F' || (isDelimiter && !isDoubled)))
            {
                throw Error("a name has a control character or a single bracket", i);
            }

            content.Append(text[i]);
            i += isDoubled ? 1 : 0;
        }

        throw Error($"the closing {close} is missing for the {text[_at]}", _at);
    }

    private Token Binary() => text[(_at + 2)..EndOf(HexDigits, _at + 2)] is { Length: > 0 } digits && digits.Length % 2 == 0
        ? Take(TokenKind.Literal, _at + 2 + digits.Length, Operand.OfBytes(Convert.FromHexString(digits)))
        : throw Error("a binary needs pairs of hexadecimal digits", _at);

    private Token Number()
    {
        int end = EndOf(Digits, _at);
        if (CharAt(end) != '.' || !char.IsAsciiDigit(CharAt(end + 1)))
        {
            return Int128.TryParse(text.AsSpan(_at..end), CultureInfo.InvariantCulture, out Int128 integer)
                ? Take(TokenKind.Literal, end, Operand.OfInteger(integer)) : throw Error("an integer is too large", _at);
        }

        end = EndOf(Digits, end + 1);
        int exponent = end + (CharAt(end + 1) is '+' or '-' ? 2 : 1);
        end = CharAt(end) == 'E' && char.IsAsciiDigit(CharAt(exponent)) ? EndOf(Digits, exponent) : end;
        double number = double.Parse(text.AsSpan(_at..end), CultureInfo.InvariantCulture);
        return double.IsFinite(number)
            ? Take(TokenKind.Literal, end, Operand.OfFloat(number)) : throw Error("a number is too large", _at);
    }

    private Token Word()
    {
        int dot = EndOf(OfSection, _at);
        if (CharAt(dot) == '.' && char.IsAsciiLetter(CharAt(dot + 1)))
        {
            return Take(TokenKind.QualifiedName, EndOf(OfName, dot + 1));
        }

        Token word = Take(TokenKind.Name, EndOf(OfName, _at));
        string upper = word.Text.ToUpperInvariant();
        return word.Text switch
        {
            "TRUE" or "FALSE" => word with { Kind = TokenKind.Literal, Value = Operand.OfTruth(word.Text == "TRUE") },
            _ when Keywords.Contains(word.Text) => word with { Kind = TokenKind.Symbol },
            _ when Keywords.Contains(upper) =>
                throw Error($"write {upper} for the keyword, or [{word.Text}] for a name,", word.At),
            _ when Unsupported.Contains(upper) =>
                throw Error($"{upper} is not supported; write [{word.Text}] for a name", word.At),
            _ => word,
        };
    }

    private Token Take(TokenKind kind, int end, Operand value = default)
    {
        var token = new Token(kind, text[_at..end], _at, value);
        _at = end;
        return token;
    }

    private char CharAt(int index) => index < text.Length ? text[index] : '\0';

    private int EndOf(SearchValues<char> characters, int from) =>
        text.AsSpan(from).IndexOfAnyExcept(characters) is >= 0 and var length ? from + length : text.Length;
}
