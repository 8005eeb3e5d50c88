using System.Net.Http.Headers;

namespace RaftMQ.Cli;

/// <summary>
/// The options and variables for the login of a command. An option overrides its variable. No option takes a secret, because
/// other users of a machine can see arguments.
/// </summary>
internal sealed class LoginOptions
{
    private const string PasswordFile = "--password-file";

    /// <summary>The name and the password of the first user of a container, unless variables give others.</summary>
    private const string Guest = "guest";

    private readonly Option<string> _user = new("--user")
    {
        Description = $"Log in as this user (or {ClientVariables.User}). For a token, set {ClientVariables.Token} instead.",
        HelpName = "NAME",
    };

    private readonly Option<string> _passwordFile = new(PasswordFile)
    {
        Description = "A file with the password for the login in its first line. "
            + $"[default: {ClientVariables.Password}, or the command asks]",
        HelpName = "FILE",
    };

    private readonly Option<string> _authorities = new("--ca")
    {
        Description = $"Trust only the certificate authorities in this file (or {ClientVariables.Authorities}).",
        HelpName = "FILE",
    };

    private readonly Option<string> _certificate = new("--certificate")
    {
        Description = $"Log in with tls.crt and tls.key in this folder (or {ClientVariables.Certificate}). Its ca.crt is the "
            + "default of --ca.",
        HelpName = "DIR",
    };

    private readonly Option<bool> _allowInsecure = new("--allow-insecure")
    {
        Description = $"Send passwords and tokens to other machines in clear text (or {ClientVariables.AllowInsecure}=true).",
    };

    public LoginOptions(Command command)
    {
        command.Add(_user);
        command.Add(_passwordFile);
        command.Add(_authorities);
        command.Add(_certificate);
        command.Add(_allowInsecure);
    }

    /// <summary>Reads the files, and asks for the password if that is necessary.</summary>
    /// <exception cref="CommandFailedException">A file or the password is missing or cannot be used.</exception>
    public ClientCredentials Read(ParseResult arguments)
    {
        string? folder = arguments.GetValue(_certificate) ?? ClientVariables.Read(ClientVariables.Certificate);
        string? authorities = arguments.GetValue(_authorities) ?? ClientVariables.Read(ClientVariables.Authorities);
        AuthenticationHeaderValue? login = AuthorizationOf(arguments);
        string? firstUser = login is null && folder is null ? FirstUserOfContainer(arguments) : null;
        return new ClientCredentials
        {
            Certificate = folder is null ? null : ClientFiles.ReadCertificate(folder),
            Authorities = authorities is not null ? ClientFiles.ReadAuthorities(authorities)
                : folder is null ? null : ClientFiles.FindAuthorities(folder),
            AllowsInsecure = arguments.GetValue(_allowInsecure) || IsTrue(ClientVariables.AllowInsecure),
            Authorization = firstUser is null ? login
                : ClientCredentials.Basic(firstUser, ClientVariables.Read("RABBITMQ_DEFAULT_PASS") ?? Guest),
            AssumedUser = firstUser,
            ConnectTimeout = ClientVariables.ReadConnectTimeout(),
        };
    }

    /// <summary>
    /// Returns the user that the node of this container creates at its first start; null outside the image. With <c>--url</c> or
    /// its variable it is null, too, because the password must not go to another node.
    /// </summary>
    private static string? FirstUserOfContainer(ParseResult arguments) =>
        ClientVariables.Read("RAFTMQ_CONTAINER") == "true" && arguments.GetResult("--url") is OptionResult { Implicit: true }
            && ClientVariables.Read(ClientVariables.Url) is null
            ? ClientVariables.Read("RABBITMQ_DEFAULT_USER") ?? Guest
            : null;

    private AuthenticationHeaderValue? AuthorizationOf(ParseResult arguments) =>
        (arguments.GetValue(_user), arguments.GetValue(_passwordFile)) switch
        {
            ({ } user, var file) => PasswordOf(user, file),
            (null, { } file) => ClientVariables.Read(ClientVariables.User) is { } user ? PasswordOf(user, file)
                : throw Wrong($"{PasswordFile} is for the login, and no user is named; give --user NAME"),

            // If the certificate is given as an option, ignore the login in the environment variables. Options override
            // variables, but a node would prefer the Authorization header to the certificate.
            _ => arguments.GetValue(_certificate) is null ? ClientVariables.ReadAuthorization() : null,
        };

    private static AuthenticationHeaderValue PasswordOf(string user, string? file) =>
        ClientVariables.PasswordLoginOf(user, file is null ? null : () => SecretFile.FirstLineOf(file, PasswordFile));

    public static bool IsTrue(string name) => ClientVariables.Read(name) switch
    {
        "true" => true,
        "false" or null => false,
        var other => throw Wrong($"{name} is true or false, not \"{other}\""),
    };

    private static CommandFailedException Wrong(string why) => new(ExitCode.Configuration, why);
}
