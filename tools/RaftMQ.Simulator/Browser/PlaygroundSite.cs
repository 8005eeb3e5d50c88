using System.Diagnostics;
using RaftMQ.Simulator.Commands;

namespace RaftMQ.Simulator.Browser;

/// <summary>
/// Builds the playground from the repository that contains this program. A seed gives the same simulation only with the same
/// code, so an earlier build of the playground cannot be used.
/// </summary>
internal static class PlaygroundSite
{
    private const string Project = "tools/RaftMQ.Playground.Browser";

    /// <returns>The folder with the files.</returns>
    public static string Build()
    {
        string project = FindProject();
        string[] arguments = ["msbuild", "-nologo", "-verbosity:quiet", "-nodeReuse:false", "Site.targets", "-t:BuildPlayground"];
        using var build = Process.Start(new ProcessStartInfo("dotnet", arguments) { WorkingDirectory = project })!;
        build.WaitForExit();
        return build.ExitCode == 0 ? Path.Combine(project, "bin", "site")
            : throw new InvalidArgumentsException("--open: the playground does not build; correct the errors above");
    }

    private static string FindProject()
    {
        for (string? folder = AppContext.BaseDirectory; folder is not null; folder = Path.GetDirectoryName(folder))
        {
            if (Directory.Exists(Path.Combine(folder, Project)))
            {
                return Path.Combine(folder, Project);
            }
        }

        throw new InvalidArgumentsException($"--open needs the folder {Project}; run the simulator from its repository");
    }
}
