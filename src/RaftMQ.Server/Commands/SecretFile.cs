using RaftMQ.Contracts;

namespace RaftMQ.Server.Commands;

/// <summary>Reads a password or a passphrase from the file that an option names.</summary>
internal static class SecretFile
{
    /// <summary>More than any valid secret has, so a line that is cut here is refused.</summary>
    private const int MostCharacters = 1_024;

    /// <exception cref="CommandFailedException">The file cannot be read.</exception>
    public static string FirstLineOf(string path, string option)
    {
        try
        {
            using var reader = new StreamReader(path);
            char[] text = new char[MostCharacters];
            return new string(text, 0, reader.ReadBlock(text)).Split('\n')[0].TrimEnd('\r');
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandFailedException(
                ExitCode.Configuration, $"{option}: {failure.Message.TrimEnd('.')}; name a file that this user can read");
        }
    }
}
