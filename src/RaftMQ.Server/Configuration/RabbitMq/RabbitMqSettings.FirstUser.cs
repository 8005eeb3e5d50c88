namespace RaftMQ.Server.Configuration.RabbitMq;

// The variables and keys for the first user and the first virtual host.
internal sealed partial class RabbitMqSettings
{
    /// <summary>The parts of <c>default_permissions</c>, in the order of the old format.</summary>
    public static readonly string[] PermissionKinds = ["configure", "write", "read"];

    /// <summary>The names of the variables and keys that describe the first user and the first virtual host.</summary>
    private readonly List<string> _sources = [];

    /// <summary>RabbitMQ creates no default user if it loads definitions, unless its management plugin loads them.</summary>
    private bool _skipsFirstUser;

    /// <summary>Applies the default user and the default virtual host. A variable overrides a key, as in RabbitMQ.</summary>
    /// <exception cref="ConfigurationException">A value is invalid.</exception>
    public ServeConfiguration ApplyFirstUser(ServeConfiguration configuration)
    {
        // On a host, variables with Bitnami's names usually hold the login of an application.
        string? InContainer(string variable) => configuration.IsContainer ? variable : null;

        bool hasPassword = keys.OtherVariables.Any(each => DefaultValue.IsBitnamiPassword(each.Key));
        DefaultValue? name = TakeDefault("user", hasPassword ? InContainer(DefaultValue.BitnamiUser) : null);
        DefaultValue? password = TakeDefault("pass", InContainer(DefaultValue.BitnamiPassword));
        FirstUser? user = ChooseFirstUser(configuration, name, password);
        if (user is null)
        {
            keys.Override("default_user_tags", "default_permissions");
        }

        if (configuration.IsContainer)
        {
            configuration = WithWebAccess(configuration, DefaultValue.LoginOf(name, password).Name);
        }

        if (name is { Text: not User.Guest })
        {
            configuration = configuration with { Logins = configuration.Logins with { OpenFirstGuestLine = null } };
        }

        bool opensKnownPassword = password is null && user is not null && configuration.Logins.OpenFirstGuestLine is not null;
        if (opensKnownPassword && FindDoubt() is { } doubt)
        {
            warnings.Add($"guest can log in only from this machine, because {doubt}; set {DefaultValue.PasswordVariable}");
            configuration = configuration with { Logins = configuration.Logins with { OpenFirstGuestLine = null } };
        }

        string? host = TakeDefault("vhost", InContainer(DefaultValue.BitnamiVirtualHost))?.Text;
        if (host is not null && !QueueName.Of(host).IsValid)
        {
            throw keys.Wrong(
                _sources[^1], $"the name is not allowed; use 1 to {QueueName.MaxBytes} bytes without control characters");
        }

        return configuration with
        {
            Access = configuration.Access with { FirstUser = user, FirstVirtualHost = host },
            FirstAccountSources = _sources,
        };
    }

    private FirstUser? ChooseFirstUser(ServeConfiguration configuration, DefaultValue? givenName, DefaultValue? givenPassword)
    {
        // Whoever names users in definitions does not expect another account with the known password.
        bool hasUsers = configuration.Definitions.MayNameUsers;
        if (_skipsFirstUser || (hasUsers && givenPassword?.Text is null or User.Guest))
        {
            if (_sources.Count > 0 || !hasUsers)
            {
                warnings.Add(
                    $"{string.Join(", ", _sources.DefaultIfEmpty(User.Guest))}: no first user is created beside definitions, "
                    + "as in RabbitMQ; add the user to the definitions");
            }

            return null;
        }

        if ((givenName ?? givenPassword) is null && !configuration.CreatesGuest)
        {
            return null;
        }

        if (givenPassword is null)
        {
            RequireThatGuestIsMeant(givenName, configuration.IsContainer);
        }

        if (givenPassword is null && keys.IsFileMissing)
        {
            warnings.Add($"no user with the password {User.Guest} is created, because the missing file may have another one");
            return null;
        }

        (string name, string password) = DefaultValue.LoginOf(givenName, givenPassword);
        return Checked(WithRights(new FirstUser(name, password, _sources.FirstOrDefault() ?? "default user")));
    }

