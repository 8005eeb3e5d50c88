using System.Diagnostics;
using RaftMQ.Cluster.Tests.Chaos;

namespace RaftMQ.Cluster.Tests.Soaks;

/// <summary>What happens to the cluster. Each step returns a text that says what it did.</summary>
internal sealed class SoakSteps(TestBed testBed, int seed)
{
    /// <summary>The node that runs from the upgrade to the end, so that a leak adds up.</summary>
    public const int SteadyNode = 1;

    private static readonly Target[] Roles = [Target.Leader, Target.Follower, Target.OtherFollower];

    private static readonly TimeSpan StandbyOutage = TimeSpan.FromSeconds(10);

    private readonly Random _random = new(seed);

    public void Install(string program) =>
        testBed.Cluster.Nodes.ToList().ForEach(node => testBed.Cluster.Install(node.Id, program));

    /// <summary>Restarts one node after the other with the program under test.</summary>
    public async Task<string> UpgradeAsync()
    {
        Install(ProgramUnderTest.Executable);
        string seen = await ProcessFaults.RollAsync(testBed, SteadyNode, TimeSpan.Zero, _random);
        testBed.SteadyNode = SteadyNode;
        return $"rolling upgrade ({seen})";
    }

    public async Task<string> AddStandbyAsync()
    {
        int id = testBed.Standby!.Value;
        testBed.Cluster.Start(id);
        (int exitCode, string output) =
            await testBed.Cluster.OperateAsync(SteadyNode, ["add", $"{id}", "--standby", .. testBed.Cluster.AddressesOf(id)]);
        exitCode.ShouldBe(0, $"{output}\n{testBed.Cluster.Outputs()}");
        return $"node {id} is a standby";
    }

    /// <summary>Kills the standby for a while. Every second time, the standby also loses its data.</summary>
    public async Task<string> DisturbStandbyAsync(int round)
    {
        (int id, bool isWiped) = (testBed.Standby!.Value, round % 2 == 0);
        testBed.Cluster.Kill(id);
        await TestBed.WaitAsync(StandbyOutage);
        if (isWiped)
        {
            testBed.Cluster.Wipe(id);
        }

        testBed.Cluster.Start(id);
        await testBed.Cluster.UntilPhaseAsync(id, "standby");
        return $"standby killed{(isWiped ? " and wiped" : "")} (returned)";
    }

    public async Task<string> RenewCertificatesAsync()
    {
        foreach (NodeClient node in testBed.Cluster.Nodes)
        {
            await testBed.Certificates.RunAsync("node", $"n{node.Id}");
            testBed.Certificates.CopyToNode(node.Id);
        }

        for (int id = 1; id <= testBed.InitialMembers; id++)
        {
            await Eventually.TrueAsync(
                () => testBed.Certificates.IsInUseAsync(id, testBed.Connections.AddressOf(id)),
                () => $"node {id} keeps its old certificate\n{testBed.Cluster.Outputs()}");
        }

        return "certificate renewal (all members use their new certificates)";
    }

    /// <summary>
    /// Applies the faults of an episode. If a fault would kill the steady node, that node first swaps its role with another node.
    /// So leaders are still killed as often as planned.
    /// </summary>
    public async Task<string> ApplyAsync(Episode episode, int leader)
    {
        int[] nodes = [leader, .. testBed.Others(leader)];
        int steady = Array.IndexOf(nodes, SteadyNode);
        if (!IsSafe(Roles[steady]))
        {
            int safe = Array.FindLastIndex(Roles, IsSafe);
            (nodes[steady], nodes[safe]) = (nodes[safe], nodes[steady]);
        }

        if (nodes[0] != leader)
        {
            await TransferAsync(nodes[0]);
        }

        string[] seen = await testBed.Rules.DuringAsync(episode, () => Task.WhenAll(episode.PlannedFaults.Select(planned =>
            planned.ApplyAsync(testBed, nodes[Math.Max(0, Array.IndexOf(Roles, planned.Target))], new Random(_random.Next())))));
        return string.Join(" + ", seen);

        bool IsSafe(Target role) => !episode.PlannedFaults.Any(planned => planned.Target == role && planned.Fault.EndsTheProcess);
    }

    private async Task TransferAsync(int id)
    {
        await Eventually.TrueAsync(
            async () => (await testBed.Cluster.OperateAsync(id, "transfer", $"{id}")).ExitCode == 0,
            () => $"node {id} does not become the leader\n{testBed.Cluster.Outputs()}");
        await Recovery.AwaitAsync(testBed, Stopwatch.GetTimestamp());
    }
}
