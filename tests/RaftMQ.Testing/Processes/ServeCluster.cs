using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;

namespace RaftMQ.Testing.Processes;

/// <summary>Real nodes of <c>raftmq serve</c> on the loopback interface, with free ports and temporary folders.</summary>
public sealed partial class ServeCluster : IDisposable
{
    /// <summary>
    /// For tests that allow no failed request or no other leader. With the default timeouts, a pause of a busy machine causes an
    /// election, and a slow sync makes a follower refuse requests. The end of a process is still noticed at once.
    /// </summary>
    public static readonly object LongTimeouts = new { electionMs = 2_500, leaderWaitMs = 10_000, requestMs = 15_000 };

    private readonly Machine[] _machines;
    private readonly object _limits;
    private readonly object _wal;
    private readonly object _repair;
    private readonly object _budgets;
    private readonly object _timeouts;
    private readonly int _initialMembers;
    private readonly RaftMqProcess?[] _processes;
    private readonly ConcurrentQueue<string> _outputs = [];

    /// <summary>Creates the configuration of a cluster.</summary>
    /// <param name="limits">The limits in the bootstrap entry, or null for the defaults.</param>
    /// <param name="wal">The sizes of the log, or null for the defaults.</param>
    /// <param name="repair">The settings for damaged folders, or null for the defaults.</param>
    /// <param name="budgets">The budgets of each node, or null for the defaults.</param>
    /// <param name="initialMembers">By default all nodes. The other nodes join through node 1.</param>
    /// <param name="machines">The machine of each node, or null for the loopback interface.</param>
    /// <param name="timeouts">The timeouts of each node, or null for the defaults.</param>
    public ServeCluster(
        int nodes, object? limits = null, object? wal = null, object? repair = null, object? budgets = null,
        int? initialMembers = null, IReadOnlyList<Machine>? machines = null, object? timeouts = null)
    {
        _initialMembers = initialMembers ?? nodes;
        (_limits, _wal, _repair, _budgets) = (limits ?? new { }, wal ?? new { }, repair ?? new { }, budgets ?? new { });
        _timeouts = timeouts ?? new { };
        _machines = [.. machines ?? Machine.OnLoopback(nodes)];
        _processes = new RaftMqProcess?[nodes];
        Nodes = [.. _machines.Take(nodes).Select((own, i) => new NodeClient(i + 1, own.Client, own.Http, own.Scheme))];
        foreach (NodeClient node in Nodes)
        {
            WriteConfiguration(node.Id, node.Id);
        }
    }

    /// <summary>The temporary folder with the configuration files and the data folders.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("raftmq-cluster-").FullName;

    public IReadOnlyList<NodeClient> Nodes { get; }

    public NodeClient this[int id] => Nodes[id - 1];

    public IEnumerable<NodeClient> Running => Nodes.Where(node => _processes[node.Id - 1] is { HasExited: false });

    public Machine MachineOf(int id) => _machines[id - 1];

    public RaftMqProcess Process(int id) => _processes[id - 1]!;

    public string DataOf(int id) =>
        _machines[id - 1].Disk is { } disk ? Path.Combine(disk.Path, "data") : Path.Combine(Folder, $"data{id}");

    public string ConfigurationOf(int id) => Path.Combine(Folder, $"node{id}.json");

    public RaftMqProcess Start(int id)
    {
        _processes[id - 1]?.Dispose();

        // Most tests send no credentials. This is a variable, because released programs would refuse the key in a file.
        Machine machine = _machines[id - 1];
        var variables = new Dictionary<string, string>(machine.Environment);
        variables.TryAdd("RAFTMQ_SECURITY_ANONYMOUS", "true");
        return _processes[id - 1] = (machine with { Environment = variables }).Start("serve", "--config", ConfigurationOf(id));
    }

    /// <summary>Sets the executable for the next start of a node.</summary>
    public void Install(int id, string program) => _machines[id - 1] = _machines[id - 1] with { Program = program };

    /// <summary>Sets an environment variable for the next start of every node.</summary>
    public void SetEnvironment(string name, string value)
    {
        foreach ((int i, Machine machine) in _machines.Index())
        {
            _machines[i] = machine with { Environment = new Dictionary<string, string>(machine.Environment) { [name] = value } };
        }
    }

