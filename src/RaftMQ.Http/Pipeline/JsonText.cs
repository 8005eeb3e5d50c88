using RaftMQ.Memory;

namespace RaftMQ.Http.Pipeline;

/// <summary>
/// Escapes UTF-8 for JSON strings. It escapes only what RFC 8259 (section 7) demands, so that a message comes back as it was
/// sent. The encoders of .NET are not used: they escape more, and do not report the escaped length in advance.
/// </summary>
internal static class JsonText
{
    private const string HexDigits = "0123456789abcdef";
    private const int LongestEscape = 6;

    /// <summary>So many bytes are escaped at once. Even with the longest escapes, they fit into one block of a pipe.</summary>
    private const int RunBytes = 512;

    private static readonly SearchValues<byte> MustEscape =
        SearchValues.Create([.. Enumerable.Range(0, 0x20).Select(code => (byte)code), (byte)'"', (byte)'\\']);

    /// <summary>The length of each byte after escaping.</summary>
    private static readonly byte[] Lengths =
        [.. Enumerable.Range(0, 256).Select(code => (byte)Escape((byte)code, new byte[LongestEscape]))];

    /// <summary>The length of the escaped text, without quotes.</summary>
    public static int EscapedLength(ReadOnlySpan<byte> text)
    {
        int length = 0;
        while (!text.IsEmpty)
        {
            length += TakePlain(ref text).Length;
            foreach (byte code in TakeRun(ref text))
            {
                length += Lengths[code];
            }
        }

        return length;
    }

    /// <summary>Writes the escaped text, without quotes.</summary>
    public static void WriteEscaped(IBufferWriter<byte> output, ReadOnlySpan<byte> text)
    {
        while (!text.IsEmpty)
        {
            output.Write(TakePlain(ref text));
            ReadOnlySpan<byte> run = TakeRun(ref text);
            Span<byte> escaped = output.GetSpan(run.Length * LongestEscape);
            int length = 0;
            foreach (byte code in run)
            {
                length += Escape(code, escaped[length..]);
            }

            output.Advance(length);
        }
    }

    /// <summary>Decodes Base64 without a copy of the text in UTF-16. Returns null if the text is not Base64.</summary>
    public static byte[]? FromBase64(ReadOnlySpan<byte> text)
    {
        if (!Base64.IsValid(text, out int length))
        {
            return null;
        }

        byte[] bytes = LargeArray.Allocate(length);
        Base64.DecodeFromUtf8(text, bytes, out _, out int written);

        // The rest of the array would hold old bytes of the heap.
        return written == length ? bytes : null;
    }

    /// <summary>Removes the bytes before the first escape from the text, and returns them.</summary>
    private static ReadOnlySpan<byte> TakePlain(scoped ref ReadOnlySpan<byte> text) =>
        Take(ref text, text.IndexOfAny(MustEscape) is >= 0 and var first ? first : text.Length);

    /// <summary>A search for each single escape would let a text of control characters occupy a core for seconds.</summary>
    private static ReadOnlySpan<byte> TakeRun(scoped ref ReadOnlySpan<byte> text) =>
        Take(ref text, Math.Min(RunBytes, text.Length));

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> text, int length)
    {
        ReadOnlySpan<byte> taken = text[..length];
        text = text[length..];
        return taken;
    }

    private static int Escape(byte code, Span<byte> into)
    {
        if (!MustEscape.Contains(code))
        {
            into[0] = code;
            return 1;
        }

        into[0] = (byte)'\\';
        byte letter = ShortEscape(code);
        if (letter != 0)
        {
            into[1] = letter;
            return 2;
        }

        "u00"u8.CopyTo(into[1..]);
        into[4] = (byte)HexDigits[code >> 4];
        into[5] = (byte)HexDigits[code & 0xF];
        return LongestEscape;
    }

    private static byte ShortEscape(byte code) => code switch
    {
        (byte)'"' => (byte)'"',
        (byte)'\\' => (byte)'\\',
        (byte)'\n' => (byte)'n',
        (byte)'\r' => (byte)'r',
        (byte)'\t' => (byte)'t',
        (byte)'\b' => (byte)'b',
        (byte)'\f' => (byte)'f',
        _ => 0,
    };
}
