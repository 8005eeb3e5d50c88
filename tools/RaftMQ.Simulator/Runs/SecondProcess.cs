using CliWrap;

namespace RaftMQ.Simulator.Runs;

/// <summary>Starts this program a second time.</summary>
internal static class SecondProcess
{
    /// <summary>Returns the lines that the second process prints.</summary>
    /// <param name="stop">Stops the second process.</param>
    public static IReadOnlyList<string> LinesOf(IReadOnlyList<string> arguments, CancellationToken stop)
    {
        string program = Environment.ProcessPath
            ?? throw new InvalidOperationException("the system does not say which program this is");
        bool isHosted = Path.GetFileNameWithoutExtension(program) == "dotnet";
        string[] all = isHosted ? [Environment.GetCommandLineArgs()[0], .. arguments] : [.. arguments];
        var lines = new List<string>();
        Task run = new Command(program).WithArguments(all).WithValidation(CommandResultValidation.None)
            .WithStandardOutputPipe(PipeTarget.ToDelegate(lines.Add))
            .WithStandardErrorPipe(PipeTarget.ToDelegate(Console.Error.WriteLine))
            .ExecuteAsync(stop);
        try
        {
            run.GetAwaiter().GetResult();
        }
        catch (OperationCanceledException)
        {
            // The caller reports the interruption, with the lines so far.
        }

        return lines;
    }
}
