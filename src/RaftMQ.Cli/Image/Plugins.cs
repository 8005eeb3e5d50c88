using RaftMQ.Server.Configuration.RabbitMq;

namespace RaftMQ.Cli.Image;

/// <summary>
/// <c>rabbitmq-plugins</c>. RaftMQ has no plugins: a feature is either built in or missing. Only ports and logins depend on the
/// file <c>enabled_plugins</c>, which a node reads at its start.
/// </summary>
internal static class Plugins
{
    /// <summary>The plugins whose feature is built in, each with what its user must know.</summary>
    private static readonly Dictionary<string, string> BuiltIn = new()
    {
        [EnabledPlugins.Management] = "if it is enabled, /api and /console open on ports 15672 and 8080 at the next start",
        ["rabbitmq_management_agent"] = "every node serves the management API",
        ["rabbitmq_web_dispatch"] = "every node serves HTTP",
        [EnabledPlugins.Prometheus] = "if it is enabled, port 15692 opens at the next start; with TLS, set RAFTMQ_METRICS_LISTEN",
        ["rabbitmq_delayed_message_exchange"] = "declare an exchange of the type x-delayed-message",
        ["rabbitmq_consistent_hash_exchange"] = "declare an exchange of the type x-consistent-hash",
        ["rabbitmq_amqp1_0"] = "clients of AMQP 1.0 use the usual AMQP port",
        [EnabledPlugins.External] = "if it is enabled, and auth_mechanisms names EXTERNAL, a certificate logs in over AMQP",
        [EnabledPlugins.Mqtt] = "if it is enabled, port 1883 opens at the next start of the node",
        [EnabledPlugins.WebMqtt] = "if it is enabled, ports 15675 and 1883 open at the next start of the node",
    };

    private static readonly string[] Switchable = EnabledPlugins.Switchable;

    /// <param name="variable">Returns an environment variable, or null.</param>
    /// <exception cref="CommandFailedException">
    /// RaftMQ lacks a plugin that the command enables, or cannot disable a built-in feature.
    /// </exception>
    public static string Run(ToolCall call, Func<string, string?> variable)
    {
        call.RequireKnownOptions(
            "--offline", "--online", "--enabled", "--implicitly-enabled", "--minimal", "-e", "-E", "-m", "-v");
        string[] names = call.Arguments;
        string[] missing = [.. names.Except(BuiltIn.Keys)];
        string file = variable(EnabledPlugins.FileVariable) is { Length: > 0 } named ? named : "/etc/rabbitmq/enabled_plugins";
        string text = call.Command switch
        {
            "list" => Describe(
                BuiltIn.Keys.Where(name => names.Length == 0 || name.Contains(names[0], StringComparison.Ordinal))),
            "enable" or "set" or "is_enabled" or "disable" when names.Length == 0 =>
                throw ToolCall.Wrong("the name of a plugin is missing"),
            "enable" or "set" or "is_enabled" => missing.Length == 0 ? Describe(names) : throw ToolCall.Wrong(
                $"this is RaftMQ, which does not have {Plural.List(missing, "or")}; `rabbitmq-plugins list` shows what it has"),
            "disable" when names.Except(missing).Except(Switchable).FirstOrDefault() is { } builtIn =>
                throw ToolCall.Wrong($"this is RaftMQ, where {builtIn} is built in and cannot be disabled"),
            "disable" => missing.Length == 0 ? Describe(names)
                : $"RaftMQ does not have {Plural.List(missing, "or")}, so there is nothing to disable",
            _ => throw ToolCall.Wrong(
                "this is RaftMQ, whose rabbitmq-plugins has only enable, set, disable, is_enabled and list"),
        };
        if (call.Command == "set" || (call.Command != "list" && names.Intersect(Switchable).Any()))
        {
            Switch(call.Command, [.. names.Intersect(Switchable)], file);
        }

        return text;
    }

    /// <summary>Applies a command to the switchable plugins in the file. All other names in the file stay.</summary>
    private static void Switch(string command, string[] names, string file)
    {
        try
        {
            EnabledPlugins old = EnabledPlugins.Read(file);
            string[] disabled = [.. names.Where(name => !old.Has(name))];
            string[] changed = command switch
            {
                "enable" => [.. old.Names.Union(names)],
                "set" => [.. old.Names.Where(name => !EnablesAny(name, Switchable)), .. names],
                "disable" => [.. old.Names.Where(name => !EnablesAny(name, names))],
                _ when disabled.Length > 0 => throw ToolCall.Wrong($"{file} does not enable {Plural.List(disabled, "or")}"),
                _ => [.. old.Names],
            };
            if (!changed.SequenceEqual(old.Names))
            {
                Write(file, $"[{string.Join(',', changed)}].\n");
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ConfigurationException)
        {
            throw ToolCall.Wrong(
                $"{file} cannot be changed ({failure.Message}); name the plugins in RABBITMQ_ENABLED_PLUGINS instead");
        }
    }

    /// <summary>Root often runs this command, and the node reads the file as another user. Our umask would forbid that.</summary>
    private static void Write(string file, string text)
    {
        bool isNew = !File.Exists(file);
        File.WriteAllText(file, text);
        if (isNew && !OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(file, File.GetUnixFileMode(file) | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        }
    }

    private static bool EnablesAny(string name, string[] plugins) => plugins.Any(plugin => EnabledPlugins.Enables(name, plugin));

    private static string Describe(IEnumerable<string> names) =>
        string.Join('\n', names.Select(name => $"{name} is built in: {BuiltIn[name]}"));
}