    /// <summary>Nothing gives a password. RabbitMQ uses the known one, also if the owner has tried to set another.</summary>
    private void RequireThatGuestIsMeant(DefaultValue? name, bool isContainer)
    {
        if (name is { Text: not User.Guest })
        {
            throw keys.Wrong(
                name.Source, $"this user has no password; set {DefaultValue.PasswordVariable} to a value that is not empty");
        }

        if (isContainer && DefaultValue.FindSlip(keys.Variables) is { } slip)
        {
            string fault = keys.Variables[slip].Length == 0 ? "the variable is empty" : "this variable gives no login";
            throw new ConfigurationException(
                slip, $"{fault}, so the first user would be guest with its known password; set {DefaultValue.UserVariable} and "
                + $"{DefaultValue.PasswordVariable}, or remove the variable");
        }

        if (DefaultValue.AreBothEmpty(keys.Variables))
        {
            warnings.Add(
                $"{DefaultValue.UserVariable} and {DefaultValue.PasswordVariable} are both empty, so they name no first user");
        }
    }

    /// <summary>A sign that the owner expects another first user. It stops no start, because it may have other causes.</summary>
    private string? FindDoubt()
    {
        // An older image has read this variable, and scripts still use it to add a user.
        const string OfOlderImage = "RABBITMQ_PASS";
        if (keys.Variables.GetValueOrDefault(OfOlderImage) is not (null or User.Guest))
        {
            return $"{OfOlderImage} gives no user a password";
        }

        return keys.EmptyFile is { } file ? $"{file} is empty, and may have lost its first user" : null;
    }

    /// <summary>Despite its name, Bitnami's variable keeps the first user on this machine in all protocols.</summary>
    private ServeConfiguration WithWebAccess(ServeConfiguration configuration, string user)
    {
        LoginChoices logins = configuration.Logins;
        return keys.TakeVariable("RABBITMQ_MANAGEMENT_ALLOW_WEB_ACCESS")?.ToUpperInvariant() is null or "YES" or "TRUE" or "1"
            ? configuration
            : configuration with { Logins = logins with { LoopbackUsers = [.. logins.LoopbackUsers ?? [], user] } };
    }

    private FirstUser Checked(FirstUser user)
    {
        try
        {
            user.Validate();
        }
        catch (ProblemException refused)
        {
            throw new ConfigurationException(string.Join(", ", _sources), refused.Problem.Text);
        }

        return Encoding.UTF8.GetByteCount(user.Tags) <= byte.MaxValue ? user
            : throw new ConfigurationException("default_user_tags", $"the tags have more than {byte.MaxValue} bytes");
    }

    /// <summary>Takes a value of the default user from RabbitMQ's variable, from its key, or from Bitnami's variable.</summary>
    /// <param name="ofBitnami">The name of Bitnami's variable; null if that variable is ignored.</param>
    private DefaultValue? TakeDefault(string part, string? ofBitnami)
    {
        (string key, string variable) = ("default_" + part, "RABBITMQ_DEFAULT_" + part.ToUpperInvariant());
        DefaultValue? value = DefaultValue.OfVariable(variable, keys.TakeVariable);
        if (value is not null)
        {
            keys.Override(key);
        }

        value ??= keys.Take(key) is { } text ? new DefaultValue(key, text) : null;
        value ??= ofBitnami is null ? null : DefaultValue.OfVariable(ofBitnami, keys.TakeVariable);
        if (value is null)
        {
            return null;
        }

        if (value.Text is "" || (value.Source == key && value.Text.StartsWith("encrypted:", StringComparison.Ordinal)))
        {
            throw keys.Wrong(value.Source, $"the value is empty or encrypted; set {variable} instead");
        }

        _sources.Add(value.Source);
        return value;
    }

    private FirstUser WithRights(FirstUser user)
    {
        IEnumerable<string> tags = TakeSwitches("default_user_tags", usual: UserRules.Administrator);
        string[] patterns = Array.ConvertAll(
            PermissionKinds, kind => keys.Take($"default_permissions.{kind}", mayBeEmpty: true) ?? user.Patterns.Configure);
        return user with { Tags = string.Join(',', tags), Patterns = (patterns[0], patterns[1], patterns[2]) };
    }

    /// <summary>Takes a set that is written as <c>key.name = true</c> or <c>key = none</c>.</summary>
    /// <param name="usual">The only member if no key names one.</param>
    private string[] TakeSwitches(string key, string? usual)
    {
        string[] named = keys.Below(key);
        string[] chosen = [.. named.Where(each => keys.TakeFlag(each) == true).Select(each => each[(key.Length + 1)..])];
        return keys.Take(key) switch
        {
            null when named.Length == 0 && usual is not null => [usual],
            null or None => chosen,
            _ => throw keys.Wrong(key, $"write {key}.NAME = true, or {key} = {None}"),
        };
    }
}