    public async Task<NodeClient> StartAllAsync()
    {
        foreach (NodeClient node in Nodes)
        {
            Start(node.Id);
        }

        await LeaderAsync(allMembers: true);

        // The processes compile code for their first requests. On a busy machine this can take longer than an election timeout,
        // and then another node is elected.
        await Task.WhenAll(Nodes.Select(node => node.TopicsAsync()));
        return await LeaderAsync(allMembers: true);
    }

    /// <summary>Waits for a leader that all running nodes can use.</summary>
    public async Task<NodeClient> LeaderAsync(bool allMembers = false)
    {
        NodeClient? leader = null;
        await Eventually.TrueAsync(
            async () =>
            {
                Report?[] reports = await Task.WhenAll(Running.Select(node => node.ReportAsync()));
                int found = Array.FindIndex(reports, report => report is { Role: "leader" });
                leader = found >= 0 ? Running.ElementAt(found) : null;
                return leader is not null
                    && (!allMembers
                        || (reports.Length == Nodes.Count && Array.TrueForAll(reports, report => report is { Phase: "member" })));
            },
            () => "no leader\n" + Outputs());
        await RequireHeapLimitAsync(leader!.Id);
        return leader;
    }

    /// <summary>A test of a small heap would pass without testing anything if the runtime ignored the limit.</summary>
    public async Task RequireHeapLimitAsync(int id)
    {
        if (MachineOf(id).Environment.TryGetValue("DOTNET_GCHeapHardLimit", out string? limit)
            && await this[id].ReportAsync() is { AvailableMemoryBytes: { } reported })
        {
            reported.ShouldBe(Convert.ToInt64(limit, 16), $"node {id} ignores its heap limit");
        }
    }

    public void Kill(int id)
    {
        RaftMqProcess process = Process(id);
        process.Kill();
        _outputs.Enqueue($"--- node {id}, killed\n{process.Output}");
    }

    public async Task StopAsync(int id)
    {
        Signals.Term(Process(id).Process);
        (await Process(id).ExitAsync()).ShouldBe(0);
    }

