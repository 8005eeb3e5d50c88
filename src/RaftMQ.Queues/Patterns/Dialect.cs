namespace RaftMQ.Queues.Patterns;

/// <summary>How a <see cref="RegexParser"/> reads a pattern.</summary>
public enum Dialect
{
    /// <summary>As RabbitMQ 4.2 on Erlang 27 does: PCRE 8 on bytes, with the character tables of Latin-1.</summary>
    RabbitMq,

    /// <summary>
    /// As apply did up to cluster version 4: less syntax, only ASCII letters, and <c>$</c> only at the very end. Old logs and the
    /// policies that they have stored need this dialect, so its results and its states must never change.
    /// </summary>
    Version4,
}

/// <summary>The classes of bytes in a <see cref="Dialect"/>. Each string has the ranges of <see cref="Bits.Of"/>.</summary>
/// <param name="Cased">The upper-case letters whose lower case is 32 higher.</param>
/// <param name="Named">The POSIX classes, such as <c>[:digit:]</c>.</param>
internal sealed record ByteClasses(string Cased, Dictionary<string, string> Named)
{
    private const string Latin1Upper = "AZ\u00c0\u00d6\u00d8\u00de";
    private const string Latin1Lower = "az\u00aa\u00aa\u00b5\u00b5\u00ba\u00ba\u00df\u00f6\u00f8\u00ff";
    private const string Latin1Letters = Latin1Upper + Latin1Lower;

    /// <summary>
    /// A name is UTF-8, but Erlang classifies each of its bytes as a character of Latin-1. Its <c>[:ascii:]</c> matches every
    /// byte, which no author expects, so that class is refused.
    /// </summary>
    private static readonly ByteClasses Latin1 = new(Latin1Upper, new()
    {
        ["alpha"] = Latin1Letters,
        ["digit"] = "09",
        ["alnum"] = Latin1Letters + "09",
        ["lower"] = Latin1Lower,
        ["upper"] = Latin1Upper,
        ["xdigit"] = "09afAF",
        ["word"] = Latin1Letters + "09__",
        ["space"] = "\t\r  ",
        ["punct"] = "!/:@[`{~\u00a0\u00a9\u00ab\u00b4\u00b6\u00b9\u00bb\u00bf\u00d7\u00d7\u00f7\u00f7",
        ["blank"] = "\t\t  ",
        ["cntrl"] = "\0\u001f\u007f\u009f",
        ["graph"] = "!~\u00a0\u00ff",
        ["print"] = " ~\u00a0\u00ff",
    });

    private static readonly ByteClasses Ascii = new("AZ", new()
    {
        ["alpha"] = "azAZ",
        ["digit"] = "09",
        ["alnum"] = "azAZ09",
        ["lower"] = "az",
        ["upper"] = "AZ",
        ["xdigit"] = "09afAF",
        ["word"] = "azAZ09__",
        ["space"] = "\t\r  ",
        ["punct"] = "!/:@[`{~",
    });

    public static ByteClasses Of(Dialect dialect) => dialect == Dialect.Version4 ? Ascii : Latin1;

    /// <summary>Adds the other case of each letter.</summary>
    public Bits WithBothCases(Bits bytes)
    {
        for (int range = 0; range < Cased.Length; range += 2)
        {
            for (int upper = Cased[range]; upper <= Cased[range + 1]; upper++)
            {
                int lower = upper - 'A' + 'a';
                if (bytes.Has(upper) || bytes.Has(lower))
                {
                    bytes.Add(upper);
                    bytes.Add(lower);
                }
            }
        }

        return bytes;
    }
}
