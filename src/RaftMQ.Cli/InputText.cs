namespace RaftMQ.Cli;

/// <summary>Reads the text that a user gives to a command in a file or on standard input.</summary>
internal static class InputText
{
    public const string StandardInput = "standard input";

    /// <param name="path">Null for standard input.</param>
    /// <param name="option">The option or the argument that names the input.</param>
    /// <exception cref="CommandFailedException">The input cannot be read, is too large, or is no text.</exception>
    public static string Read(string? path, string option, int maxCharacters = TextFile.SmallFileCharacters)
    {
        try
        {
            using Stream input = path is null ? CommandConsole.OpenStandardInput() : TextFile.Open(path);
            return TextFile.Read(input, path ?? StandardInput, maxCharacters);
        }
        catch (TextFileException unreadable)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"{option}: {unreadable.Message}");
        }
    }

    /// <summary>Reads a password or a passphrase.</summary>
    /// <exception cref="CommandFailedException">The file cannot be read, or its first line is empty or too long.</exception>
    public static string FirstLineOf(string path, string option)
    {
        try
        {
            return TextFile.ReadSecret(path);
        }
        catch (TextFileException unreadable)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"{option}: {unreadable.Message}");
        }
    }
}
