using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Counts majorities from the list of members alone. The class does not use <see cref="Quorum"/> and
/// <see cref="Membership.MayBeFollowedBy"/>, because they are the code under test.
/// </summary>
internal static class Majorities
{
    /// <summary>
    /// Whether the included servers are more than half of the old voters and more than half of the new voters (thesis §4.3).
    /// </summary>
    public static bool IsMajority(Membership membership, Func<ServerId, bool> includes) =>
        IsMajority(membership, Suffrage.Outgoing, includes) && IsMajority(membership, Suffrage.Incoming, includes);

    /// <summary>
    /// Whether every quorum of one configuration intersects every quorum of the other. A joint configuration needs two
    /// majorities, so an intersection with either majority is enough.
    /// </summary>
    public static bool AlwaysMeet(Membership one, Membership other) =>
        AlwaysMeet(Old(one), Old(other)) || AlwaysMeet(Old(one), New(other)) || AlwaysMeet(New(one), Old(other))
        || AlwaysMeet(New(one), New(other));

    /// <summary>
    /// Whether every majority of the old voters of a joint configuration intersects every majority of the new voters. Then one of
    /// the two majorities would be enough.
    /// </summary>
    public static bool OldAndNewAlwaysMeet(Membership joint) => AlwaysMeet(Old(joint), New(joint));

    private static bool IsMajority(Membership membership, Suffrage beside, Func<ServerId, bool> includes)
    {
        (int voters, int included) = (0, 0);
        for (int i = 0; i < membership.Members.Count; i++)
        {
            Member member = membership.Members[i];
            if (member.Suffrage == Suffrage.Voter || member.Suffrage == beside)
            {
                voters++;
                included += includes(member.Server) ? 1 : 0;
            }
        }

        return 2 * included > voters;
    }

    /// <summary>
    /// Whether every majority of one set of servers intersects every majority of the other set. The method tries to build two
    /// disjoint majorities. Each majority first uses the servers that are only in its own set. The attempt fails if there are too
    /// few common servers to complete both majorities.
    /// </summary>
    private static bool AlwaysMeet(ServerId[] one, ServerId[] other)
    {
        int common = one.Intersect(other).Count();
        int lackedByOne = (one.Length / 2) + 1 - (one.Length - common);
        int lackedByOther = (other.Length / 2) + 1 - (other.Length - common);
        return Math.Max(0, lackedByOne) + Math.Max(0, lackedByOther) > common;
    }

    private static ServerId[] Old(Membership membership) => VotersAnd(Suffrage.Outgoing, membership);

    private static ServerId[] New(Membership membership) => VotersAnd(Suffrage.Incoming, membership);

    private static ServerId[] VotersAnd(Suffrage beside, Membership membership) =>
        [.. membership.Members.Where(member => member.Suffrage == Suffrage.Voter || member.Suffrage == beside)
        .Select(member => member.Server)];
}
