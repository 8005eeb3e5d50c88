namespace RaftMQ.Mqtt.Wire;

/// <summary>
/// The characters of a text (MQTT 5 §1.5.4). The standard forbids ill-formed UTF-8, surrogates and U+0000. A receiver may also
/// refuse control characters and non-characters. We refuse them, because such a text could disconnect every subscriber.
/// </summary>
internal static class MqttText
{
    /// <summary>The longest text or binary field. <c>IsAllowed</c> does not check this limit.</summary>
    public const int MaxBytes = ushort.MaxValue;

    public static bool IsAllowed(ReadOnlySpan<byte> utf8)
    {
        while (utf8.IndexOfAnyExceptInRange((byte)' ', (byte)'~') is >= 0 and int at)
        {
            if (Rune.DecodeFromUtf8(utf8[at..], out Rune rune, out int size) != OperationStatus.Done || !IsAllowed(rune))
            {
                return false;
            }

            utf8 = utf8[(at + size)..];
        }

        return true;
    }

    public static bool IsAllowed(string text)
    {
        ReadOnlySpan<char> rest = text;
        while (rest.IndexOfAnyExceptInRange(' ', '~') is >= 0 and int at)
        {
            if (Rune.DecodeFromUtf16(rest[at..], out Rune rune, out int size) != OperationStatus.Done || !IsAllowed(rune))
            {
                return false;
            }

            rest = rest[(at + size)..];
        }

        return true;
    }

    /// <summary>Replaces each forbidden character with "?", and cuts the text to <see cref="MaxBytes"/>.</summary>
    public static string Sanitize(string text)
    {
        var result = new StringBuilder();
        int bytes = 0;
        foreach (Rune original in text.EnumerateRunes())
        {
            Rune rune = IsAllowed(original) ? original : new Rune('?');
            bytes += rune.Utf8SequenceLength;
            if (bytes > MaxBytes)
            {
                break;
            }

            result.Append(rune);
        }

        return result.ToString();
    }

    private static bool IsAllowed(Rune rune)
    {
        // The non-characters are U+FDD0 to U+FDEF, and the last two code points of each plane.
        bool isNonCharacter = rune.Value is >= 0xFDD0 and <= 0xFDEF || (rune.Value & 0xFFFE) == 0xFFFE;
        return !isNonCharacter && !Rune.IsControl(rune);
    }
}
