namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>Faults of the links between nodes.</summary>
internal static class LinkFaults
{
    private static readonly TimeSpan BetweenResets = TimeSpan.FromMilliseconds(500);

    /// <summary>The time until all data that was in transit when a link was cut has arrived.</summary>
    private static readonly TimeSpan UntilSettled = TimeSpan.FromMilliseconds(300);

    /// <summary>Blocks all traffic between a node and the others.</summary>
    public static Task<string> IsolateAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        CutAsync(testBed, [.. testBed.Peers(target).SelectMany(other => new[] { (target, other), (other, target) })], duration);

    /// <summary>Blocks the traffic from a node to the others.</summary>
    public static Task<string> BlockOutgoingAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        CutAsync(testBed, [.. testBed.Peers(target).Select(other => (target, other))], duration);

    /// <summary>Blocks the traffic from the others to a node.</summary>
    public static Task<string> BlockIncomingAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        CutAsync(testBed, [.. testBed.Peers(target).Select(other => (other, target))], duration);

    /// <summary>Blocks the traffic on all links.</summary>
    public static Task<string> DisconnectAllAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        CutAsync(
            testBed, [.. Enumerable.Range(1, testBed.Spare).SelectMany(one => testBed.Peers(one).Select(other => (one, other)))],
            duration);

    /// <summary>Splits the cluster into two parts that only one common node can reach.</summary>
    public static Task<string> BridgeAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        int[] others = [.. testBed.Peers(target)];
        int[] left = others[..(others.Length / 2)];
        int[] right = others[(others.Length / 2)..];
        return CutAsync(
            testBed, [.. left.SelectMany(one => right.SelectMany(other => new[] { (one, other), (other, one) }))], duration);
    }

    /// <summary>Stalls the outgoing traffic of a node. The connections stay open.</summary>
    public static Task<string> StallOutgoingAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        ChangeConditionsAsync(
            testBed, [.. testBed.Peers(target).Select(other => testBed.Network.Proxy[target, other])], LinkConditions.Closed,
            duration);

    /// <summary>Adds latency to every link.</summary>
    public static Task<string> DelayAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        ChangeConditionsAsync(
            testBed, [.. testBed.Network.Proxy.Links], new LinkConditions(
                TimeSpan.FromMilliseconds(random.Next(20, 120)), TimeSpan.FromMilliseconds(random.Next(5, 60))), duration);

    /// <summary>Adds packet loss to every link.</summary>
    public static Task<string> LoseAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        ChangeConditionsAsync(
            testBed, [.. testBed.Network.Proxy.Links],
            new LinkConditions(TimeSpan.Zero, TimeSpan.FromMilliseconds(2), Loss: random.Next(2, 11) / 100.0), duration);

    /// <summary>Breaks all connections of a node repeatedly.</summary>
    public static async Task<string> ResetAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        PeerProxy proxy = testBed.Network.Proxy;
        int broken = 0;
        for (TimeSpan left = duration; left > TimeSpan.Zero; left -= BetweenResets)
        {
            broken += testBed.Peers(target).Sum(other => proxy[target, other].Reset() + proxy[other, target].Reset());
            await TestBed.WaitAsync(BetweenResets);
        }

        if (testBed.ChecksTiming)
        {
            broken.ShouldBeGreaterThan(0, "there were connections to break");
        }

        return $"{broken} connections broken";
    }

    private static async Task<string> CutAsync(TestBed testBed, IReadOnlyList<(int From, int To)> ways, TimeSpan duration)
    {
        foreach ((int from, int to) in ways)
        {
            testBed.Network.Cut(from, to);
        }

        await TestBed.WaitAsync(UntilSettled);

        // A busy proxy may still pass on old data. So the cut lasts until the links have been silent for the whole time.
        await Eventually.TrueAsync(
            async () =>
            {
                int before = Taken();
                await TestBed.WaitAsync(duration - UntilSettled);
                return Taken() == before || !testBed.ChecksTiming;
            },
            () => "a cut link still transmits");
        foreach ((int from, int to) in ways)
        {
            testBed.Network.Heal(from, to);
        }

        return $"{ways.Count} links cut";

        int Taken() => ways.Sum(way => testBed.Network.Proxy[way.From, way.To].Taken);
    }

    private static async Task<string> ChangeConditionsAsync(
        TestBed testBed, IReadOnlyList<Link> links, LinkConditions conditions, TimeSpan duration)
    {
        int before = links.Sum(link => link.DelayedCount);
        foreach (Link link in links)
        {
            link.Begin(conditions);
        }

        await TestBed.WaitAsync(duration);
        foreach (Link link in links)
        {
            link.End(conditions);
        }

        int heldUp = links.Sum(link => link.DelayedCount) - before;
        if (testBed.ChecksTiming)
        {
            heldUp.ShouldBeGreaterThan(0, "data was in transit");
        }

        return conditions.IsClosed
            ? $"{heldUp} chunks delayed"
            : $"{conditions.Delay.TotalMilliseconds:0} to {(conditions.Delay + conditions.Jitter).TotalMilliseconds:0} ms, "
                + $"{100 * conditions.Loss:0} % lost, {heldUp} chunks delayed";
    }
}
