namespace RaftMQ.Cli.Terminal;

/// <summary>Asks for a password on the terminal, without echo.</summary>
internal static class PasswordPrompt
{
    private const char EndOfInput = '\u0004';
    private const char EraseLine = '\u0015';

    /// <summary>Returns what a person types; null if standard input is not a terminal.</summary>
    public static string? Ask(string question)
    {
        if (CommandConsole.IsInputRedirected)
        {
            return null;
        }

        // Reading KeyAvailable turns the terminal's echo off. The echo must be off before the prompt appears.
        _ = Console.KeyAvailable;
        Console.Error.Write(question);
        var typed = new StringBuilder();
        while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter, KeyChar: not EndOfInput } key)
        {
            if (key.Key == ConsoleKey.Backspace || key.KeyChar == EraseLine)
            {
                typed.Length = key.KeyChar == EraseLine ? 0 : Math.Max(0, typed.Length - 1);
            }
            else if (!char.IsControl(key.KeyChar))
            {
                typed.Append(key.KeyChar);
            }
        }

        Console.Error.WriteLine();
        return typed.ToString();
    }
}
