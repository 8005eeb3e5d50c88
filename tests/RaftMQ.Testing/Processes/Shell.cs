using System.Diagnostics;
using System.Text;
using CliWrap;
using CliWrap.Buffered;

namespace RaftMQ.Testing.Processes;

/// <summary>Runs programs as a shell does. The default is the program under test.</summary>
public static class Shell
{
    /// <summary>Runs the program until it ends.</summary>
    public static Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments) =>
        RunWithAsync([], arguments);

    /// <summary>Runs the program with variables, each as <c>NAME=value</c>.</summary>
    public static Task<(int Code, string Output, string Error)> RunWithAsync(string[] variables, params string[] arguments) =>
        RunOtherAsync(ProgramUnderTest.Executable, arguments, variables);

    /// <summary>Runs any program until it ends, and kills it after <see cref="Eventually.Patience"/>.</summary>
    /// <param name="started">Gets the id of the process.</param>
    public static async Task<(int Code, string Output, string Error)> RunOtherAsync(
        string program, string[] arguments, string[]? variables = null, Action<int>? started = null)
    {
        using var limit = new CancellationTokenSource(Eventually.Patience);
        using CommandTask<BufferedCommandResult> run = new Command(program)
            .WithArguments(arguments)
            .WithEnvironmentVariables(
                (variables ?? []).Select(each => each.Split('=', 2)).ToDictionary(parts => parts[0], string? (parts) => parts[1]))
            .WithValidation(CommandResultValidation.None)
            .ExecuteBufferedAsync(Encoding.UTF8, limit.Token);
        started?.Invoke(run.ProcessId);
        BufferedCommandResult result = await run.ConfigureAwait(false);
        return (result.ExitCode, result.StandardOutput, result.StandardError);
    }

    /// <summary>Runs a tool of the system, such as <c>mount</c>.</summary>
    /// <returns>Null after a success; otherwise why the tool has failed.</returns>
    public static string? TryTool(string tool, params string[] arguments)
    {
        try
        {
            (int code, _, string error) = RunOtherAsync(tool, arguments).GetAwaiter().GetResult();
            return code == 0 ? null : $"{tool} {string.Join(' ', arguments)} ended with {code}: {error.Trim()}";
        }
        catch (System.ComponentModel.Win32Exception missing)
        {
            return missing.Message;
        }
    }

    /// <summary>Starts the program for a test that must read or close its pipes itself.</summary>
    public static Process Start(params string[] arguments) => Process.Start(
        new ProcessStartInfo(ProgramUnderTest.Executable, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
}
