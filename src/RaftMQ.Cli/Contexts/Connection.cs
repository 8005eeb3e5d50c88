using System.Net.Http.Headers;
using RaftMQ.Server.Configuration.RabbitMq;

namespace RaftMQ.Cli.Contexts;

/// <summary>
/// The nodes that a command asks, and its login. They come either from a stored context or from variables, never from both, so
/// that the secret of one cluster is not sent to another. Options override that source. No option takes a secret, because other
/// users of a machine can see arguments.
/// </summary>
/// <param name="VirtualHost">The default of <c>--vhost</c>; null for the default virtual host.</param>
/// <param name="Context">The name of the context; null if no context is used.</param>
internal sealed record Connection(Uri[] Nodes, CommandCredentials Credentials, string? VirtualHost, string? Context = null)
{
    private const string DefaultUrl = "http://127.0.0.1:8080";
    private const string PasswordFile = "--password-file";

    private static readonly string[] OptionNames =
        ["--url", "--context", "--user", PasswordFile, "--ca", "--certificate", "--allow-insecure"];

    /// <summary>The options that <see cref="AddOptionsTo"/> has added to a command; none for other commands.</summary>
    public static IEnumerable<Option> OptionsOf(Command command) => command.Options.Any(option => option.Name == "--context")
        ? command.Options.Where(option => OptionNames.Contains(option.Name))
        : [];

    public static void AddOptionsTo(Command command)
    {
        command.Add(SharedOptions.Urls(
            $"Client address of any node (or {ClientVariables.Url}). Repeat the option to name more nodes for failover. "
            + $"[default: the context's addresses, or {DefaultUrl}]"));
        command.Add(SharedOptions.Text(
            "--context", "CONTEXT",
            $"Use the address and the login of this context (or {ClientVariables.Context})."));
        command.Add(SharedOptions.Text(
            "--user", "NAME",
            $"Log in as this user (or {ClientVariables.User}). For a token, set {ClientVariables.Token} instead."));
        command.Add(SharedOptions.Text(
            PasswordFile, "FILE",
            "Read the login password from the first line of this file. "
            + $"[default: {ClientVariables.Password}, or the command asks]"));
        command.Add(SharedOptions.Text(
            "--ca", "FILE", $"Trust only the certificate authorities in this file (or {ClientVariables.Authorities})."));
        command.Add(SharedOptions.Text(
            "--certificate", "DIR",
            $"Log in with tls.crt and tls.key in this folder (or {ClientVariables.Certificate}). "
            + "Without --ca, the ca.crt in this folder is trusted."));
        command.Add(new Option<bool>("--allow-insecure")
        {
            Description =
                $"Allow sending passwords and tokens to other machines in clear text (or {ClientVariables.AllowInsecure}=true).",
        });
    }

    /// <summary>Reads the files, and asks for the password if that is necessary.</summary>
    /// <param name="report">Receives a line for the user if a chosen context or a variable is ignored.</param>
    /// <exception cref="CommandFailedException">A file, the context or the password is missing or cannot be used.</exception>
    public static Connection Read(ParseResult arguments, Action<string>? report = null)
    {
        Uri[] urls = ValueOf<Uri[]>(arguments, "--url") ?? [];
        string? name = ValueOf<string>(arguments, "--context") ?? ChosenContext(hasUrlOption: urls is not [], report);
        StoredContext? context = name is null ? null : ContextFile.Read().Named(name);
        string? url = context is null ? CommandVariables.Read(ClientVariables.Url) : context.Url;
        if (context is not null && urls.Except(NodesOf(context.Url, "the context")).FirstOrDefault() is { } foreign)
        {
            throw Wrong($"the context {name} has no address {ApiClient.AuthorityOf(foreign)}, so its login is not sent there; "
                + "omit --context, or store the address with `raftmq context add`");
        }

        string? folder = ValueOf<string>(arguments, "--certificate")
            ?? (context is null ? CommandVariables.Read(ClientVariables.Certificate) : context.Certificate);
        string? authorities = ValueOf<string>(arguments, "--ca")
            ?? (context is null ? CommandVariables.Read(ClientVariables.Authorities) : context.Ca);
        AuthenticationHeaderValue? login = AuthorizationOf(arguments, context);

        // The password of the container's first user must not go to another node.
        bool isFirstUser = CommandVariables.Read("RAFTMQ_CONTAINER") == "true"
            && urls is [] && url is null && login is null && folder is null;
        FirstLogin? first = isFirstUser ? FirstLogin.Read() : null;
        var credentials = new CommandCredentials
        {
            Certificate = folder is null ? null : ClientFiles.ReadCertificate(folder),
            Authorities = authorities is not null ? ClientFiles.ReadAuthorities(authorities)
                : new[] { folder, context?.Certificate }.OfType<string>().Select(ClientFiles.FindAuthorities)
                    .FirstOrDefault(found => found is not null),
            AllowsInsecure = ValueOf<bool>(arguments, "--allow-insecure")
                || (context?.AllowInsecure ?? IsTrue(ClientVariables.AllowInsecure)),
            Authorization = first?.Authorization ?? login,
            AssumedUser = first?.User,
            ConnectTimeout = CommandVariables.ReadConnectTimeout(),
        };
        return new Connection(
            urls is [] ? NodesOf(url ?? DefaultUrl, context is null ? ClientVariables.Url : "the context") : urls,
            credentials, first is null ? context?.Vhost : first.VirtualHost, name);
    }

