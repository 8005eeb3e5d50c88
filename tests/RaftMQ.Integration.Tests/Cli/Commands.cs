using System.Text;
using RaftMQ.Cli;
using RaftMQ.Cli.Terminal;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>Runs commands of <c>raftmq</c> in this process. A node, a signal or a pipe needs a real process instead.</summary>
internal static class Commands
{
    public static Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments) =>
        RunWithAsync([], arguments);

    /// <summary>Runs a command with variables, each as <c>NAME=value</c>.</summary>
    public static Task<(int Code, string Output, string Error)> RunWithAsync(string[] variables, params string[] arguments) =>
        RunAsync("", variables, arguments);

    public static async Task<(int Code, string Output, string Error)> RunAsync(
        string input, string[] variables, string[] arguments)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var redirection = new Redirection(
            new MemoryStream(Encoding.UTF8.GetBytes(input)), output, TextWriter.Synchronized(error),
            variables.Select(each => each.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]));
        int code = await Task.Run(() => CommandLine.RunAsync(arguments, redirection)).WaitAsync(Eventually.Patience);
        return (code, Lines(Encoding.UTF8.GetString(output.ToArray())), Lines($"{error}"));

        static string Lines(string text) => text.Replace(Environment.NewLine, "\n");
    }
}
