namespace RaftMQ.Broker.Problems;

/// <summary>Names in the commands of an advice.</summary>
public static class ShellWord
{
    /// <summary>
    /// Quotes a name for a shell. This prevents command injection: clients choose the names, and an operator pastes the suggested
    /// command into a shell.
    /// </summary>
    public static string Of(string name) =>
        name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-' or '_' or ':' or '/')
            ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