    /// <summary>The value of an option by its name; the default value if the command has no such option.</summary>
    public static T? ValueOf<T>(ParseResult arguments, string name) =>
        arguments.CommandResult.Command.Options.OfType<Option<T>>().FirstOrDefault(each => each.Name == name) is { } option
            ? arguments.GetValue(option)
            : default;

    public static bool IsTrue(string name) => CommandVariables.Read(name) switch
    {
        "true" => true,
        "false" or null => false,
        var other => throw Wrong($"{name} must be true or false, not \"{other}\""),
    };

    /// <param name="report">Receives a line for the user when a request is retried or a node is skipped.</param>
    public CommandClient CreateClient(Action<string> report) =>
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

    /// <summary>The context of a command without <c>--context</c>; null if none is chosen, or if an address is given.</summary>
    private static string? ChosenContext(bool hasUrlOption, Action<string>? report)
    {
        string? name = CommandVariables.Read(ClientVariables.Context);
        bool hasUrl = hasUrlOption || CommandVariables.Read(ClientVariables.Url) is not null;
        if (name is not null && hasUrl && !hasUrlOption)
        {
            throw Wrong($"{ClientVariables.Context} and {ClientVariables.Url} are both set; unset one");
        }

        try
        {
            name ??= ContextFile.Read().Current;
        }
        catch (CommandFailedException) when (hasUrl)
        {
            // A command with an address does not need the file.
        }

        if (name is not null && hasUrl)
        {
            report?.Invoke($"{(hasUrlOption ? "--url" : ClientVariables.Url)} overrides the context {name}: "
                + "its login and its virtual host are not used");
            return null;
        }

        if (name is not null && ClientVariables.Login.FirstOrDefault(each => CommandVariables.Read(each) is not null) is { } set)
        {
            report?.Invoke($"{set} is ignored, because the context {name} is used");
        }

        return name;
    }

    private static AuthenticationHeaderValue? AuthorizationOf(ParseResult arguments, StoredContext? context)
    {
        (string? user, string? file) = (ValueOf<string>(arguments, "--user"), ValueOf<string>(arguments, PasswordFile));
        if ((user ?? file) is null)
        {
            // A node would prefer the Authorization header to the certificate.
            if (ValueOf<string>(arguments, "--certificate") is not null)
            {
                return null;
            }

            if (context is null)
            {
                return CommandVariables.ReadAuthorization();
            }

            if (context.User is null)
            {
                return context.Token is { } token ? ClientVariables.TokenLoginOf(token, "the token of the context") : null;
            }
        }

        user ??= (context is null ? CommandVariables.Read(ClientVariables.User) : context.User)
            ?? throw Wrong($"{PasswordFile} needs the name of the user who logs in; give --user NAME");
        StoredContext? stored = context?.User == user ? context : null;
        return (file ?? stored?.PasswordFile) is { } path
            ? ClientVariables.PasswordLoginOf(user, () => InputText.FirstLineOf(path, PasswordFile))
            : ClientVariables.PasswordLoginOf(user, context is null ? () => CommandVariables.ReadPassword(user) : StoredOrTyped);

        string StoredOrTyped() => stored?.Password ?? PasswordPrompt.Ask($"password of {user}: ")
            ?? throw Wrong($"the context has no password of {user}, and standard input is not a terminal; give {PasswordFile}");
    }

    private static CommandFailedException Wrong(string why) => new(ExitCode.Configuration, why);
}

/// <summary>The first user of a container, as its variables describe that user.</summary>
internal sealed record FirstLogin(string User, AuthenticationHeaderValue Authorization, string? VirtualHost)
{
    /// <exception cref="ConfigurationException">The file of a variable cannot be read.</exception>
    public static FirstLogin Read()
    {
        bool isBitnami = DefaultValue.OfVariable(DefaultValue.BitnamiPassword, CommandVariables.Read) is not null;
        (string name, string password) = DefaultValue.LoginOf(
            Find(DefaultValue.UserVariable, isBitnami ? DefaultValue.BitnamiUser : null),
            Find(DefaultValue.PasswordVariable, DefaultValue.BitnamiPassword));
        string? host = Find("RABBITMQ_DEFAULT_VHOST", DefaultValue.BitnamiVirtualHost)?.Text;
        return new(name, ClientCredentials.Basic(name, password), host);
    }

    private static DefaultValue? Find(string variable, string? ofBitnami) =>
        DefaultValue.OfVariable(variable, CommandVariables.Read)
        ?? (ofBitnami is null ? null : DefaultValue.OfVariable(ofBitnami, CommandVariables.Read));
}
