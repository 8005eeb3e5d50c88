using RaftMQ.Consensus;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulation.Tests.Invariants;

/// <summary>The reference model counts majorities independently of the production code.</summary>
public sealed class MajoritiesTests
{
    [Fact]
    public void A_majority_is_more_than_half_of_the_voters()
    {
        Membership four = Of("1 2 3 4 5?");

        IsMajority(four, 1, 2).ShouldBeFalse();
        IsMajority(four, 1, 2, 5).ShouldBeFalse();
        IsMajority(four, 1, 2, 3).ShouldBeTrue();
    }

    [Fact]
    public void A_joint_configuration_needs_a_majority_of_the_old_voters_and_one_of_the_new()
    {
        Membership joint = Of("1 2- 3- 4+ 5+ 6?");

        IsMajority(joint, 1, 2).ShouldBeFalse();
        IsMajority(joint, 1, 4, 5).ShouldBeFalse();
        IsMajority(joint, 2, 3, 4, 5).ShouldBeTrue();
        IsMajority(joint, 1, 2, 6).ShouldBeFalse();
    }

    [Theory]
    [InlineData("1 2 3", "1 2 3 4", true)]
    [InlineData("1 2 3", "1 2 4", false)]
    [InlineData("1 2 3", "1 2 3 4 5", false)]
    [InlineData("1 2 3", "1 2 3- 4+", true)]
    [InlineData("1 2 3- 4+", "1 2 4", true)]
    [InlineData("1- 2- 3- 4+ 5+ 6+", "4 5 6", true)]
    [InlineData("1 2 3", "4 5 6", false)]
    [InlineData("1 2 3 4?", "1 2 3 5?", true)]
    [InlineData("1 2 3", "1 2 3/7", false)]
    [InlineData("1 2 3", "1 2 3/7+ 3-", true)]
    [InlineData("1 2 3/7+ 3-", "1 2 3/7", true)]
    [InlineData("1 2 3/7+ 3-", "1 2 3/8", false)]
    public void Configurations_that_follow_each_other_have_majorities_that_always_meet(string one, string other, bool meet)
    {
        Majorities.AlwaysMeet(Of(one), Of(other)).ShouldBe(meet);
        Majorities.AlwaysMeet(Of(other), Of(one)).ShouldBe(meet);
    }

    [Theory]
    [InlineData("1 2 3 4+", true)]
    [InlineData("1 2 3 4-", true)]
    [InlineData("1 2 3- 4+", false)]
    [InlineData("1 2 3 4- 5+", true)]
    [InlineData("1 2 3 4+ 5+", false)]
    [InlineData("1 2 3/7+ 3-", false)]
    public void Old_and_new_voters_may_have_majorities_without_a_common_server(string joint, bool meet) =>
        Majorities.OldAndNewAlwaysMeet(Of(joint)).ShouldBe(meet);

    private static bool IsMajority(Membership membership, params uint[] nodes) =>
        Majorities.IsMajority(membership, server => nodes.Contains(server.Node.Value));

    /// <summary>
    /// Parses nodes, each with + if incoming, - if outgoing, and ? if a learner. The incarnation follows a slash; the default is
    /// 1.
    /// </summary>
    private static Membership Of(string members) => new([.. members.Split(' ').Select(MemberOf)]);

    private static Member MemberOf(string text)
    {
        Suffrage suffrage = text[^1] switch
        {
            '+' => Suffrage.Incoming,
            '-' => Suffrage.Outgoing,
            '?' => Suffrage.Learner,
            _ => Suffrage.Voter,
        };
        uint[] numbers = [.. text.TrimEnd('+', '-', '?').Split('/').Select(uint.Parse)];
        ulong incarnation = suffrage == Suffrage.Learner ? 0 : numbers.Length > 1 ? numbers[1] : 1UL;
        return new Member(new NodeId(numbers[0]), incarnation, "peer:1", "client:1", suffrage);
    }
}
