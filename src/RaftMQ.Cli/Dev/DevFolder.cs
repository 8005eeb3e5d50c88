namespace RaftMQ.Cli.Dev;

/// <summary>
/// The folder of a <c>dev</c> cluster, with the plan in <c>dev.json</c> and a folder for each node. The lock file <c>dev.lock</c>
/// allows only one supervisor, and <c>change.lock</c> allows only one command at a time to change the plan.
/// </summary>
internal sealed class DevFolder : IDisposable
{
    private const string SupervisorLock = "dev.lock";
    private const string ChangeLock = "change.lock";

    private readonly CreatedFolders? _created;
    private readonly FileStream _lock;

    private DevFolder(string path, string lockName, CreatedFolders? made = null)
    {
        (Path, _created) = (path, made);
        _lock = new FileStream(
            System.IO.Path.Combine(path, lockName), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
    }

    public string Path { get; }

    private string PlanPath => System.IO.Path.Combine(Path, "dev.json");

    /// <summary>Opens the folder for the supervisor, and creates it if it is missing.</summary>
    /// <exception cref="CommandFailedException">The folder cannot be used, or has another supervisor.</exception>
    public static DevFolder Open(string data)
    {
        string path = System.IO.Path.GetFullPath(data);
        var made = new CreatedFolders(path);
        try
        {
            WindowsAccess.CreatePrivateFolder(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                ExitCode.DataRefused, $"the folder {path} cannot be created: {failure.Message}; name another with --data");
        }

        try
        {
            return new DevFolder(path, SupervisorLock, made);
        }
        catch (IOException failure) when (PhysicalFileSystem.IsLocked(failure))
        {
            throw new CommandFailedException(
                ExitCode.DataRefused,
                $"another `raftmq dev` runs on the folder {path}; stop that process, or name another folder with --data");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CannotWrite(path, failure);
        }
    }

    /// <summary>Opens the folder of a running cluster to change its plan.</summary>
    /// <exception cref="CommandFailedException">
    /// No cluster runs in the folder, or another command is changing the plan.
    /// </exception>
    public static DevFolder OpenRunning(string data)
    {
        string path = System.IO.Path.GetFullPath(data);
        if (!HasSupervisor(path))
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused,
                $"no `raftmq dev` runs on the folder {path}; start it first, or name its folder with --data");
        }

        try
        {
            return new DevFolder(path, ChangeLock);
        }
        catch (IOException failure) when (PhysicalFileSystem.IsLocked(failure))
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused,
                $"another `raftmq dev add` or `raftmq dev remove` is in progress on the folder {path}; wait for it");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CannotWrite(path, failure);
        }
    }

    /// <summary>The plan, or null for a new folder.</summary>
    /// <exception cref="CommandFailedException">The plan cannot be read, or is missing although nodes have data.</exception>
    public DevPlan? ReadPlanOrBegin()
    {
        DevPlan? plan = ReadPlan();
        string[] nodes =
            [.. Directory.GetDirectories(Path, "node-*").Where(HoldsData).Select(folder => System.IO.Path.GetFileName(folder))
            .Order(StringComparer.Ordinal)];
        return plan is not null || nodes.Length == 0 ? plan : throw new CommandFailedException(
            ExitCode.DataRefused,
            $"{Path} holds the data of {string.Join(", ", nodes)}, but no plan (dev.json) with the nodes and their ports: "
            + "restore that file, "
            + "start a new cluster in another folder (--data), or delete the data");
    }

    /// <summary>The plan, or null if there is none.</summary>
    /// <exception cref="CommandFailedException">The plan cannot be read.</exception>
    public DevPlan? ReadPlan()
    {
        try
        {
            return DevPlanFile.Read(PlanPath);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(ExitCode.DataRefused, $"{PlanPath} cannot be read: {failure.Message}");
        }
    }

    /// <summary>The plan of a running cluster.</summary>
    /// <exception cref="CommandFailedException">There is no plan yet, or the plan cannot be read.</exception>
    public DevPlan ReadRunningPlan() => ReadPlan() ?? throw new CommandFailedException(
        ExitCode.ClusterRefused, $"`raftmq dev` is still starting in {Path}; try again in a moment");

    /// <summary>Writes the configuration of each node, and then the plan.</summary>
    /// <exception cref="CommandFailedException">The files cannot be written.</exception>
    public void Save(DevPlan plan)
    {
        try
        {
            foreach (DevNode node in plan.Nodes)
            {
                Directory.CreateDirectory(FolderOf(node.Id));
                DevPlanFile.WriteConfiguration(
                    ConfigurationOf(node.Id), System.IO.Path.Combine(FolderOf(node.Id), "data"), node, plan);
            }

            DevPlanFile.Write(PlanPath, plan);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CannotWrite(Path, failure);
        }
    }

    public string FolderOf(int node) => System.IO.Path.Combine(Path, $"node-{node}");

    public string ConfigurationOf(int node) => System.IO.Path.Combine(FolderOf(node), "config.json");

    /// <summary>
    /// The path of the marker file that says that the cluster has removed the node. The node's folder may be deleted only if this
    /// file exists.
    /// </summary>
    public string RemovalMarkOf(int node) => System.IO.Path.Combine(FolderOf(node), "left");

    public string LogOf(int node) => System.IO.Path.Combine(FolderOf(node), "log");

    /// <summary>
    /// Writes a node's process id to a file for people and scripts, atomically. If the disk is full, the file is missing, but the
    /// node runs.
    /// </summary>
    public void WritePid(int node, int pid)
    {
        try
        {
            string path = System.IO.Path.Combine(FolderOf(node), "pid");
            File.WriteAllText(path + ".new", $"{pid}\n");
            File.Move(path + ".new", path, overwrite: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The error is ignored, because the supervisor also prints the process id at each restart.
        }
    }

    /// <summary>Deletes the folder of a removed node.</summary>
    /// <returns>The reason why the folder was not deleted; null if it was deleted.</returns>
    public string? RemoveFolderOf(int node)
    {
        if (!File.Exists(RemovalMarkOf(node)))
        {
            // A user may have changed the plan by hand. A manual change must not delete the data of a voter.
            return "dev.json no longer lists the node, but the node was not removed with `raftmq dev remove`";
        }

        try
        {
            Directory.Delete(FolderOf(node), recursive: true);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }

    /// <summary>Releases the folder. If no cluster was created, everything that the supervisor created is deleted.</summary>
    public void Dispose()
    {
        bool hasNoCluster = _created is not null && !File.Exists(PlanPath);
        if (hasNoCluster)
        {
            TryDelete(_lock.Name);
        }

        _lock.Dispose();
        if (hasNoCluster)
        {
            _created?.Remove();
        }
    }

    private static bool HoldsData(string nodeFolder) => Directory.Exists(System.IO.Path.Combine(nodeFolder, "data"));

    private static bool HasSupervisor(string path)
    {
        try
        {
            // Test for a supervisor: this shared lock fails only while a supervisor holds its exclusive lock.
            using var free = new FileStream(
                System.IO.Path.Combine(path, SupervisorLock), FileMode.Open, FileAccess.Read, FileShare.Read);
            return false;
        }
        catch (IOException failure)
        {
            return PhysicalFileSystem.IsLocked(failure);
        }
        catch (UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static void TryDelete(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Ignore the error: a leftover lock file does no harm.
        }
    }

    private static CommandFailedException CannotWrite(string path, Exception failure) =>
        new(ExitCode.DataRefused, $"the folder {path} cannot be written to: {failure.Message}; name another with --data");
}
