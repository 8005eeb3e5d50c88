using System.CommandLine;
using System.Net.Http.Headers;
using RaftMQ.Contracts;
using RaftMQ.Server.Operation;
using RaftMQ.Server.Operation.Login;

namespace RaftMQ.Server.Commands;

/// <summary>
/// The options and variables for the login of a command. An option overrides its variable. No
/// option takes a secret, because other users of a machine can see arguments.
/// </summary>
internal sealed class LoginOptions
{
    private const string PasswordFile = "--password-file";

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

    /// <summary>Adds the options to a command.</summary>
    public LoginOptions(Command command)
    {
        command.Add(_user);
        command.Add(_passwordFile);
        command.Add(_authorities);
        command.Add(_certificate);
        command.Add(_allowInsecure);
    }

    /// <summary>Reads the files, and asks for the password if that is necessary.</summary>
    /// <exception cref="CommandFailedException">Something is missing or cannot be used.</exception>
    public ClientCredentials Read(ParseResult arguments)
    {
        string? folder = arguments.GetValue(_certificate) ?? Variable(ClientVariables.Certificate);
        string? authorities = arguments.GetValue(_authorities) ?? Variable(ClientVariables.Authorities);
        return new ClientCredentials
        {
            Certificate = folder is null ? null : ClientFiles.ReadCertificate(folder),
            Authorities = authorities is not null ? ClientFiles.ReadAuthorities(authorities)
                : folder is null ? null : ClientFiles.FindAuthorities(folder),
            AllowsInsecure = arguments.GetValue(_allowInsecure) || IsTrue(ClientVariables.AllowInsecure),
            Authorization = AuthorizationOf(arguments),
        };
    }

    /// <summary>The user or the token in the environment; null for neither.</summary>
    public static AuthenticationHeaderValue? AuthorizationOfVariables() =>
        (Variable(ClientVariables.User), Variable(ClientVariables.Token)?.Trim()) switch
        {
            (not null, not null) => throw Wrong($"{ClientVariables.User} and {ClientVariables.Token} are both set; unset one"),
            ({ } user, null) => PasswordOf(user),
            (null, { } token) => token.Length > 0 && token.All(character => character is > ' ' and <= '~')
                ? new AuthenticationHeaderValue("Bearer", token)
                : throw Wrong($"{ClientVariables.Token} has characters that no token has; set it to the token alone"),
            _ => Variable(ClientVariables.Password) is null ? null
                : throw Wrong($"{ClientVariables.Password} is set, but no user; give --user NAME or set {ClientVariables.User}"),
        };

    private AuthenticationHeaderValue? AuthorizationOf(ParseResult arguments) =>
        (arguments.GetValue(_user), arguments.GetValue(_passwordFile)) switch
        {
            ({ } user, var file) => PasswordOf(user, file),
            (null, { } file) => Variable(ClientVariables.User) is { } user ? PasswordOf(user, file)
                : throw Wrong($"{PasswordFile} is for the login, and no user is named; give --user NAME"),

            // A node prefers the header to a certificate. But an option overrides variables.
            _ => arguments.GetValue(_certificate) is null ? AuthorizationOfVariables() : null,
        };

    private static AuthenticationHeaderValue PasswordOf(string user, string? file = null)
    {
        if (user.Contains(':'))
        {
            throw Wrong($"the name of a user has no colon; give the name alone, and the password in {ClientVariables.Password}");
        }

        string password = file is not null ? SecretFile.FirstLineOf(file, PasswordFile)
            : Variable(ClientVariables.Password) ?? PasswordPrompt.Ask($"password of {user}: ") ?? throw Wrong(
                $"the password of {user} is missing, and standard input is not a terminal; set {ClientVariables.Password}, "
                + $"or use --user with {PasswordFile}");
        return ClientCredentials.Basic(user, password);
    }

    private static bool IsTrue(string name) => Variable(name) switch
    {
        "true" => true,
        "false" or null => false,
        var other => throw Wrong($"{name} is true or false, not \"{other}\""),
    };

    /// <summary>An empty variable counts as not set.</summary>
    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private static CommandFailedException Wrong(string why) => new(ExitCode.Configuration, why);
}
