namespace RaftMQ.Cli;

/// <summary>The shared parts of commands that send requests to a node.</summary>
internal static class ApiCommand
{
    /// <summary>
    /// Adds the shared options, and sets the action of the command. The exit code is 0 unless the action throws.
    /// </summary>
    public static Command Runs(this Command command, Func<ApiCall, Task> act) =>
        SetUp(command, WithExitCode(act), inVirtualHost: true);

    /// <summary>Adds the shared options, and sets an action that chooses the exit code.</summary>
    /// <param name="act">Returns the exit code.</param>
    public static Command Runs(this Command command, Func<ApiCall, Task<int>> act) => SetUp(command, act, inVirtualHost: true);

    /// <summary>For a command about the whole cluster, which has no option <c>--vhost</c>.</summary>
    public static Command RunsOnCluster(this Command command, Func<ApiCall, Task> act) =>
        SetUp(command, WithExitCode(act), inVirtualHost: false);

    public static Argument<string> Queue() => new("QUEUE") { Description = "Name of the queue." };

    public static Argument<string> Exchange() => new("EXCHANGE") { Description = "Name of the exchange." };

    private static Func<ApiCall, Task<int>> WithExitCode(Func<ApiCall, Task> act) => async call =>
    {
        await act(call);
        return ExitCode.Ok.Value;
    };

    private static Command SetUp(Command command, Func<ApiCall, Task<int>> act, bool inVirtualHost)
    {
        Option<Uri[]> url = SharedOptions.Urls();
        Option<bool> json = SharedOptions.Json();
        var host = new Option<string>("--vhost")
        {
            Description = "Virtual host. [default: /, or that of the container]",
            HelpName = "NAME",
        };
        command.Add(url);
        command.Add(json);
        if (inVirtualHost)
        {
            command.Add(host);
        }

        var login = new LoginOptions(command);
        command.SetAction(async (arguments, cancellation) =>
        {
            ClientCredentials credentials = login.Read(arguments);

            // The first user of a container has its queues in the container's virtual host.
            string? usualHost = credentials.AssumedUser is null ? null : ClientVariables.Read("RABBITMQ_DEFAULT_VHOST");
            using var api = new ApiClient(arguments.GetRequiredValue(url), credentials, CommandConsole.Error.WriteLine)
            {
                VirtualHost = inVirtualHost ? arguments.GetValue(host) ?? usualHost : null,
                ExplainNoLeader = ClusterText.WithMissing,
            };
            return await act(new ApiCall(arguments, api, arguments.GetValue(json), cancellation));
        });
        return command;
    }
}
