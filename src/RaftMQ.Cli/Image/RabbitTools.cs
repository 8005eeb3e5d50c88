namespace RaftMQ.Cli.Image;

/// <summary>
/// The programs <c>rabbitmqctl</c>, <c>rabbitmq-diagnostics</c>, <c>rabbitmq-plugins</c> and others of the image. Each is a link
/// to a script that calls <c>raftmq as PROGRAM …</c>. Health checks and the enabling of plugins work. Every other subcommand
/// fails and names our command.
/// </summary>
internal static class RabbitTools
{
    /// <summary>The first argument of <c>raftmq</c> that selects these programs.</summary>
    public const string Word = "as";

    private const string Guide = "docs/tutorials/containers.md";

    /// <summary>Our commands, each with the subcommands of RabbitMQ that it replaces.</summary>
    public static IReadOnlyList<(string Ours, string Theirs)> Replacements { get; } =
    [
        ("queue list", "list_queues list_unresponsive_queues"),
        ("queue consumers", "list_consumers"),
        ("queue purge", "purge_queue"),
        ("queue delete", "delete_queue"),
        ("exchange list", "list_exchanges"),
        ("exchange show", "list_bindings"),
        ("connection list", "list_connections list_channels"),
        ("connection close", "close_connection close_all_connections close_all_user_connections"),
        ("user add", "add_user"),
        ("user list", "list_users list_permissions list_user_permissions authenticate_user"),
        ("user set", "set_user_tags set_permissions set_permissions_globally clear_permissions change_password clear_password"),
        ("user remove", "delete_user"),
        ("user topics", "set_topic_permissions clear_topic_permissions"),
        ("user limits", "set_user_limits clear_user_limits list_user_limits"),
        ("vhost create", "add_vhost"),
        ("vhost list", "list_vhosts"),
        ("vhost delete", "delete_vhost"),
        ("vhost limits", "set_vhost_limits clear_vhost_limits list_vhost_limits"),
        ("policy set", "set_policy"),
        ("policy list", "list_policies"),
        ("policy delete", "clear_policy"),
        ("definitions export", "export_definitions export"),
        ("definitions import", "import_definitions import set_operator_policy"),
        ("cluster add", "join_cluster add_member grow"),
        ("cluster remove", "forget_cluster_node delete_member shrink"),
        ("cluster status", "quorum_status"),
        ("cluster transfer", "drain rebalance"),
        ("recover", "force_boot"),
        ("top", "observer report memory_breakdown"),
    ];

    /// <summary>Runs one of the programs.</summary>
    /// <param name="words">The name of the program, and its arguments.</param>
    /// <param name="variable">Returns an environment variable, or null.</param>
    /// <exception cref="CommandFailedException">The check has failed, or RaftMQ does not have the subcommand.</exception>
    public static async Task RunAsync(string[] words, Func<string, string?> variable, TextWriter output)
    {
        var call = ToolCall.Parse(words);
        string text = call switch
        {
            { Program: "rabbitmq-plugins" } => Plugins.Run(call, variable),
            { Command: "help" } => $"{Supported()}. For everything else, see `raftmq --help`.",
            { Program: not "rabbitmqadmin" } when HealthChecks.Has(call.Command) => await HealthChecks.RunAsync(call, variable),
            _ => throw new CommandFailedException(
                ExitCode.Configuration, $"this is RaftMQ, which has no `{call.Program} {call.Command}`; {Advice(call)}"),
        };
        if (text.Length > 0)
        {
            await output.WriteLineAsync(text);
        }
    }

    private static string Advice(ToolCall call)
    {
        // rabbitmqadmin writes "list queues" where rabbitmqctl writes "list_queues".
        string[] names = [call.Command, .. call.Arguments.Take(1).Select(argument => $"{call.Command}_{argument}")];
        return Replacements.FirstOrDefault(each => each.Theirs.Split(' ').Intersect(names).Any()).Ours switch
        {
            { } ours => $"use `raftmq {ours}`",
            _ when call.Command is "stop" or "shutdown" or "stop_app" or "start_app" => "stop or start the container instead",
            _ => $"see `raftmq --help` and {Guide}",
        };
    }

    private static string Supported() => $"This is RaftMQ. It has these subcommands: {Plural.List(HealthChecks.Names, "and")}";
}
