using System.Diagnostics;

namespace RaftMQ.Testing.Processes;

/// <summary>Runs the program as a shell does.</summary>
internal static class Shell
{
    /// <summary>Runs the program until it ends.</summary>
    public static async Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments)
    {
        using Process process = Start(arguments);
        return await EndAsync(process);
    }

    /// <summary>Runs the program with variables, each as <c>NAME=value</c>.</summary>
    public static async Task<(int Code, string Output, string Error)> RunWithAsync(string[] variables, params string[] arguments)
    {
        using Process process = StartWith(variables, arguments);
        return await EndAsync(process);
    }

    public static Process Start(params string[] arguments) => StartWith([], arguments);

    /// <summary>Waits for the end of a process and returns its output.</summary>
    public static async Task<(int Code, string Output, string Error)> EndAsync(Process process)
    {
        process.StandardInput.Close();
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        try
        {
            Task<string> output = process.StandardOutput.ReadToEndAsync(limit.Token);
            Task<string> error = process.StandardError.ReadToEndAsync(limit.Token);
            await process.WaitForExitAsync(limit.Token);
            return (process.ExitCode, await output, await error);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            throw;
        }
    }

    private static Process StartWith(string[] variables, string[] arguments)
    {
        var start = new ProcessStartInfo(ProgramUnderTest.Executable, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string[] variable in variables.Select(each => each.Split('=', 2)))
        {
            start.Environment[variable[0]] = variable[1];
        }

        return Process.Start(start)!;
    }
}