    /// <summary>The peak memory of the process of a node.</summary>
    public long PeakMemoryBytes(int id)
    {
        string line = File.ReadLines($"/proc/{Process(id).Process.Id}/status")
            .First(line => line.StartsWith("VmHWM:", StringComparison.Ordinal));
        return 1024 * long.Parse(
            line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], System.Globalization.CultureInfo.InvariantCulture);
    }

    /// <summary>Stops leaders until this node leads.</summary>
    public async Task<NodeClient> UntilLeadsAsync(int id)
    {
        NodeClient leader = await LeaderAsync(allMembers: true);
        for (int stops = 0; leader.Id != id && stops < 20; stops++)
        {
            await StopAsync(leader.Id);
            Start(leader.Id);
            leader = await LeaderAsync(allMembers: true);
        }

        leader.Id.ShouldBe(id, Outputs());
        return leader;
    }

    public void Wipe(int id) => Directory.Delete(DataOf(id), recursive: true);

    public async Task UntilPhaseAsync(int id, string phase) =>
        await Eventually.TrueAsync(
            async () => (await this[id].ReportAsync())?.Phase == phase, () => $"node {id} is not {phase}\n" + Outputs());

    /// <summary>Waits until this node has caught up, so that another node may be stopped.</summary>
    public async Task UntilCaughtUpAsync(int id) =>
        await Eventually.TrueAsync(
            async () => (await this[id].ReportAsync())?.CaughtUp == true, () => $"node {id} does not catch up\n" + Outputs());

    /// <summary>Waits until all running nodes have applied the same entries and report the same state.</summary>
    public async Task UntilEqualAsync()
    {
        Report?[] reports = [];
        await Eventually.TrueAsync(
            async () =>
            {
                reports = await Task.WhenAll(Running.Select(node => node.ReportAsync()));
                return Array.TrueForAll(reports, report => report is not null)
                    && reports.Select(report => report!.AppliedIndex).Distinct().Count() == 1;
            },
            () => "the nodes do not reach the same index: "
            + $"{string.Join(", ", reports.Select(report => report?.ToString()))}\n{Outputs()}");
        reports.Select(report => report!.StateHash).Distinct().Count()
            .ShouldBe(1, "equal applied indexes have equal state hashes (I11)");
    }

    public async Task UntilAppliedAsync(NodeClient node, ulong index) =>
        await Eventually.TrueAsync(
            async () =>
                (await node.ReportAsync())?.AppliedIndex >= index, () => $"node {node.Id} does not reach {index}\n" + Outputs());

    /// <summary>Writes the configuration of a node.</summary>
    /// <param name="id">Selects the configuration file and the machine.</param>
    /// <param name="nodeId">The node id that is written into the file.</param>
    /// <param name="data">The data folder, or null for the default.</param>
    /// <param name="joinsAt">The member that receives the join request; by default node 1, for nodes that join later.</param>
    public void WriteConfiguration(int id, int nodeId, string? data = null, int? joinsAt = null, params int[] members)
    {
        bool isInitialMember = joinsAt is null && id <= _initialMembers;
        Machine own = _machines[id - 1];
        IEnumerable<NodeClient> known = members.Length > 0 ? members.Select(member => this[member])
            : Nodes.Where(node => isInitialMember ? node.Id <= _initialMembers : node.Id == id);
        var named = known.Select(node => new
        {
            node = node.Id,
            client = _machines[node.Id - 1].Client.ToString(),
            peer = _machines[node.Id - 1].PeerText,
        });
        var configuration = new Dictionary<string, object>
        {
            ["nodeId"] = nodeId,
            ["dataFolder"] = data ?? DataOf(id),
            ["members"] = named,
            ["limits"] = _limits,
            ["wal"] = _wal,
            ["repair"] = _repair,
            ["budgets"] = _budgets,
            ["timeouts"] = _timeouts,
        };
        if (!isInitialMember)
        {
            configuration["join"] = this[joinsAt ?? 1].Url.ToString();
        }

        if (own.PeerListen is { } listens)
        {
            configuration["peerListen"] = listens.ToString();
            configuration["allowInsecure"] = true;
            configuration["security"] = new { guest = "anywhere" };
        }

        (string Key, IPEndPoint? Address)[] listeners =
        [
            ("amqpListen", own.Amqp), ("mqttListen", own.Mqtt), ("plainClientListen", own.PlainClient),
            ("plainAmqpListen", own.PlainAmqp),
        ];
        foreach ((string key, IPEndPoint? address) in listeners.Where(listener => listener.Address is not null))
        {
            configuration[key] = address!.ToString();
        }

        File.WriteAllText(ConfigurationOf(id), JsonSerializer.Serialize(configuration));
    }

    /// <summary>The addresses of a node as arguments of <c>raftmq cluster</c>.</summary>
    public string[] AddressesOf(int id) =>
        ["--client", _machines[id - 1].Client.ToString(), "--peer", _machines[id - 1].PeerText];

    /// <summary>Runs <c>raftmq cluster</c> against a node and waits for its exit.</summary>
    public async Task<(int ExitCode, string Output)> OperateAsync(int at, params string[] arguments)
    {
        using RaftMqProcess process = _machines[at - 1].Start(["cluster", .. arguments, "--url", this[at].Url.ToString()]);

        // A change may wait for a node to start and to catch up, and for an election. Each gets the usual patience.
        int exitCode = await process.ExitAsync(3 * Eventually.Patience);

        // The last lines arrive after the end of the process.
        process.Process.WaitForExit();
        return (exitCode, process.Output);
    }

    /// <summary>The size of a data folder.</summary>
    public static long FolderBytesOf(string data) =>
        new DirectoryInfo(data).EnumerateFiles().Sum(file => file.Exists ? file.Length : 0);

    public string Outputs() =>
        string.Join(
            "\n", _outputs.Concat(
                Nodes.Where(node => _processes[node.Id - 1] is not null)
                .Select(node => $"--- node {node.Id}\n{Process(node.Id).Output}")));

    public void Dispose()
    {
        Array.ForEach(_processes, process => process?.Dispose());
        _tlsClient?.Dispose();
        _certificates?.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
