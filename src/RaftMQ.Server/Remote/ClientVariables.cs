using System.Net.Http.Headers;

namespace RaftMQ.Server.Remote;

/// <summary>The environment variables of the commands that talk to a node.</summary>
internal static class ClientVariables
{
    /// <summary>The client addresses of nodes, separated by commas.</summary>
    public const string Url = "RAFTMQ_URL";

    /// <summary>The name of a stored context, instead of <see cref="Url"/>.</summary>
    public const string Context = "RAFTMQ_CONTEXT";

    /// <summary>The <see cref="ClientCredentials.ConnectTimeout"/>. A plain number means seconds.</summary>
    public const string ConnectTimeout = "RAFTMQ_CONNECT_TIMEOUT";

    public const string User = "RAFTMQ_USER";

    public const string Password = "RAFTMQ_PASSWORD";

    /// <summary>A token, instead of a user and a password.</summary>
    public const string Token = "RAFTMQ_TOKEN";

    /// <summary>The file with the trusted certificate authorities.</summary>
    public const string Authorities = "RAFTMQ_CA";

    /// <summary>The folder with the client certificate.</summary>
    public const string Certificate = "RAFTMQ_CERTIFICATE";

    /// <summary>The passphrase of an encrypted backup.</summary>
    public const string Passphrase = "RAFTMQ_PASSPHRASE";

    /// <summary>The password for the source of <c>raftmq migrate</c>.</summary>
    public const string FromPassword = "RAFTMQ_FROM_PASSWORD";

    /// <summary>The password for the target of <c>raftmq migrate</c>.</summary>
    public const string ToPassword = "RAFTMQ_TO_PASSWORD";

    /// <summary>The variable that allows secrets in clear text. A node reads the same variable as one of its settings.</summary>
    public const string AllowInsecure = "RAFTMQ_ALLOW_INSECURE";

    /// <summary>The control routes of <c>raftmq test</c>, which sets this variable for its command.</summary>
    public const string TestUrl = "RAFTMQ_TEST_URL";

    /// <summary>
    /// The names of all variables above. A node ignores these variables, and does not report them as unknown settings.
    /// </summary>
    public static IReadOnlyList<string> All { get; } =
    [
        Url, Context, ConnectTimeout, User, Password, Token, Authorities, Certificate, Passphrase, FromPassword, ToPassword,
        AllowInsecure, TestUrl,
    ];

    /// <summary>The variables of the login. A stored context replaces all of them.</summary>
    public static IReadOnlyList<string> Login { get; } = [User, Token, Password, Certificate, Authorities, AllowInsecure];

    /// <summary>Returns the Authorization header for the user or the token in the environment; null if neither is set.</summary>
    /// <param name="read">Returns the value of a variable; null if the variable is not set or empty.</param>
    /// <param name="missingPassword">Supplies the password of a user, if the environment has none.</param>
    /// <exception cref="CommandFailedException">The variables contradict each other, or the password is missing.</exception>
    public static AuthenticationHeaderValue? AuthorizationOf(Func<string, string?> read, Func<string, string> missingPassword) =>
        (read(User), read(Token)?.Trim()) switch
        {
            (not null, not null) => throw Invalid($"{User} and {Token} are both set; unset one"),
            ({ } user, null) => PasswordLoginOf(user, () => read(Password) ?? missingPassword(user)),
            (null, { } token) => TokenLoginOf(token, Token),
            _ => read(Password) is null ? null : throw Invalid($"{Password} is set, but no user; give --user NAME or set {User}"),
        };

    /// <param name="source">Where the token comes from, for the error message.</param>
    /// <exception cref="CommandFailedException">The text is no token.</exception>
    public static AuthenticationHeaderValue TokenLoginOf(string token, string source) =>
        token.Length > 0 && token.All(character => character is > ' ' and <= '~')
            ? new AuthenticationHeaderValue("Bearer", token)
            : throw Invalid($"{source} has characters that are not valid in a token; set it to the token alone");

    /// <summary>Returns the Authorization header for a user who logs in with a password.</summary>
    /// <exception cref="CommandFailedException">The name is invalid, or the password is missing.</exception>
    public static AuthenticationHeaderValue PasswordLoginOf(string user, Func<string> readPassword) => user.Contains(':')
        ? throw Invalid($"a user name must not contain a colon; give the name alone, and the password in {Password}")
        : ClientCredentials.Basic(user, readPassword());

    private static CommandFailedException Invalid(string why) => new(ExitCode.Configuration, why);
}
