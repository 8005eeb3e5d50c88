using System.CommandLine;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli;

/// <summary>The shared parts of commands that send requests to a node.</summary>
internal static class ApiCommand
{
    /// <summary>Adds the shared options, and says what the command does.</summary>
    public static Command Runs(this Command command, Func<ApiCall, Task> act, bool inVirtualHost = true) => command.Runs(
        async call =>
        {
            await act(call);
            return ExitCode.Ok.Value;
        },
        inVirtualHost);

    /// <summary>Adds the shared options, and says what the command does.</summary>
    /// <param name="command">The command.</param>
    /// <param name="act">Returns the exit code.</param>
    /// <param name="inVirtualHost">Whether it has the option <c>--vhost</c>.</param>
    public static Command Runs(this Command command, Func<ApiCall, Task<int>> act, bool inVirtualHost = true)
    {
        Option<Uri> url = SharedOptions.Url();
        Option<bool> json = SharedOptions.Json();
        var host = new Option<string>("--vhost") { Description = "Virtual host. [default: /]", HelpName = "NAME" };
        command.Add(url);
        command.Add(json);
        if (inVirtualHost)
        {
            command.Add(host);
        }

        var login = new LoginOptions(command);
        command.SetAction(async (arguments, cancellation) =>
        {
            using var api = new ApiClient([arguments.GetRequiredValue(url)], login.Read(arguments), Console.Error.WriteLine)
            {
                VirtualHost = inVirtualHost ? arguments.GetValue(host) : null,
            };
            return await act(new ApiCall(arguments, api, arguments.GetValue(json), cancellation));
        });
        return command;
    }

    /// <summary>The name of a queue.</summary>
    public static Argument<string> Queue() => new("QUEUE") { Description = "Name of the queue." };

    /// <summary>The name of an exchange.</summary>
    public static Argument<string> Exchange() => new("EXCHANGE") { Description = "Name of the exchange." };
}
