namespace RaftMQ.Playground.Stories;

/// <summary>Stories about elections (§5.2).</summary>
internal static class ElectionStories
{
    public static Story Election()
    {
        int first = 0;
        return new Story(
            "election", "Electing a leader", 5,
            new Step("Node 1 leads: each of its heartbeats refills the election timer, the ring around every follower.")
                .WatchFor(100_000)
                .Await(scene => scene.IsQuiet && LeadMs(scene) >= 70)
                .Claim("All five nodes know node 1 as the leader of term 1", scene => AllFollow(scene, 1, term: 1)),
            new Step("The leader freezes, so the heartbeats stop and the timers run down.")
                .Do("pause.1")
                .Remember(scene => first = scene.Active.MinBy(scene.TimerMs))
                .Await(scene => scene.TimerMs(first) <= 20)
                .Watch(scene => scene.Active.Any(node => scene.RoleOf(node) != "follower")).WatchFor(5_000)
                .Claim(_ => $"Node {first} had the shortest timer", scene => scene.RoleOf(first) == "pre-candidate"),
            new Step("The first node whose timer runs out asks whether the others would vote for it: the pre-vote.")
                .Watch(scene => scene.RoleOf(first) == "candidate").WatchFor(5_000)
                .Claim(_ => $"A majority agrees, so node {first} starts term 2", scene => scene.Term(first) == 2),
            new Step("Now it asks for real votes, and each node gives only one vote in a term.")
                .Watch(scene => scene.Leader != 0).WatchFor(5_000)
                .Claim(
                    _ => $"Node {first} has at least 3 of 5 votes, and leads",
                    scene => scene.Leads(first) && scene.Active.Count(node => scene.VoteOf(node) == first) >= 3),
            new Step("The old leader wakes up, sees the higher term, and becomes a follower.")
                .WatchFor(30_000).Do("resume.1")
                .Watch(scene => scene.Leader == first && scene.IsInSync)
                .Claim(_ => $"All five nodes know node {first} as the leader of term 2", scene => AllFollow(scene, first, 2)));
    }

    public static Story SplitVote() => new(
        "split-vote", "A split vote", 3,
        new Step("After every heartbeat each follower draws a random timeout, so one of them is usually well ahead.")
            .WatchFor(100_000)
            .Await(scene => scene.IsQuiet && LeadMs(scene) >= 60)
            .Claim(Timers, scene => LeadMs(scene) >= 60),
        new Step("We wait for bad luck: two timers that are almost equal, as they would always be without randomness.")
            .Await(scene => scene.IsQuiet && LeadMs(scene) <= 6)
            .Claim(Timers, scene => LeadMs(scene) <= 6),
        new Step("Just then the leader freezes, and both followers become candidates at the same time.")
            .Do("pause.1")
            .Await(scene => scene.TimerMs(2) <= 20)
            .Watch(scene => scene.RoleOf(2) == "candidate" && scene.RoleOf(3) == "candidate")
            .Claim("Nodes 2 and 3 are both candidates in term 2", scene => scene.Term(2) == 2 && scene.Term(3) == 2),
        new Step("Each has voted for itself and refuses the other, so nobody gets the two votes that it needs.")
            .Watch(scene => scene.IsSending("refusal")).WatchFor(7_000)
            .Claim("The vote is split 1 to 1", scene => scene.VoteOf(2) == 2 && scene.VoteOf(3) == 3)
            .Claim("Term 2 has no leader", scene => scene.Leader == 0),
        new Step("In the paper each now waits for a new random timeout (§5.2); RaftMQ saves time and lets them take turns.")
            .Watch(scene => scene.IsInSync)
            .Claim(scene => $"Node {scene.Leader} leads term 3", scene => AllFollow(scene, scene.Leader, term: 3)));

    private static string Timers(Scene scene) => $"The timers have {scene.TimerMs(2)} ms and {scene.TimerMs(3)} ms left";

    /// <summary>Returns the difference between the two shortest election timers of the followers, in milliseconds.</summary>
    private static long LeadMs(Scene scene) =>
        scene.Active.Where(node => node != 1).Select(scene.TimerMs).Order().ToArray() is [var first, var second, ..]
            ? second - first : 0;

    private static bool AllFollow(Scene scene, int leader, ulong term) =>
        scene.Active.All(node => scene.Core(node).Leader?.Node.Value == (uint)leader && scene.Term(node) == term);
}
