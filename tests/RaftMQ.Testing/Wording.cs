namespace RaftMQ.Testing;

/// <summary>
/// Marks words of the program in a slow test. Use it only if no exit code, reason, log event or record tells the same.
/// <c>WordingTests</c> looks for the words in <c>src</c>, so a reworded sentence fails already in <c>dotnet test</c>.
/// </summary>
public static class Wording
{
    /// <param name="words">A literal. Its numbers and its interpolated values need not be in the source.</param>
    /// <param name="file">The source file with the words, if several files have them.</param>
    public static string Of(string words, string? file = null) => words;
}
