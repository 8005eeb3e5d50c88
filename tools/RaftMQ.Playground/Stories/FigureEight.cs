namespace RaftMQ.Playground.Stories;

/// <summary>
/// The story of Figure 8 in the Raft paper (§5.4.2). The story cuts links to control which node can win each election. Each
/// AppendEntries message carries only one entry, so that an old entry can arrive without the no-op entry of the new leader.
/// </summary>
internal static class FigureEight
{
    public static Story Story()
    {
        ulong index = 0;
        return new Story(
            "figure-8", "Figure 8: a majority is not enough", 5,
            new Step("Panel (a) in the paper: node 1 leads term 1, and gets m1 only as far as node 2.")
                .Remember(scene => index = scene.Last(1) + 1)
                .Do("split.1.2", "publish-once.1")
                .Watch(scene => scene.Match(1, 2) == index)
                .Claim(_ => $"Nodes 1 and 2 have entry {index} of term 1", scene => scene.Holders(index, 1) == "1 2"),
            new Step("Panel (b): node 1 crashes; node 5 wins term 2, writes another entry at the same index, and crashes too.")
                .Do("crash.1", "link.3.4.cut")
                .Await(scene => scene.RoleOf(5) != "follower")
                .Watch(scene => scene.Leads(5)).Do("split.5")
                .Watch(scene => scene.Storing(index, 2).Length > 0).WatchFor(8_000).Do("crash.5")
                .Claim(_ => $"Only node 5 has entry {index} of term 2", scene => scene.Holders(index, 2) == "5"),
            new Step("Panel (c): node 1 comes back, wins term 3, and copies its old entry with m1 to node 3.")
                .Do("link.1.3.ok", "restart.1")
                .Await(scene => scene.RoleOf(1) == "candidate")
                .Watch(scene => scene.Leads(1) && scene.Match(1, 3) >= index && scene.Match(1, 2) >= index)
                .Claim("Node 1 leads term 3", scene => scene.Term(1) == 3)
                .Claim("m1 is on a majority, nodes 1, 2 and 3", scene => scene.Holders(index, 1) == "1 2 3")
                .Claim("Node 1 knows that, and still does not commit it", scene => scene.Commit(1) < index),
            new Step("Node 1 crashes again; nodes 3 and 4 vote for node 5, because its log ends in term 2 and theirs in term 1.")
                .Do("split.1", "crash.1", "link.3.5.ok", "link.4.5.ok", "restart.5")
                .Await(scene => scene.RoleOf(5) == "candidate")
                .Watch(scene => scene.Leads(5)).WatchFor(5_000)
                .Claim("Node 5 leads term 4 without m1", scene => scene.Term(5) == 4 && scene.Holders(index, 1) == "1 2 3")
                .Claim("Node 3 has m1, and still voted for node 5", scene => scene.VoteOf(3) == 5 && LastTerm(scene, 3) == 1)
                .Claim("So did node 4", scene => scene.VoteOf(4) == 5 && LastTerm(scene, 4) == 1)
                .Claim("Node 2 would refuse: its log ends in term 3", scene => LastTerm(scene, 2) == 3),
            new Step("Panel (d): node 5 overwrites m1, which is why a leader counts copies only for entries of its own term.")
                .Watch(scene => scene.Commit(5) > index)
                .Do("heal", "restart.1")
                .Await(scene => scene.IsInSync)
                .Claim(_ => $"Entry {index} has term 2 on all nodes", scene => scene.Holders(index, 2) == "1 2 3 4 5")
                .Claim("m1 was never confirmed, so no guarantee is broken", scene => scene.Message(1).State == "unconfirmed"),
            new Step("Entries of the leader's term, like m2, are safe on a majority; in panel (e), one of term 3 saves m1.")
                .Do("publish")
                .Watch(scene => scene.Message(2).State == "confirmed")
                .Claim(
                    "m2 has the leader's term and is on a majority, so it is committed",
                    scene => scene.Storing(scene.Message(2).Entry, scene.Term(scene.Leader)).Length >= 3)
                .Claim("The queue has m2, but not m1", scene => scene.Messages == "m2"))
        {
            Adjust = options => options with { Raft = options.Raft with { MaxAppendEntries = 1 } },
        };
    }

    private static ulong LastTerm(Scene scene, int node) => scene.Core(node).Log.Last.Term.Value;
}
