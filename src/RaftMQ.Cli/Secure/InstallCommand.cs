using System.ComponentModel;
using System.Diagnostics;

namespace RaftMQ.Cli.Secure;

internal static class InstallCommand
{
    /// <summary>Longer than the two minutes for which systemd waits for the network before it starts the node.</summary>
    private static readonly TimeSpan ToolTimeout = TimeSpan.FromMinutes(3);

    public static Command Build()
    {
        var folder = new Argument<string>("DIR") { Description = "The folder of this node, from `raftmq secure`." };
        var move = new Option<bool>("--move")
        {
            Description = "Delete the installed files from DIR, so that no copy of the key stays behind.",
        };
        var command = new CommandWithExample(
            "install", "Install and start a node as a systemd service, or update its certificates and members.",
            "sudo ./raftmq install --move 10.0.0.11") { folder, move };
        command.SetAction((arguments, _) => RunAsync(arguments.GetRequiredValue(folder), arguments.GetValue(move)));
        return command;
    }

    private static async Task RunAsync(string folder, bool moves)
    {
        // sd_booted(3) checks the same folder.
        if (!OperatingSystem.IsLinux() || !Directory.Exists("/run/systemd/system"))
        {
            throw Refused(
                "systemd does not run on this machine; start the node with "
                + $"`raftmq serve --config {Path.Combine(folder, NodeFile.Name)} --tls-folder {folder}`");
        }

        if (!Environment.IsPrivilegedProcess)
        {
            throw Refused("only root can install a service; repeat the command with sudo");
        }

        bool isSingleFile = !File.Exists(Path.Combine(AppContext.BaseDirectory, "raftmq.dll"));
        try
        {
            var installation = new NodeInstallation("/", isSingleFile ? Environment.ProcessPath : null, RunTool);
            await CommandConsole.Out.WriteLineAsync(await installation.InstallAsync(folder, moves));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or Win32Exception)
        {
            throw Refused($"the installation failed: {failure.Message.TrimEnd('.')}; correct that, and repeat the command");
        }
    }

    /// <summary>Runs a program of the system, whose errors go to the terminal.</summary>
    private static void RunTool(string[] command)
    {
        using Process process = Process.Start(command[0], command[1..]);
        if (!process.WaitForExit(ToolTimeout))
        {
            process.Kill();
            throw new IOException($"`{string.Join(' ', command)}` has not ended within {ToolTimeout.TotalSeconds} s");
        }

        if (process.ExitCode != 0)
        {
            throw new IOException($"`{string.Join(' ', command)}` has ended with exit code {process.ExitCode}");
        }
    }

    private static CommandFailedException Refused(string why) => new(ExitCode.Configuration, why);
}
