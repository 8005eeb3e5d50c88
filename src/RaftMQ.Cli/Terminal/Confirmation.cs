namespace RaftMQ.Cli.Terminal;

/// <summary>
/// Asks for confirmation before data is lost. A script cannot confirm interactively, so a script must pass <c>--yes</c>.
/// </summary>
/// <param name="terminal">The input of the terminal; null if there is no terminal.</param>
internal sealed class Confirmation(TextReader? terminal, TextWriter output)
{
    public static Confirmation OfProcess() =>
        new(CommandConsole.IsInputRedirected || CommandConsole.IsErrorRedirected ? null : CommandConsole.In,
            CommandConsole.Error);

    public static Option<bool> Yes() => new("--yes") { Description = "Do not ask. Required if there is no terminal." };

    /// <summary>Asks the user for confirmation, and throws unless the user agrees.</summary>
    /// <param name="loss">What would be lost, for example <c>jobs and its 3 messages will be deleted</c>.</param>
    /// <exception cref="CommandFailedException">The user has not confirmed.</exception>
    public void Require(string loss)
    {
        if (terminal is null)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"{loss}; add --yes to confirm it");
        }

        output.Write($"{loss}. Continue? [y/N] ");
        output.Flush();
        if (terminal.ReadLine()?.Trim().ToUpperInvariant() is not ("Y" or "YES"))
        {
            throw new CommandFailedException(ExitCode.Configuration, "not confirmed; nothing was done");
        }
    }
}
