namespace RaftMQ.Http.Pipeline;

/// <summary>
/// Escapes UTF-8 for JSON strings. It escapes only what RFC 8259 (section 7) demands, so that a message comes back as it was
/// sent. The encoders of .NET are not used: they escape more, and do not report the escaped length in advance.
/// </summary>
internal static class JsonText
{
    private const string HexDigits = "0123456789abcdef";
    private const int LongestEscape = 6;

    private static readonly SearchValues<byte> MustEscape =
        SearchValues.Create([.. Enumerable.Range(0, 0x20).Select(code => (byte)code), (byte)'"', (byte)'\\']);

    /// <summary>The length of the escaped text, without quotes.</summary>
    public static int EscapedLength(ReadOnlySpan<byte> text)
    {
        int length = text.Length;
        int next;
        while ((next = text.IndexOfAny(MustEscape)) >= 0)
        {
            length += (ShortEscape(text[next]) == 0 ? LongestEscape : 2) - 1;
            text = text[(next + 1)..];
        }

        return length;
    }

    /// <summary>Writes the escaped text, without quotes.</summary>
    public static void WriteEscaped(IBufferWriter<byte> output, ReadOnlySpan<byte> text)
    {
        int next;
        while ((next = text.IndexOfAny(MustEscape)) >= 0)
        {
            output.Write(text[..next]);
            Span<byte> escape = output.GetSpan(LongestEscape);
            output.Advance(Escape(text[next], escape));
            text = text[(next + 1)..];
        }

        output.Write(text);
    }

    /// <summary>Decodes Base64 without a copy of the text in UTF-16. Returns null if the text is not Base64.</summary>
    public static byte[]? FromBase64(ReadOnlySpan<byte> text)
    {
        if (!Base64.IsValid(text, out int length))
        {
            return null;
        }

        byte[] bytes = new byte[length];
        Base64.DecodeFromUtf8(text, bytes, out _, out _);
        return bytes;
    }

    private static int Escape(byte code, Span<byte> into)
    {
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
