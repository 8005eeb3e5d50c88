using System.Net.Http.Headers;

namespace RaftMQ.Cli.Contexts;

/// <summary>
/// The nodes that a command asks, and its login. They come from options, from variables, or from a stored context, in this order.
/// No option takes a secret, because other users of a machine can see arguments.
/// </summary>
/// <param name="VirtualHost">The default of <c>--vhost</c>; null for the default virtual host.</param>
internal sealed record Connection(Uri[] Nodes, ClientCredentials Credentials, string? VirtualHost)
{
    private const string DefaultUrl = "http://127.0.0.1:8080";
    private const string PasswordFile = "--password-file";

    /// <summary>The name and the password of the first user of a container, unless variables give others.</summary>
    private const string Guest = "guest";

    public static void AddOptionsTo(Command command)
    {
        command.Add(SharedOptions.Urls(
            $"Client address of any node (or {ClientVariables.Url}). Repeat it to name nodes for a fail-over. "
            + $"[default: that of the context, or {DefaultUrl}]"));
        command.Add(SharedOptions.Text(
            "--context", "CONTEXT",
            $"Use the address and the login that are stored under this name (or {ClientVariables.Context})."));
        command.Add(SharedOptions.Text(
            "--user", "NAME",
            $"Log in as this user (or {ClientVariables.User}). For a token, set {ClientVariables.Token} instead."));
        command.Add(SharedOptions.Text(
            PasswordFile, "FILE",
            "A file with the password for the login in its first line. "
            + $"[default: {ClientVariables.Password}, or the command asks]"));
        command.Add(SharedOptions.Text(
            "--ca", "FILE", $"Trust only the certificate authorities in this file (or {ClientVariables.Authorities})."));
        command.Add(SharedOptions.Text(
            "--certificate", "DIR",
            $"Log in with tls.crt and tls.key in this folder (or {ClientVariables.Certificate}). "
            + "Its ca.crt is the default of --ca."));
        command.Add(new Option<bool>("--allow-insecure")
        {
            Description = $"Send passwords and tokens to other machines in clear text (or {ClientVariables.AllowInsecure}=true).",
        });
    }

    /// <summary>Reads the files, and asks for the password if that is necessary.</summary>
    /// <exception cref="CommandFailedException">A file, the context or the password is missing or cannot be used.</exception>
    public static Connection Read(ParseResult arguments)
    {
        var sources = new Sources(arguments);
        string? url = sources.Variable(ClientVariables.Url) ?? sources.Context?.Url;
        string? folder = sources.Option("--certificate") ?? sources.Variable(ClientVariables.Certificate)
            ?? sources.StoredLogin?.Certificate;
        string? authorities = sources.Option("--ca") ?? sources.Variable(ClientVariables.Authorities) ?? sources.Context?.Ca;
        AuthenticationHeaderValue? login = AuthorizationOf(sources);

        // The password of the container's first user must not go to another node.
        bool isFirstUser = ClientVariables.Read("RAFTMQ_CONTAINER") == "true"
            && sources.Urls is [] && url is null && login is null && folder is null;
        string? firstUser = isFirstUser ? ClientVariables.Read("RABBITMQ_DEFAULT_USER") ?? Guest : null;
        var credentials = new ClientCredentials
        {
            Certificate = folder is null ? null : ClientFiles.ReadCertificate(folder),
            Authorities = authorities is not null ? ClientFiles.ReadAuthorities(authorities)
                : new[] { folder, sources.Context?.Certificate }.OfType<string>().Select(ClientFiles.FindAuthorities)
                    .FirstOrDefault(found => found is not null),
            AllowsInsecure = ValueOf<bool>(arguments, "--allow-insecure") || IsTrue(ClientVariables.AllowInsecure)
                || (sources.Urls is [] && sources.Context is { AllowInsecure: true }),
            Authorization = firstUser is null ? login
                : ClientCredentials.Basic(firstUser, ClientVariables.Read("RABBITMQ_DEFAULT_PASS") ?? Guest),
            AssumedUser = firstUser,
            ConnectTimeout = ClientVariables.ReadConnectTimeout(),
        };
        return new Connection(
            sources.Urls is [] ? NodesOf(url ?? DefaultUrl, sources.Context is null ? ClientVariables.Url : "the context")
                : sources.Urls,
            credentials, isFirstUser ? ClientVariables.Read("RABBITMQ_DEFAULT_VHOST") : sources.Context?.Vhost);
    }

