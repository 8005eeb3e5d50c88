namespace RaftMQ.Cli.Image;

/// <summary><c>rabbitmq-plugins</c>. RaftMQ has no plugins: a feature is either built in or missing.</summary>
internal static class Plugins
{
    /// <summary>The plugins whose feature is built in, each with what its user must know.</summary>
    private static readonly Dictionary<string, string> BuiltIn = new()
    {
        ["rabbitmq_management"] = "the API is at /api, and the console at /console",
        ["rabbitmq_management_agent"] = "every node serves the management API",
        ["rabbitmq_web_dispatch"] = "every node serves HTTP",
        ["rabbitmq_prometheus"] = "the metrics are at /metrics of port 15692; with TLS, RAFTMQ_METRICS_LISTEN opens that port",
        ["rabbitmq_delayed_message_exchange"] = "declare an exchange of the type x-delayed-message",
        ["rabbitmq_consistent_hash_exchange"] = "declare an exchange of the type x-consistent-hash",
        ["rabbitmq_auth_mechanism_ssl"] = "EXTERNAL works on a port with TLS",
    };

    /// <exception cref="CommandFailedException">
    /// RaftMQ lacks a plugin that the command enables, or cannot disable a built-in feature.
    /// </exception>
    public static string Run(ToolCall call)
    {
        call.RequireKnownOptions(
            "--offline", "--online", "--enabled", "--implicitly-enabled", "--minimal", "-e", "-E", "-m", "-v");
        string[] names = call.Arguments;
        string[] missing = [.. names.Except(BuiltIn.Keys)];
        return call.Command switch
        {
            "list" => Describe(
                BuiltIn.Keys.Where(name => names.Length == 0 || name.Contains(names[0], StringComparison.Ordinal))),
            "enable" or "set" or "is_enabled" or "disable" when names.Length == 0 =>
                throw ToolCall.Wrong("the name of a plugin is missing"),
            "enable" or "set" or "is_enabled" => missing.Length == 0 ? Describe(names) : throw ToolCall.Wrong(
                $"this is RaftMQ, which does not have {Plural.List(missing, "or")}; `rabbitmq-plugins list` shows what it has"),
            "disable" => names.Except(missing).FirstOrDefault() is { } builtIn
                ? throw ToolCall.Wrong($"this is RaftMQ, where {builtIn} is built in and cannot be disabled")
                : $"RaftMQ does not have {Plural.List(missing, "or")}, so there is nothing to disable",
            _ => throw ToolCall.Wrong(
                "this is RaftMQ, whose rabbitmq-plugins has only enable, set, disable, is_enabled and list"),
        };
    }

    private static string Describe(IEnumerable<string> names) =>
        string.Join('\n', names.Select(name => $"{name} is built in: {BuiltIn[name]}"));
}
