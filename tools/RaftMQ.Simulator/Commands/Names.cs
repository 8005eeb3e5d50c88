namespace RaftMQ.Simulator.Commands;

/// <summary>
/// Parses the names of fault kinds and profiles on the command line. Names are not case-sensitive, and the numeric values of the
/// enums are not accepted.
/// </summary>
internal static class Names
{
    public static bool TryParse<T>(string text, out T value)
        where T : struct, Enum
    {
        value = default;
        return text.All(char.IsAsciiLetter) && Enum.TryParse(text, ignoreCase: true, out value) && Enum.IsDefined(value);
    }

    /// <summary>All names, for an error message.</summary>
    public static string Of<T>()
        where T : struct, Enum => string.Join(", ", Enum.GetNames<T>());
}