    /// <summary>The value of an option by its name; the default value if the command has no such option.</summary>
    public static T? ValueOf<T>(ParseResult arguments, string name) =>
        arguments.CommandResult.Command.Options.OfType<Option<T>>().FirstOrDefault(each => each.Name == name) is { } option
            ? arguments.GetValue(option)
            : default;

    public static bool IsTrue(string name) => ClientVariables.Read(name) switch
    {
        "true" => true,
        "false" or null => false,
        var other => throw Wrong($"{name} is true or false, not \"{other}\""),
    };

    /// <param name="report">Receives a line for the user when a request is retried or a node is skipped.</param>
    public ApiClient CreateClient(Action<string> report) =>
        new(Nodes, Credentials, report) { VirtualHost = VirtualHost, ExplainNoLeader = ClusterText.WithMissing };

    private static Uri[] NodesOf(string urls, string source)
    {
        try
        {
            return [.. urls.Split(',').Select(Settings.Url)];
        }
        catch (FormatException wrong)
        {
            throw Wrong($"{source}: {wrong.Message}");
        }
    }

    private static AuthenticationHeaderValue? AuthorizationOf(Sources sources) =>
        (sources.Option("--user"), sources.Option(PasswordFile), sources.StoredLogin) switch
        {
            ({ } user, var file, _) => PasswordOf(user, file),
            (null, { } file, var stored) => (sources.Variable(ClientVariables.User) ?? stored?.User) is { } user
                ? PasswordOf(user, file)
                : throw Wrong($"{PasswordFile} is for the login, and no user is named; give --user NAME"),
            (_, _, { User: { } user }) when sources.Variable(ClientVariables.Password) is not null => PasswordOf(user, null),
            (_, _, { User: { } user, Password: { } password }) => ClientVariables.PasswordLoginOf(user, () => password),
            (_, _, { User: { } user, PasswordFile: var file }) => PasswordOf(user, file),
            (_, _, { Token: { } token }) => ClientVariables.TokenLoginOf(token, "the token of the context"),

            // Options override variables, but a node would prefer the Authorization header to the certificate.
            _ when sources.Option("--certificate") is not null || sources.Option("--context") is not null => null,
            _ => ClientVariables.ReadAuthorization(),
        };

    private static AuthenticationHeaderValue PasswordOf(string user, string? file) =>
        ClientVariables.PasswordLoginOf(user, file is null ? null : () => SecretFile.FirstLineOf(file, PasswordFile));

    private static CommandFailedException Wrong(string why) => new(ExitCode.Configuration, why);

    /// <summary>Decides which sources count, so that the secret of one cluster is not sent to another by accident.</summary>
    private sealed class Sources
    {
        private readonly ParseResult _arguments;

        public Sources(ParseResult arguments)
        {
            _arguments = arguments;
            Urls = ValueOf<Uri[]>(arguments, "--url") ?? [];
            Context = (Option("--context"), Variable(ClientVariables.Context), Variable(ClientVariables.Url)) switch
            {
                ({ } name, _, _) => ContextFile.Read().Named(name),
                _ when Urls is not [] => null,
                (_, not null, not null) =>
                    throw Wrong($"{ClientVariables.Context} and {ClientVariables.Url} are both set; unset one"),
                (_, { } name, _) => ContextFile.Read().Named(name),
                (_, _, not null) => null,
                _ => ContextFile.Read() is { Current: { } name } file ? file.Named(name) : null,
            };
        }

        /// <summary>The values of <c>--url</c>.</summary>
        public Uri[] Urls { get; }

        public StoredContext? Context { get; }

        /// <summary>The context, unless an option or a variable gives another login.</summary>
        public StoredContext? StoredLogin =>
            (Option("--user") ?? Option("--certificate") ?? Variable(ClientVariables.User) ?? Variable(ClientVariables.Token)
                ?? Variable(ClientVariables.Certificate)) is null ? Context : null;

        public string? Option(string name) => ValueOf<string>(_arguments, name);

        /// <summary>The option <c>--context</c> overrides the variables, which are probably meant for another cluster.</summary>
        public string? Variable(string name) => Option("--context") is null ? ClientVariables.Read(name) : null;
    }
}
