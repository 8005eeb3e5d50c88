namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// The name, the password or the virtual host of the first user. The node that creates the user, and the commands in its
/// container that log in as the user, find these values in the same way.
/// </summary>
/// <param name="Source">The name of the variable or the key.</param>
internal sealed record DefaultValue(string Source, string Text)
{
    public const string UserVariable = "RABBITMQ_DEFAULT_USER";

    public const string PasswordVariable = "RABBITMQ_DEFAULT_PASS";

    public const string BitnamiUser = "RABBITMQ_USERNAME";

    public const string BitnamiPassword = "RABBITMQ_PASSWORD";

    public const string BitnamiVirtualHost = "RABBITMQ_VHOST";

    private const string FileSuffix = "_FILE";

    /// <summary>Variables of applications that differ from those of the first user by few letters, but are no slips.</summary>
    private static readonly string[] Lookalikes =
        ["RABBITMQ_DEFAULT_HOST", "RABBITMQ_DEFAULT_PATH", "RABBITMQ_DEFAULT_PORT", "RABBITMQ_DEFAULT_URL"];

    private bool IsOfBitnami => IsBitnamiPassword(Source);

    public static bool IsBitnamiPassword(string variable) => variable is BitnamiPassword or BitnamiPassword + FileSuffix;

    /// <summary>
    /// Finds a variable that was probably meant to replace guest:guest. Call this if no variable has done so: one may be empty,
    /// be mistyped, or name a user without a password.
    /// </summary>
    public static string? FindSlip(IReadOnlyDictionary<string, string> environment) => environment
        .Where(each => each.Value != User.Guest && IsAboutLogin(each.Key.ToUpperInvariant()))
        .Select(each => each.Key).Except(AreBothEmpty(environment) ? [UserVariable, PasswordVariable] : [])
        .Order(StringComparer.Ordinal).FirstOrDefault();

    /// <summary>Public Compose files pass on both variables as <c>${NAME:-}</c>, and mean the guest by default.</summary>
    public static bool AreBothEmpty(IReadOnlyDictionary<string, string> environment) =>
        environment.GetValueOrDefault(UserVariable) is "" && environment.GetValueOrDefault(PasswordVariable) is "";

    /// <summary>Reads a variable, or else the file that the variable with <c>_FILE</c> names. Null if neither is set.</summary>
    /// <param name="read">Returns the value of a variable, or null.</param>
    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static DefaultValue? OfVariable(string variable, Func<string, string?> read)
    {
        if (read(variable) is { } text)
        {
            return new(variable, text);
        }

        return read(variable + FileSuffix) is { } file
            ? new(variable + FileSuffix, ReadFile(file, variable + FileSuffix))
            : null;
    }

    /// <summary>
    /// The name and the password of the first user. A missing name or password is <c>guest</c>. The exception is a password in
    /// the variable of Bitnami's image: its default name is <c>user</c>. If that variable has the password <c>guest</c>, the name
    /// stays <c>guest</c>, because the value then comes from an application that shares its variables with the container.
    /// </summary>
    public static (string Name, string Password) LoginOf(DefaultValue? name, DefaultValue? password) => (
        name?.Text ?? (password is { IsOfBitnami: true, Text: not User.Guest } ? "user" : User.Guest),
        password?.Text ?? User.Guest);

    /// <summary>Leaves out the text, which may be a password.</summary>
    public override string ToString() => Source;

    private static bool IsAboutLogin(string variable)
    {
        string[] beginnings = [UserVariable, PasswordVariable, "RABBITMQ_DEFAULT_PW"];
        return variable is BitnamiUser || IsBitnamiPassword(variable)
            || beginnings.Any(beginning => variable.StartsWith(beginning, StringComparison.Ordinal))
            || Spelling.Closest(variable, [.. Lookalikes, UserVariable, PasswordVariable]) is UserVariable or PasswordVariable;
    }

    private static string ReadFile(string file, string variable)
    {
        try
        {
            return TextFile.ReadSecret(file);
        }
        catch (TextFileException unreadable)
        {
            throw new ConfigurationException(variable, unreadable.Message);
        }
    }
}
