using RaftMQ.Consensus;

namespace RaftMQ.Playground.Stories;

/// <summary>Stories about snapshots (§7) and membership changes (§6).</summary>
internal static class UpkeepStories
{
    public static Story Compaction()
    {
        ulong last = 0;
        return new Story(
            "compaction", "Log compaction", 3,
            new Step("Node 3 crashes, and the other two go on.")
                .Remember(scene => last = scene.Last(3))
                .Do("crash.3", "publish")
                .Watch(scene => scene.Message(1).State == "confirmed")
                .Claim("Two of three nodes are enough to commit m1", scene => scene.Holders(last + 1, 1) == "1 2"),
            new Step("As the log grows, each node saves its queue as a snapshot and deletes the old entries.")
                .Do("traffic.on")
                .Await(scene => BaseOf(scene, 1) > last && BaseOf(scene, 2) > last)
                .Do("traffic.off")
                .Await(scene => scene.IsInSync && scene.IsQuiet)
                .Claim(
                    scene => $"The leader has deleted entries 1 to {BaseOf(scene, 1)}, and node 3 needs entry {last + 1}",
                    scene => BaseOf(scene, 1) > last),
            new Step("Node 3 comes back, but the entries that it lacks are gone, so the leader sends a snapshot.")
                .Do("restart.3")
                .Await(scene => scene.IsSending("snapshot")).WatchFor(4_000)
                .Claim(_ => $"The log of node 3 still ends at entry {last}", scene => scene.Last(3) == last),
            new Step("Node 3 replaces its log by the snapshot, and then gets the entries after it.")
                .Watch(scene => scene.IsInSync)
                .Claim(scene => $"Its log begins after entry {BaseOf(scene, 3)}", scene => BaseOf(scene, 3) > last)
                .Claim("It has the same queue as the leader", scene => scene.StateHash(3) == scene.StateHash(1)))
        {
            Adjust = options => options with { SnapshotLogBytes = 8 * 1024 },
        };
    }

    public static Story Members() => new(
        "members", "Changing the members", 3,
        new Step("Node 4 joins as a learner: it gets the log, but it does not count in any majority.")
            .Do("add")
            .Watch(scene => SuffrageOf(scene, 4) is not null)
            .Claim("Node 4 is a learner", scene => SuffrageOf(scene, 4) == Suffrage.Learner)
            .Claim("A majority is still 2 of 3", scene => scene.Members is { Majority: 2, Voters.Count: 3 }),
        new Step("When node 4 has caught up, the leader makes it a voter, through the log like any other change.")
            .Watch(scene => SuffrageOf(scene, 4) == Suffrage.Voter && scene.IsInSync)
            .Claim("A majority is now 3 of 4", scene => scene.Members is { Majority: 3, Voters.Count: 4 }),
        new Step("Even the leader can be removed: it hands over to another node, and leaves.")
            .Do("remove.1")
            .Watch(scene => SuffrageOf(scene, 1) is null && scene.Leader > 1 && !scene.Leads(1))
            .Claim(scene => $"Node {scene.Leader} leads term 2", scene => scene.Term(scene.Leader) == 2)
            .Claim(
                "The voters are nodes 2, 3 and 4",
                scene => string.Join(' ', scene.Members.Voters.Select(voter => voter.Node)) == "2 3 4"),
        new Step("The queue works as before, and node 1 can be switched off.")
            .Do("publish")
            .Watch(scene => scene.Message(1).State == "confirmed")
            .Await(scene => scene.RoleOf(1) == "down")
            .Claim("The new members have committed m1", scene => scene.Messages == "m1"));

    private static ulong BaseOf(Scene scene, int node) => scene.Core(node).Log.Base.Index.Value;

    private static Suffrage? SuffrageOf(Scene scene, uint node) => scene.Members.Find(new NodeId(node))?.Suffrage;
}
