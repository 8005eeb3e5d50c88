using System.Net.Http.Headers;
using static RaftMQ.Server.Remote.ClientVariables;

namespace RaftMQ.Cli.Contexts;

/// <summary>Reads the <see cref="ClientVariables"/> of a command, which may ask for a missing password.</summary>
internal static class CommandVariables
{
    /// <summary>The value of a variable; null if the variable is not set or empty.</summary>
    public static string? Read(string name) => CommandConsole.Variable(name) is { Length: > 0 } value ? value : null;

    /// <summary>Returns the connect timeout. Its maximum is below the 60 seconds of a whole request.</summary>
    /// <exception cref="CommandFailedException">The variable is invalid.</exception>
    public static TimeSpan ReadConnectTimeout() => Read(ConnectTimeout) switch
    {
        null => CommandCredentials.None.ConnectTimeout,
        var text when Quantity.Duration.Parse(text, Quantity.SecondMs) is >= 1_000 and <= 50_000 and { } ms =>
            TimeSpan.FromMilliseconds(ms),
        var text => throw Invalid($"{ConnectTimeout} must be 1 to 50 seconds, not \"{text}\""),
    };

    /// <summary>Returns the Authorization header for the user or the token in the environment; null if neither is set.</summary>
    /// <exception cref="CommandFailedException">The variables contradict each other, or the password is missing.</exception>
    public static AuthenticationHeaderValue? ReadAuthorization() => AuthorizationOf(Read, ReadPassword);

    /// <summary>Returns the password from the environment, or else from the terminal.</summary>
    /// <exception cref="CommandFailedException">The password is missing.</exception>
    public static string ReadPassword(string user) => Read(Password) ?? PasswordPrompt.Ask($"password of {user}: ")
        ?? throw Invalid(
            $"the password of {user} is missing, and standard input is not a terminal; set {Password}, "
            + "or use --user with --password-file");

    private static CommandFailedException Invalid(string why) => new(ExitCode.Configuration, why);
}
