namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>The rules for plans of the chaos tests.</summary>
public sealed class PlanTests
{
    private const int Seeds = 300;

    private static readonly TimeSpan Length = TimeSpan.FromMinutes(20);

    [Fact]
    public void A_plan_depends_only_on_seed_and_length()
    {
        Plan.Long(7, Length, 5).ToString().ShouldBe(Plan.Long(7, Length, 5).ToString());
        Plan.Long(8, Length, 5).ToString().ShouldNotBe(Plan.Long(7, Length, 5).ToString());
        Plan.Long(7, 2 * Length, 5).ToString().ShouldContain(Plan.Long(7, Length, 5).Episodes[^1].ToString());
    }

    [Fact]
    public void The_short_plan_and_a_plan_of_twenty_minutes_contain_every_kind_of_fault()
    {
        string[] all = [.. Faults.All.Select(fault => fault.Name).Order(StringComparer.Ordinal)];

        KindsOf(Plan.Short()).ShouldBe(all.Where(name => Faults.Named(name).Impact != Impact.Outage));
        KindsOf(Plan.Long(1, Length, 3)).ShouldBe(all);
    }

    /// <summary>A new kind of fault must join the sample or this list.</summary>
    [Fact]
    public void The_sample_has_each_impact_and_leaves_only_the_listed_faults_to_the_full_run()
    {
        string[] onlyInFull =
        [
            "add-and-remove", "bit-flip", "block-incoming", "block-outgoing", "bridge", "dead-address", "delay", "disk-full",
            "hung-writes", "isolate", "latent", "quarter-core", "reconnect-all", "reset", "slow-links", "slow-lookups",
            "stall-outgoing",
        ];

        KindsOf(Plan.Sample()).ShouldBe(KindsOf(Plan.Short()).Except(onlyInFull));
        Enum.GetValues<Impact>().Except(KindsOf(Plan.Sample()).Select(name => Faults.Named(name).Impact))
            .ShouldBe([Impact.Outage, Impact.Latent]);
    }

    [Fact]
    public void In_the_short_plan_a_leader_fails_long_enough_for_an_election()
    {
        PlannedFault[] plannedFaults =
            [.. Plan.Short().Episodes.SelectMany(episode => episode.PlannedFaults)
            .Where(plannedFault => plannedFault.Fault.Deposes)];

        plannedFaults.ShouldAllBe(
            plannedFault =>
                plannedFault.IsLongForAnyLink && plannedFault.Duration >= TimeSpan.FromSeconds(2)
                && (plannedFault.Target == Target.Leader || plannedFault.Target == Target.Everybody));
        plannedFaults.Select(plannedFault => plannedFault.Fault.Name).ShouldBe(
        [
            "pause", "disk-stall", "isolate", "block-outgoing", "block-incoming", "stall-outgoing", "disconnect-all",
            "hung-writes", "pause",
        ]);
    }

    [Theory, Slow]
    [InlineData(3)]
    [InlineData(5)]
    public void Membership_changes_overlap_only_faults_of_a_single_node(int nodes)
    {
        Episode[] episodes = [.. Enumerable.Range(1, Seeds).SelectMany(seed => Plan.Long(seed, Length, nodes).Episodes)];
        var partners = episodes.SelectMany(PartnersOfMembershipChanges).Distinct().ToList();

        partners.Where(fault => fault.StopsANode).ShouldBe(Faults.All.Where(fault => fault.StopsANode), ignoreOrder: true);
        partners.ShouldAllBe(fault => fault.StopsANode || fault.Impact == Impact.None);
        Plan.Short().Episodes.SelectMany(PartnersOfMembershipChanges).ShouldContain(fault => fault.StopsANode);
    }

    [Theory, Slow]
    [InlineData(3)]
    [InlineData(5)]
    public void Only_a_minority_loses_its_data_at_the_same_time(int nodes)
    {
        Plan[] plans = [Plan.Short(), .. Enumerable.Range(1, Seeds).Select(seed => Plan.Long(seed, Length, nodes))];
        foreach ((Plan plan, Episode episode) in plans.SelectMany(plan => plan.Episodes.Select(episode => (plan, episode))))
        {
            Impact[] impacts = [.. episode.PlannedFaults.Select(plannedFault => plannedFault.Fault.Impact)];
            impacts.Count(impact => impact == Impact.DataLoss)
                .ShouldBeLessThanOrEqualTo(plan.Minority, $"{plan.Name}: {episode}");
            episode.PlannedFaults.Where(
                plannedFault => plannedFault.Fault.StopsANode || plannedFault.Fault.Impact == Impact.MembershipChange)
                .Select(plannedFault => plannedFault.Target).ShouldBeUnique();
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Any_two_faults_of_a_single_node_overlap_at_varying_times(int nodes)
    {
        Episode[] pairs =
            [.. Enumerable.Range(1, Seeds).SelectMany(seed => Plan.Long(seed, Length, nodes).Episodes)
            .Where(episode => episode.PlannedFaults.Count == 2)];
        Fault[] taking = [.. Faults.All.Where(fault => fault.StopsANode)];

        string[] due =
            [.. from one in taking from other in taking where nodes > 3
            || (one.Impact, other.Impact) != (Impact.DataLoss, Impact.DataLoss) select $"{one.Name} {other.Name}"];
        pairs.Where(pair => pair.PlannedFaults.All(plannedFault => plannedFault.Fault.StopsANode))
            .Select(pair => $"{pair.PlannedFaults[0].Fault.Name} {pair.PlannedFaults[1].Fault.Name}").Distinct()
                .ShouldBe(due, ignoreOrder: true);
        pairs.Select(pair => pair.PlannedFaults[1].After.TotalSeconds).Distinct().Count().ShouldBe(31, "in tenths from 0 to 3 s");
        pairs.ShouldContain(pair => pair.MayStopTheMajority(nodes));
    }

    [Fact]
    public void Half_of_the_faults_of_a_long_plan_are_pairs()
    {
        Episode[] episodes = [.. Plan.Long(3, Length, 5).Episodes];

        episodes.Count(episode => episode.PlannedFaults.Count == 2).ShouldBeInRange(episodes.Length / 3, episodes.Length / 2);
        episodes.Select(episode => episode.Start).ShouldBeInOrder();
        episodes[^1].Start.ShouldBeInRange(Length - TimeSpan.FromSeconds(150), Length, "the outage is that long");
    }

    private static IEnumerable<Fault> PartnersOfMembershipChanges(Episode episode) =>
        episode.PlannedFaults.SelectMany(
            plannedFault =>
                episode.PlannedFaults.Where(
                    other => other != plannedFault && plannedFault.Fault.Impact == Impact.MembershipChange)
                    .Select(other => other.Fault));

    private static string[] KindsOf(Plan plan) =>
        [.. plan.Episodes.SelectMany(episode => episode.PlannedFaults).Select(plannedFault => plannedFault.Fault.Name).Distinct()
        .Order(StringComparer.Ordinal)];
}
