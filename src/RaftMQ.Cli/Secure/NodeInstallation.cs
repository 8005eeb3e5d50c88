using System.Runtime.Versioning;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Contracts;
using RaftMQ.Server.Security;

namespace RaftMQ.Cli.Secure;

/// <summary>
/// The files of a node that runs as a systemd service (docs/decisions/0054). An installation checks its input before it writes,
/// can be repeated, and never restarts a running node.
/// </summary>
/// <param name="root">The folder that contains <c>etc</c> and <c>usr</c>. Only tests change it.</param>
/// <param name="program">The running program; null if it is not a single file.</param>
/// <param name="run">Runs a program of the system, and throws if the program fails.</param>
[SupportedOSPlatform("linux")]
internal sealed class NodeInstallation(string root, string? program, Action<string[]> run)
{
    private const string Unit = "raftmq.service";
    private const UnixFileMode GroupFile = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
    private const UnixFileMode PublicFile = GroupFile | UnixFileMode.OtherRead;
    private const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute;
    private const UnixFileMode PublicExecutable = PublicFile | Executable | UnixFileMode.OtherExecute;

    private static readonly string[] TlsNames =
        [TlsFiles.AuthoritiesFile, TlsFiles.AdminHashFile, TlsFiles.KeyFile, TlsFiles.CertificateFile];

    private string Folder => Path.Combine(root, "etc/raftmq");

    private string TlsPath => Path.Combine(Folder, "tls");

    private string ProgramPath => Path.Combine(root, "usr/local/bin/raftmq");

    /// <summary>Installs the folder of a node, and starts the service unless it runs.</summary>
    /// <param name="moves">Whether the installed files are deleted from the source.</param>
    /// <returns>The line for the user.</returns>
    public async Task<string> InstallAsync(string source, bool moves)
    {
        NodeFile node = NodeFile.Find(source) ?? throw new CommandFailedException(
            ExitCode.Configuration, $"{source} has no {NodeFile.Name}; name the folder of a node from `raftmq secure init`");
        NodeFile? installed = NodeFile.Find(Folder);
        Check(node, installed);
        await new NodeCertificates(source, null, NullLogger.Instance).DisposeAsync();

        CreateUserAndFolders();
        string[] names = [.. TlsNames.Where(name => File.Exists(Path.Combine(source, name)))];
        Array.ForEach(names, name => Copy(Path.Combine(source, name), Path.Combine(TlsPath, name), GroupFile));
        string text = installed?.TextWith(node.Configuration.Members, node.Configuration.Join) ?? node.Text;
        Write(Path.Combine(Folder, NodeFile.Name), text, GroupFile);
        bool copiesProgram = program is not null && program != ProgramPath;
        if (copiesProgram)
        {
            Copy(program!, ProgramPath, PublicExecutable);
        }

        StartService();
        if (moves)
        {
            Delete(source, [.. names, NodeFile.Name]);
        }

        return $"node {node.Configuration.NodeId} " + (installed is null
            ? $"is installed in {Folder}, and starts; its log: journalctl -u raftmq"
            : $"has the certificates and members of {source}, and keeps its other settings"
                + (copiesProgram ? "; to run the copied program: systemctl restart raftmq" : ""));
    }

    private void Check(NodeFile node, NodeFile? installed)
    {
        NodeFile used = installed ?? node;
        string? tls = used.Configuration.TlsFolder;
        string? problem = used.Configuration.NodeId != node.Configuration.NodeId
            ? $"this machine is node {used.Configuration.NodeId}, and {node.Folder} is for node {node.Configuration.NodeId}; "
                + $"name the folder of this machine, or first stop its node and delete {Folder} and its data"
            : tls != TlsPath && tls != Path.GetFullPath(Path.Combine(used.Folder, "tls"))
                ? $"{Path.Combine(used.Folder, NodeFile.Name)} would not use the certificates; set tls.folder to \"tls\" there"
            : Path.GetFullPath(node.Folder + "/").StartsWith(Folder + "/", StringComparison.Ordinal)
                ? $"{node.Folder} is inside the installation; copy the folder of the node to another place"
            : program is null
                ? "this raftmq is not the single file, which a service needs; get that file (docs/tutorials/install.md)"
            : null;
        if (problem is not null)
        {
            throw new CommandFailedException(ExitCode.Configuration, problem);
        }
    }

    private void CreateUserAndFolders()
    {
        run(["systemd-sysusers", "--inline", "u raftmq - RaftMQ /var/lib/raftmq"]);
        foreach (string folder in new[] { Folder, TlsPath })
        {
            // New files inherit the group. So a running node can read a renewed file as soon as the file has its name.
            Directory.CreateDirectory(folder);
            run(["chown", "root:raftmq", folder]);
            File.SetUnixFileMode(folder, GroupFile | Executable | UnixFileMode.SetGroup);
        }
    }

    private void StartService()
    {
        using Stream unit = typeof(NodeInstallation).Assembly.GetManifestResourceStream(Unit)!;
        Write(Path.Combine(root, "etc/systemd/system", Unit), unit, PublicFile);
        run(["systemctl", "daemon-reload"]);
        run(["systemctl", "enable", "--now", "--quiet", Unit]);
    }

    private static void Delete(string folder, string[] names)
    {
        Array.ForEach(names, name => File.Delete(Path.Combine(folder, name)));
        if (Directory.GetFileSystemEntries(folder).Length == 0)
        {
            Directory.Delete(folder);
        }
    }

    private static void Copy(string source, string path, UnixFileMode mode)
    {
        using FileStream content = File.OpenRead(source);
        Write(path, content, mode);
    }

    private static void Write(string path, string text, UnixFileMode mode)
    {
        using var content = new MemoryStream(Encoding.UTF8.GetBytes(text));
        Write(path, content, mode);
    }

    /// <summary>Replaces a file in one step. That also works for a program that is running.</summary>
    private static void Write(string path, Stream content, UnixFileMode mode)
    {
        string unfinished = path + ".part";
        using (FileStream file = File.Create(unfinished))
        {
            File.SetUnixFileMode(file.SafeFileHandle, mode);
            content.CopyTo(file);
            file.Flush(flushToDisk: true);
        }

        File.Move(unfinished, path, overwrite: true);
    }
}
