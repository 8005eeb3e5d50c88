using RaftMQ.Consensus.Messages;
using static RaftMQ.Consensus.Tests.Paper.Server;

namespace RaftMQ.Consensus.Tests.Paper;

/// <summary>Messages that no correct server sends are dropped. All messages of a correct server are valid.</summary>
public sealed class InvalidMessageTests
{
    private static readonly byte[] InvalidConfiguration = [1];

    private static Dictionary<string, RaftMessage> Messages =>
        new()
        {
            { "a term above the highest valid one", new TimeoutNow(S2, S1, new Term(ulong.MaxValue)) },
            { "a gap between its entries", Replicates(S2, 2, At(1, 1), 0, Entry(2, 2), Entry(4, 2)) },
            { "a gap after the previous entry", Replicates(S2, 2, At(1, 1), 0, Entry(3, 2)) },
            { "terms that decrease along the log", Replicates(S2, 3, At(1, 1), 0, Entry(2, 3), Entry(3, 2)) },
            { "an entry of an earlier term than the previous one", Replicates(S2, 3, At(1, 2), 0, Entry(2, 1)) },
            { "an entry of a later term than its leader's", Replicates(S2, 2, At(1, 1), 0, Entry(2, 3)) },
            { "a previous entry of a later term than its leader's", Replicates(S2, 2, At(1, 3), 0) },
            {
                "time that decreases along the log",
                Replicates(
                    S2,
                    2,
                    At(1, 1),
                    0,
                    Entry(2, 2) with
                    {
                        Time = new LogTime(7),
                    },
                    Entry(3, 2) with
                    {
                        Time = new LogTime(6),
                    })
            },
            { "a negative time", Replicates(S2, 2, At(1, 1), 0, Entry(2, 2) with { Time = new LogTime(-1) }) },
            {
                "a payload above the limit",
                Replicates(S2, 2, At(1, 1), 0, Entry(2, 2) with { Payload = new byte[LogEntry.MaxPayloadBytes + 1] })
            },
            {
                "an invalid configuration",
                Replicates(S2, 2, At(1, 1), 0, Entry(2, 2) with { Kind = EntryKind.Membership, Payload = InvalidConfiguration })
            },
            {
                "a first entry in the middle of the log",
                Replicates(S2, 2, At(1, 1), 0, Entry(2, 2) with { Kind = EntryKind.Bootstrap })
            },
            { "a snapshot without entries", Installs(S2, 2, LogPosition.Zero, 0, 1) },
            { "a snapshot of a later term than its leader's", Installs(S2, 2, At(5, 3), 0, 1) },
            { "a piece with a negative offset", Installs(S2, 2, At(5, 1), -1, 0) },
            { "a piece with an offset above the limit", Installs(S2, 2, At(5, 1), 0, 1) with { Offset = long.MaxValue } },
            {
                "a piece above the limit",
                Installs(S2, 2, At(5, 1), 0, 1) with
                {
                    Data = new byte[InstallSnapshot.MaxDataBytes + 1],
                }
            },
            {
                "an answer with a negative offset",
                new InstallSnapshotResponse(S2, S1, new Term(2), At(5, 1), -1, false, 0, true)
            },
            {
                "an answer that keeps bodies after the snapshot",
                new InstallSnapshotResponse(S2, S1, new Term(2), At(5, 1), 4, false, 0, true, KeptUpTo: new LogIndex(6))
            },
            {
                "an answer for a snapshot of a later term",
                new InstallSnapshotResponse(S2, S1, new Term(2), At(5, 3), 0, true, 0, true)
            },
            {
                "an invalid first entry",
                Replicates(
                    S2,
                    2,
                    LogPosition.Zero,
                    0,
                    Entry(1, 1) with
                    {
                        Kind = EntryKind.Bootstrap,
                        Payload = InvalidConfiguration,
                    })
            },
        };

    public static TheoryData<string> Names => [.. Messages.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void An_invalid_message_breaks_a_rule(string what) =>
        MessageRules.Broken(Messages[what], ClusterVersions.OfThisProgram).ShouldNotBeNull();

    [Fact]
    public void A_leader_drops_responses_to_messages_that_it_never_sent()
    {
        Server leader = CompactedTo(3, 1, 1, 1).Elected();
        Term term = leader.Core.CurrentTerm;
        LogIndex beyond = leader.Core.Log.Last.Index.Next;
        RaftMessage[] responses =
        [
            new AppendEntriesResponse(S2, S1, term, true, new LogIndex(3), LogPosition.Zero, ReadRound: 1_000, true),
            new AppendEntriesResponse(S2, S1, term, true, beyond, LogPosition.Zero, 0, true),
            new InstallSnapshotResponse(S2, S1, term, new LogPosition(beyond, term), 0, true, 0, true),
            new InstallSnapshotResponse(S2, S1, term, At(3, 2), 0, true, 0, true),
        ];

        responses.ShouldAllBe(response => leader.Core.Receive(response) != null);

        leader.Peer(S2).MatchIndex.ShouldBe(LogIndex.Zero);
        leader.Sent();
    }

    [Fact]
    public void A_vote_before_the_request_does_not_count()
    {
        Server candidate = Of(5, 1, 1);
        candidate.DiskIsHeld = true;
        candidate.Ticks(2 * ElectionTimeoutTicks);
        Term term = candidate.Core.CurrentTerm.Next;
        candidate.Receive(new RequestVoteResponse(S2, S1, term, true, true)).Receive(
            new RequestVoteResponse(S3, S1, term, true, true));
        candidate.Core.CurrentTerm.ShouldBe(term, "it is a candidate, but its own vote is not durable yet");

        ServerId[] voters = [S2, S3, S4];

        voters.ShouldAllBe(voter => candidate.Core.Receive(new RequestVoteResponse(voter, S1, term, false, true)) != null);
        candidate.Core.Role.ShouldBe(Role.Candidate);
    }

    [Fact]
    public void The_messages_of_a_leader_keep_the_rules()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Propose();
        leader.Acknowledges(S2, 1);

        RaftMessage[] sent = leader.Sent();

        sent.OfType<AppendEntries>().ShouldContain(append => append.Entries.Length > 1);
        sent.ShouldAllBe(message => MessageRules.Broken(message, ClusterVersions.OfThisProgram) == null);
    }

    [Fact]
    public void The_messages_of_a_snapshot_transfer_keep_the_rules()
    {
        Server leader = CompactedTo(3, 1, 1, 1).Elected();
        leader.Receive(new AppendEntriesResponse(S3, S1, leader.Core.CurrentTerm, false, LogIndex.Zero, At(2, 0), 0, true))
            .Ticks(HeartbeatTicks).OwnerLoads(10);
        Server follower = WithLog(1).Receive(Installs(S2, 2, At(5, 1), 0, 0))
            .Receive(Installs(S2, 2, At(5, 1), 0, 10, isLast: true)).DiskInstalls();

        RaftMessage[] sent = [.. leader.Sent(), .. follower.Sent()];

        sent.OfType<InstallSnapshot>().Select(install => install.IsPiece).ShouldBe([false, true]);
        sent.OfType<InstallSnapshotResponse>().Count().ShouldBe(2);
        sent.ShouldAllBe(message => MessageRules.Broken(message, ClusterVersions.OfThisProgram) == null);
    }
}
