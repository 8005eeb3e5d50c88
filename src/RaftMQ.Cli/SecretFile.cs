namespace RaftMQ.Cli;

/// <summary>Reads a password or a passphrase from the file that an option names.</summary>
internal static class SecretFile
{
    /// <summary>The maximum number of characters that are read from the file. Every valid secret is shorter.</summary>
    private const int MaxCharacters = 1_024;

    /// <exception cref="CommandFailedException">The file cannot be read, or its first line is empty or too long.</exception>
    public static string FirstLineOf(string path, string option)
    {
        string line = Read(path, option).Split('\n')[0].TrimEnd('\r');
        return line.Length is > 0 and < MaxCharacters ? line : throw new CommandFailedException(
            ExitCode.Configuration,
            $"{option}: the first line of {path} is {(line.Length == 0 ? "empty" : "too long")}; "
            + "write the password or passphrase there");
    }

    private static string Read(string path, string option)
    {
        try
        {
            using var reader = new StreamReader(path);
            char[] text = new char[MaxCharacters];
            return new string(text, 0, reader.ReadBlock(text));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandFailedException(
                ExitCode.Configuration, $"{option}: {failure.Message.TrimEnd('.')}; name a file that this user can read");
        }
    }
}
