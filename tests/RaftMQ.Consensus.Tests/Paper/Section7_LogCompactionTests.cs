using RaftMQ.Consensus.Messages;
using static RaftMQ.Consensus.Tests.Paper.Server;

namespace RaftMQ.Consensus.Tests.Paper;

/// <summary>
/// §7 Log compaction, and InstallSnapshot of Figure 13. The snapshots in these tests have 10 bytes and are sent in pieces of 4
/// bytes.
/// </summary>
public sealed class Section7_LogCompactionTests
{
    private const int SnapshotBytes = 10;

    private static readonly LogPosition Snapshot = At(5, 1);

    private static InstallSnapshotResponse[] Responses(Server follower) => follower.Sent<InstallSnapshotResponse>();

    [Fact]
    public void Compaction_does_not_change_the_log_after_the_base()
    {
        ulong[] terms = [1, 1, 2, 2, 2, 5, 6, 6];
        for (int upTo = 1; upTo <= terms.Length; upTo++)
        {
            RaftLog log = WithLog(terms).Receive(Replicates(S2, 6, At(8, 6), 8)).Compacts((ulong)upTo, (ulong)upTo).Core.Log;
            RaftLog whole = WithLog(terms).Core.Log;
            RaftLog recovered = CompactedTo(upTo, terms).Core.Log;

            foreach (RaftLog compacted in new[] { log, recovered })
            {
                compacted.Base.ShouldBe(At((ulong)upTo, terms[upTo - 1]));
                compacted.Last.ShouldBe(whole.Last);
                for (ulong i = 0; i <= 9; i++)
                {
                    var index = new LogIndex(i);
                    compacted.TermAt(index).ShouldBe(i >= (ulong)upTo ? whole.TermAt(index) : null);
                    compacted.TryGet(index, out LogEntry entry).ShouldBe(i > (ulong)upTo && i <= 8);
                    entry.Index.ShouldBe(i > (ulong)upTo && i <= 8 ? index : LogIndex.Zero);
                    LogIndex last = whole.LastWithTermAtMost(new Term(i));
                    compacted.LastWithTermAtMost(new Term(i)).ShouldBe(last.Value >= (ulong)upTo ? last : LogIndex.Zero);
                    if (i > (ulong)upTo && i <= 8)
                    {
                        compacted.FirstOfTermAt(index)
                            .ShouldBe(LogIndex.Max(whole.FirstOfTermAt(index), compacted.Base.Index.Next));
                    }
                }
            }
        }
    }

    [Fact]
    public void Only_committed_and_durable_entries_in_a_snapshot_are_compacted()
    {
        Server server = WithLog(1, 1, 1, 1).Receive(Replicates(S2, 1, At(4, 1), 3));

        Should.Throw<InvariantViolatedException>(() => server.Core.CompactLog(new LogIndex(1)));
        Should.Throw<InvariantViolatedException>(() => server.Core.OnSnapshotSaved(At(4, 1)));
        server.Core.OnSnapshotSaved(At(3, 1));
        server.Core.OnSnapshotSaved(At(2, 1));
        Should.Throw<InvariantViolatedException>(() => server.Core.CompactLog(new LogIndex(4)));
        server.Core.CompactLog(new LogIndex(3));
        server.Core.CompactLog(new LogIndex(2));

        server.Core.Log.Base.ShouldBe(At(3, 1));
        server.Log().ShouldBe("- - 1 1");
    }

    [Fact]
    public void A_follower_ignores_entries_before_its_base_and_appends_those_after_it()
    {
        Server follower = CompactedTo(3, 1, 1, 1, 1);

        follower.Receive(Replicates(S2, 2, At(1, 1), 6, Entry(2, 1), Entry(3, 1), Entry(4, 1), Entry(5, 2), Entry(6, 2)));

        follower.Sent<AppendEntriesResponse>().ShouldHaveSingleItem().MatchIndex.ShouldBe(new LogIndex(6));
        follower.Log().ShouldBe("- - 1 1 2 2");
        follower.Core.CommitIndex.ShouldBe(new LogIndex(6));
    }

    [Fact]
    public void A_previous_entry_before_the_base_is_not_a_conflict()
    {
        Server follower = CompactedTo(3, 1, 1, 1, 1);

        follower.Receive(Replicates(S2, 2, At(1, 1), 0)).Receive(Replicates(S2, 2, At(1, 1), 2, Entry(2, 1)));

        follower.Sent<AppendEntriesResponse>().Select(response => (response.Success, response.MatchIndex))
            .ShouldAllBe(response => response.Success && response.MatchIndex == new LogIndex(3));
        follower.Log().ShouldBe("- - 1 1");
        follower.Core.CommitIndex.ShouldBe(new LogIndex(3));
    }

    [Fact]
    public void A_conflict_after_the_base_is_reported_and_truncated()
    {
        Server follower = CompactedTo(2, 1, 2, 2, 2);

        follower.Receive(Replicates(S2, 3, At(4, 3), 0));
        follower.Sent<AppendEntriesResponse>().ShouldHaveSingleItem().Conflict
            .ShouldBe(At(3, 2), "the first entry of that term after the base");

        follower.Receive(Replicates(S2, 3, At(2, 2), 0, Entry(3, 3)));
        follower.Log().ShouldBe("- 2 3");
        follower.Core.Receive(Replicates(S2, 3, At(1, 1), 0, Entry(2, 3)))
            .ShouldNotBeNull("entry 2 is the base and has another term");
    }

    [Fact]
    public void Pieces_are_written_in_order_and_acknowledged_when_they_are_durable()
    {
        Server follower = WithLog(1);

        follower.Receive(Installs(S2, 2, Snapshot, 0, 4, number: 1));
        Responses(follower).ShouldBeEmpty();
        follower.DiskSaves();
        InstallSnapshotResponse first = Responses(follower).ShouldHaveSingleItem();
        (first.Snapshot, first.NextOffset, first.IsInstalled, first.IsBusy, first.Number)
            .ShouldBe((Snapshot, 4, false, false, 1UL));
        follower.Receive(Installs(S2, 2, Snapshot, 4, 6, isLast: true, number: 2));
        follower.Core.IsInstallingSnapshot.ShouldBeTrue();
        follower.Log().ShouldBe("1", "the log changes only after the installation");
        follower.DiskInstalls(time: 77);

        InstallSnapshotResponse last = Responses(follower).ShouldHaveSingleItem();
        (last.Snapshot, last.IsInstalled, last.Number).ShouldBe((Snapshot, true, 2UL));
        (follower.Core.Log.Base, follower.Core.Log.Last, follower.Core.Log.LastTime)
            .ShouldBe((Snapshot, Snapshot, new LogTime(77)));
        (follower.Core.CommitIndex, follower.Core.DurableIndex).ShouldBe((Snapshot.Index, Snapshot.Index));
        follower.Core.IsInstallingSnapshot.ShouldBeFalse();
    }

    [Fact]
    public void An_installed_snapshot_replaces_the_whole_log()
    {
        Server conflicting = WithLog(1, 2, 2, 2, 2, 2, 2);
        conflicting.Receive(Installs(S2, 3, At(5, 3), 0, 4, isLast: true)).DiskInstalls();
        conflicting.Log().ShouldBe("- - - - 3");
        conflicting.Core.Log.TryGet(new LogIndex(6), out _).ShouldBeFalse();

        Server shorter = WithLog(1, 1, 1);
        shorter.Receive(Installs(S2, 1, Snapshot, 0, 4, isLast: true)).DiskInstalls();
        shorter.Log().ShouldBe("- - - - 1");

        shorter.Receive(Replicates(S2, 1, Snapshot, 6, Entry(6, 1)));
        shorter.Sent<AppendEntriesResponse>().ShouldHaveSingleItem().MatchIndex.ShouldBe(new LogIndex(6));
        shorter.Log().ShouldBe("- - - - 1 1");
    }

    [Fact]
    public void A_follower_that_installs_a_snapshot_refuses_entries_of_every_leader()
    {
        Server follower = WithLog(1);
        follower.Receive(Installs(S2, 2, Snapshot, 0, 4, isLast: true));

        follower.Receive(Replicates(S3, 3, At(1, 1), 0, Entry(2, 3)));

        AppendEntriesResponse reply = follower.Sent<AppendEntriesResponse>().ShouldHaveSingleItem();
        (reply.Success, reply.MatchIndex).ShouldBe((false, LogIndex.Zero));
        follower.Log().ShouldBe("1");
        follower.DiskInstalls();
        follower.Log().ShouldBe("- - - - 1");
    }

    [Fact]
    public void The_configuration_of_a_snapshot_stays_in_force_after_a_truncation()
    {
        Server follower = WithLog(1, 1);
        follower.Receive(Installs(S2, 2, Snapshot, 0, 4, isLast: true)).DiskInstalls(servers: 5);

        follower.Core.Membership!.Voters.ShouldBe([S1, S2, S3, S4, S5]);
        follower.Core.IsMembershipCommitted.ShouldBeTrue();

        follower.Receive(Replicates(S2, 2, Snapshot, 0, Entry(6, 2), Entry(7, 2)))
            .Receive(Replicates(S3, 3, Snapshot, 0, Entry(6, 3)));
        follower.Core.Membership!.Voters.Count.ShouldBe(5);
        follower.Log().ShouldBe("- - - - 1 3");
    }

    [Theory]
    [InlineData(4UL, "the log contains the snapshot's last entry")]
    [InlineData(2UL, "it has committed more entries")]
    public void A_snapshot_of_entries_that_already_exist_is_not_installed(ulong snapshot, string why)
    {
        Server follower = WithLog(1, 1, 1, 1, 1, 1).Receive(Replicates(S2, 1, At(6, 1), 3));
        follower.Sent();

        follower.Receive(Installs(S2, 1, At(snapshot, 1), 0, 4, number: 7));

        InstallSnapshotResponse reply = Responses(follower).ShouldHaveSingleItem();
        (reply.IsInstalled, reply.Snapshot, reply.Number).ShouldBe((true, At(snapshot, 1), 7UL), why);
        follower.Pieces.ShouldBeEmpty();
        follower.Log().ShouldBe("1 1 1 1 1 1");
    }

    [Fact]
    public void A_snapshot_is_not_reported_as_installed_before_its_entries_are_durable()
    {
        Server follower = WithLog(1).Receive(Replicates(S2, 1, At(1, 1), 0));
        follower.Sent();
        follower.DiskIsHeld = true;
        follower.Receive(Replicates(S2, 1, At(1, 1), 0, Entry(2, 1), Entry(3, 1)));

        follower.Receive(Installs(S2, 1, At(3, 1), 0, 4));
        Responses(follower).ShouldBeEmpty();
        follower.Receive(Installs(S2, 1, At(3, 1), 0, 0));
        Responses(follower).ShouldHaveSingleItem().IsInstalled
            .ShouldBeFalse("a heartbeat is answered at once with the last durable entry");

        follower.CompleteDisk();
        Responses(follower).ShouldHaveSingleItem().IsInstalled.ShouldBeTrue();
    }

    [Fact]
    public void Pieces_of_another_transfer_or_offset_are_ignored()
    {
        Server follower = WithLog(1).Receive(Installs(S2, 2, Snapshot, 0, 4)).DiskSaves();
        follower.Sent();

        follower.Receive(Installs(S2, 2, At(9, 1), 4, 4));
        follower.Receive(Installs(S2, 2, Snapshot, 8, 2, isLast: true));
        follower.Receive(Installs(S2, 2, Snapshot, 0, 4));
        follower.Receive(Installs(S2, 2, At(4, 1), 0, 4));

        follower.Pieces.ShouldBeEmpty();
        Responses(follower).Select(reply => (reply.Snapshot.Index.Value, reply.NextOffset))
            .ShouldBe([(9UL, 0L), (5UL, 4L), (5UL, 4L), (4UL, 0L)]);
        follower.Receive(Installs(S3, 3, Snapshot, 4, 4));
        Responses(follower).ShouldHaveSingleItem().NextOffset.ShouldBe(0, "another leader's snapshot has different bytes");
    }

    [Fact]
    public void A_new_transfer_ignores_completed_writes_of_the_previous_one()
    {
        Server follower = WithLog(1).Receive(Installs(S2, 2, Snapshot, 0, 4));
        SnapshotPiece earlier = follower.Pieces.Dequeue();

        follower.Receive(Installs(S2, 2, At(9, 1), 0, 4));
        follower.Core.OnSnapshotPieceSaved(earlier);
        follower.Receive(Installs(S2, 2, At(9, 1), 4, 4));
        follower.Pieces.ShouldHaveSingleItem().Snapshot.ShouldBe(At(9, 1));
        Responses(follower).ShouldHaveSingleItem().IsBusy.ShouldBeTrue("the disk is still writing the first piece");

        follower.DiskSaves();
        Responses(follower).ShouldHaveSingleItem().NextOffset.ShouldBe(4);
    }

    [Fact]
    public void A_heartbeat_of_a_transfer_gets_a_response_at_once()
    {
        Server follower = WithLog(1).Receive(Installs(S2, 2, Snapshot, 0, 0, number: 1, round: 3));
        InstallSnapshotResponse unknown = Responses(follower).ShouldHaveSingleItem();
        (unknown.NextOffset, unknown.IsBusy, unknown.ReadRound).ShouldBe((0, false, 3UL));

        follower.Receive(Installs(S2, 2, Snapshot, 0, 4, number: 2))
            .Receive(Installs(S2, 2, Snapshot, 0, 0, number: 3, round: 4));
        InstallSnapshotResponse writing = Responses(follower).ShouldHaveSingleItem();
        (writing.NextOffset, writing.IsBusy, writing.ReadRound).ShouldBe((0, true, 4UL));

        follower.DiskSaves();
        InstallSnapshotResponse saved = Responses(follower).ShouldHaveSingleItem();
        (saved.NextOffset, saved.IsBusy, saved.ReadRound, saved.Number)
            .ShouldBe((4, false, 4UL, 3UL), "a late answer refers to the latest message");

        follower.Receive(Installs(S2, 2, At(9, 1), 0, 0));
        follower.Receive(Installs(S2, 2, Snapshot, 4, 0, number: 4));
        Responses(follower)[^1].NextOffset.ShouldBe(4, "a heartbeat never starts a transfer");
        follower.Pieces.ShouldBeEmpty();
    }

    [Fact]
    public void A_snapshot_message_resets_the_election_timer_unless_its_term_is_old()
    {
        Server follower = WithLog(1);
        for (int i = 0; i < 10; i++)
        {
            follower.Ticks(ElectionTimeoutTicks - 1).Receive(Installs(S2, 3, Snapshot, 0, 0));
        }

        (follower.Core.Role, follower.Core.CurrentTerm, follower.Core.Leader)
            .ShouldBe((Role.Follower, new Term(3), (ServerId?)S2));
        follower.Sent();
        follower.Receive(Installs(S3, 2, Snapshot, 0, 4) with { ReadRound = 1_000, Number = 500 });
        InstallSnapshotResponse refusal = follower.Sent<InstallSnapshotResponse>().ShouldHaveSingleItem();
        refusal.Term.ShouldBe(new Term(3));
        (refusal.ReadRound, refusal.Number).ShouldBe((0UL, 0UL), "S3 may become the leader and count from 1 again");
        follower.Pieces.ShouldBeEmpty();
    }

    [Fact]
    public void The_response_waits_until_its_term_is_durable()
    {
        Server follower = WithLog(1);
        follower.DiskIsHeld = true;

        follower.Receive(Installs(S2, 5, Snapshot, 0, 0));
        Responses(follower).ShouldBeEmpty();

        follower.CompleteDisk();
        Responses(follower).ShouldHaveSingleItem().Term.ShouldBe(new Term(5));
    }

    [Fact]
    public void A_leader_that_this_log_does_not_name_yet_is_accepted()
    {
        Server follower = WithLog(1).Receive(Installs(S4, 5, Snapshot, 0, 4));

        follower.Core.Leader.ShouldBe(S4);
        follower.Pieces.ShouldHaveSingleItem();
    }

    [Fact]
    public void The_term_of_a_server_that_sends_a_snapshot_is_remembered()
    {
        Server follower = WithLog(1).Receive(Installs(S2, 5, Snapshot, 0, 0));
        follower.Sent();

        follower.Core.OnLinkUp(S2);

        follower.Sent<HistoryNotice>().ShouldHaveSingleItem().Term.ShouldBe(new Term(5));
    }

    [Fact]
    public void A_server_that_installs_a_snapshot_neither_acknowledges_nor_campaigns()
    {
        Server follower = WithLog(1, 1, 1).Receive(Installs(S2, 1, Snapshot, 0, 4, isLast: true));
        follower.Sent();

        follower.Receive(Replicates(S2, 1, At(3, 1), 3, Entry(4, 1)));
        follower.Sent<AppendEntriesResponse>().ShouldHaveSingleItem().ShouldBe(
            new AppendEntriesResponse(S1, S2, new Term(1), false, LogIndex.Zero, LogPosition.Zero, 0, true),
            "the response only confirms the heartbeat");
        follower.Receive(Installs(S2, 1, At(3, 1), 0, 4));
        Responses(follower).ShouldHaveSingleItem().IsInstalled.ShouldBeFalse("the log is about to be replaced");
        follower.Receive(new TimeoutNow(S2, S1, new Term(1)));
        follower.Ticks(10 * ElectionTimeoutTicks);

        (follower.Core.Role, follower.Core.CommitIndex, follower.Log()).ShouldBe((Role.Follower, LogIndex.Zero, "1 1 1"));
        follower.Receive(AsksForVote(S3, 2, At(3, 1)));
        follower.Sent<RequestVoteResponse>().ShouldHaveSingleItem().Granted.ShouldBeTrue("the vote depends on the current log");

        follower.DiskInstalls();
        (follower.Core.CurrentTerm, follower.Log())
            .ShouldBe((new Term(2), "- - - - 1"), "committed entries stay committed under a new leader");
        Responses(follower).ShouldBeEmpty("its leader has been replaced");
        follower.Ticks(2 * ElectionTimeoutTicks).Core.Role.ShouldBe(Role.Candidate);
    }

    [Fact]
    public void After_an_installation_only_new_entries_are_truncated_on_disk()
    {
        Server follower = WithLog(1, 1, 1, 1, 1, 1, 1, 1).Receive(Installs(S2, 2, At(5, 2), 0, 4, isLast: true)).DiskInstalls();

        follower.Core.Receive(Replicates(S2, 2, At(5, 2), 0, Entry(6, 2)));
        follower.Core.Receive(Replicates(S3, 3, At(5, 2), 0, Entry(6, 3)));
        var output = new RaftOutput();
        follower.Core.Drain(output);

        output.TruncateFrom.ShouldBeNull();
        output.Append.ShouldHaveSingleItem().Position.ShouldBe(At(6, 3));
    }

    [Fact]
    public void Older_writes_make_no_entry_after_an_installed_snapshot_durable()
    {
        Server follower = WithLog(1, 1, 1, 1, 1, 1, 1, 1).Receive(Installs(S2, 2, At(5, 2), 0, 4, isLast: true));
        follower.DiskIsHeld = true;
        follower.Receive(AsksForVote(S3, 9, At(9, 2), transfer: true));

        follower.DiskInstalls();
        follower.CompleteDisk();

        follower.Core.DurableIndex.ShouldBe(new LogIndex(5));
    }

    [Fact]
    public void A_refused_piece_restarts_the_transfer_after_an_election_timeout()
    {
        Server follower = WithLog(1).Receive(Installs(S2, 2, Snapshot, 0, 4)).DiskSaves()
            .Receive(Installs(S2, 2, Snapshot, 4, 6, isLast: true));
        follower.Sent();

        follower.DiskRefuses();
        InstallSnapshotResponse refused = Responses(follower).ShouldHaveSingleItem();
        (refused.NextOffset, refused.IsBusy, refused.IsInstalled, follower.Core.IsInstallingSnapshot)
            .ShouldBe((0, true, false, false));
        follower.Receive(Installs(S2, 2, Snapshot, 0, 4));
        follower.Pieces.ShouldBeEmpty();

        follower.Ticks(ElectionTimeoutTicks).Receive(Installs(S2, 2, Snapshot, 0, 4));
        follower.Pieces.ShouldHaveSingleItem().Offset.ShouldBe(0);
        follower.Log().ShouldBe("1");
    }

    [Fact]
    public void The_pause_doubles_with_each_refused_piece_until_a_snapshot_is_installed()
    {
        Server follower = WithLog(1);
        foreach (int timeouts in (int[])[1, 2, 4, 8, 16, 32, 32])
        {
            follower.Receive(Installs(S2, 2, Snapshot, 0, 4)).DiskRefuses();
            for (int i = 1; i < timeouts * ElectionTimeoutTicks; i++)
            {
                follower.Ticks(1).Receive(Installs(S2, 2, Snapshot, 0, 4));
                follower.Pieces.ShouldBeEmpty();
            }

            follower.Ticks(1);
        }

        follower.Receive(Installs(S2, 2, Snapshot, 0, 4, isLast: true)).DiskInstalls();
        follower.Receive(Installs(S2, 2, At(9, 1), 0, 4)).DiskRefuses().Ticks(ElectionTimeoutTicks)
            .Receive(Installs(S2, 2, At(9, 1), 0, 4));
        follower.Pieces.ShouldHaveSingleItem("an installed snapshot resets the pause");
    }

    [Fact]
    public void A_follower_gives_up_a_silent_transfer_but_not_a_slow_one()
    {
        Server follower = WithLog(1).Receive(Installs(S2, 2, Snapshot, 0, 4)).DiskSaves();
        for (int i = 0; i < 60; i++)
        {
            follower.Ticks(ElectionTimeoutTicks - 1).Receive(Installs(S2, 2, Snapshot, 4, 0));
        }

        follower.Core.IsReceivingSnapshot.ShouldBeTrue();
        for (int i = 1; i < 50 * ElectionTimeoutTicks; i++)
        {
            follower.Ticks(1).Receive(Replicates(S2, 2, At(1, 1), 0));
        }

        follower.Core.IsReceivingSnapshot.ShouldBeTrue();
        follower.Ticks(1);
        follower.Core.IsReceivingSnapshot.ShouldBeFalse();
    }

    [Fact]
    public void A_leader_sends_its_newest_snapshot_in_pieces_and_then_the_entries_after_it()
    {
        Server leader = LeaderWithCompactedLog();
        leader.Core.OnSnapshotSaved(At(7, 1));

        NeedsEntry2(leader);
        leader.Peer(S3).Mode.ShouldBe(PeerMode.Snapshot);
        leader.Core.SnapshotsInFlight().ShouldBe([At(7, 1)]);
        leader.SnapshotLoads.ShouldHaveSingleItem().ShouldBe(new SnapshotLoad(S3, At(7, 1), 0, PieceBytes));
        for (long offset = 0; offset < SnapshotBytes; offset += PieceBytes)
        {
            InstallSnapshot piece = leader.OwnerLoads(SnapshotBytes).Sent<InstallSnapshot>().ShouldHaveSingleItem();
            (piece.To, piece.Snapshot, piece.Offset, piece.IsLast).ShouldBe((S3, At(7, 1), offset, offset == 8));
            leader.SnapshotLoads.ShouldBeEmpty("only one piece may be unanswered");
            leader.Responds(S3, At(7, 1), offset + piece.Data.Length, piece.Number, isInstalled: piece.IsLast);
        }

        AppendEntries next = leader.Sent<AppendEntries>().ShouldHaveSingleItem();
        (next.Previous, next.Entries.Length).ShouldBe((At(7, 1), 1));
        (leader.Peer(S3).Mode, leader.Peer(S3).MatchIndex).ShouldBe((PeerMode.Replicate, new LogIndex(7)));
        leader.Core.SnapshotsInFlight().ShouldBe([At(7, 1)], "S3 still needs the log after it");
        leader.Acknowledges(S3, 8).Ticks(1);
        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
    }

    [Fact]
    public void A_transfer_keeps_its_snapshot_and_a_newer_one_follows_if_needed()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        InstallSnapshot first = leader.OwnerLoads(SnapshotBytes).Sent<InstallSnapshot>().ShouldHaveSingleItem();

        leader.Compacts(8, 8);
        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);
        leader.Responds(S3, Snapshot, 4, first.Number);
        leader.SnapshotLoads.Peek().ShouldBe(new SnapshotLoad(S3, Snapshot, 4, PieceBytes));
        InstallSnapshot second = leader.OwnerLoads(8).Sent<InstallSnapshot>().ShouldHaveSingleItem();
        leader.Responds(S3, Snapshot, 8, second.Number, isInstalled: true);

        leader.SnapshotLoads.ShouldHaveSingleItem().ShouldBe(new SnapshotLoad(S3, At(8, 2), 0, PieceBytes));
        (leader.Peer(S3).Mode, leader.Peer(S3).MatchIndex).ShouldBe((PeerMode.Snapshot, Snapshot.Index));
    }

    [Fact]
    public void During_a_transfer_heartbeats_are_empty_pieces_that_confirm_reads()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.OwnerLoads(SnapshotBytes).Sent();
        leader.Propose();
        leader.Core.RequestRead(new ReadId(1));

        RaftMessage[] sent = leader.Ticks(HeartbeatTicks).Sent();
        sent.Where(message => message.To == S3).ShouldAllBe(message => message is InstallSnapshot);
        sent.OfType<InstallSnapshot>().Count().ShouldBe(2, "the read round does not wait for the answer to the piece");
        InstallSnapshot heartbeat = sent.OfType<InstallSnapshot>().Last();
        (heartbeat.Snapshot, heartbeat.Offset, heartbeat.IsPiece, heartbeat.ReadRound)
            .ShouldBe((Snapshot, 0, false, 2UL), "every heartbeat starts a round, to measure the response time");

        leader.Ticks((2 * ElectionTimeoutTicks) - HeartbeatTicks - 1).Core.Role
            .ShouldBe(Role.Follower, "no server has responded");
        Server responded = LeaderWithCompactedLog();
        NeedsEntry2(responded);
        for (int i = 0; i < 10; i++)
        {
            responded.Ticks(ElectionTimeoutTicks - 1).Responds(S3, Snapshot, 0, 0);
        }

        responded.Core.Role.ShouldBe(Role.Leader, "answers of a transfer keep the leader in office");
    }

    [Fact]
    public void A_read_round_does_not_wait_for_the_response_to_a_piece()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);

        leader.Core.RequestRead(new ReadId(1));
        leader.OwnerLoads(SnapshotBytes);

        leader.Sent<InstallSnapshot>().Select(sent => (sent.IsPiece, sent.ReadRound)).ShouldBe([(true, 1UL), (false, 1UL)]);
    }

    [Fact]
    public void A_lost_piece_is_sent_again_but_not_while_the_disk_writes_it()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.Ticks(HeartbeatTicks);
        ulong before = leader.Sent<InstallSnapshot>().ShouldHaveSingleItem().Number;
        ulong piece = leader.OwnerLoads(SnapshotBytes).Sent<InstallSnapshot>().ShouldHaveSingleItem().Number;
        ulong after = leader.Ticks(HeartbeatTicks).Sent<InstallSnapshot>().ShouldHaveSingleItem().Number;

        leader.Responds(S3, Snapshot, 0, before);
        leader.SnapshotLoads.ShouldBeEmpty("the response is older than the piece");
        leader.Responds(S3, Snapshot, 0, after, isBusy: true);
        leader.SnapshotLoads.ShouldBeEmpty("the disk is writing it");
        leader.Responds(S3, Snapshot, 0, after);
        leader.SnapshotLoads.ShouldHaveSingleItem().Offset.ShouldBe(0);

        (before, piece, after).ShouldBe((1UL, 2UL, 3UL));
    }

    [Fact]
    public void A_transfer_continues_at_the_followers_offset_and_ignores_late_responses()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.OwnerLoads(SnapshotBytes);

        leader.Core.OnLinkUp(S3);
        InstallSnapshot[] sent = leader.Sent<InstallSnapshot>();
        sent[^1].IsPiece.ShouldBeFalse("a new connection causes a heartbeat at once");
        leader.Responds(S3, Snapshot, 4, sent[^1].Number);
        leader.SnapshotLoads.Peek().Offset.ShouldBe(4);
        leader.Responds(S3, Snapshot, 0, sent[0].Number);
        leader.SnapshotLoads.ShouldHaveSingleItem();

        leader.OwnerLoads(SnapshotBytes).Sent<InstallSnapshot>().ShouldHaveSingleItem().Offset.ShouldBe(4);
    }

    [Fact]
    public void A_restarted_transfer_starts_at_offset_0_although_the_follower_has_old_pieces()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.OwnerLoads(SnapshotBytes);
        ulong asked = leader.Ticks(HeartbeatTicks).Sent<InstallSnapshot>()[^1].Number;

        leader.Responds(S3, Snapshot, 100, asked);

        leader.SnapshotLoads.ShouldHaveSingleItem().Offset.ShouldBe(0);
        Server follower = WithLog(1).Receive(Installs(S2, 2, Snapshot, 0, 4, number: 1)).DiskSaves()
            .Receive(Installs(S2, 2, Snapshot, 4, 4, number: 2)).DiskSaves();
        follower.Receive(Installs(S2, 2, Snapshot, 0, 4, number: 1));
        follower.Pieces.ShouldBeEmpty("this is a late copy");
        follower.Receive(Installs(S2, 2, Snapshot, 0, 4, number: 12));
        follower.Pieces.ShouldHaveSingleItem().Offset.ShouldBe(0);
    }

    [Fact]
    public void A_follower_that_does_not_know_the_transfer_receives_the_newest_snapshot()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        ulong piece = leader.OwnerLoads(SnapshotBytes).Sent<InstallSnapshot>().ShouldHaveSingleItem().Number;
        leader.Responds(S3, Snapshot, 4, piece).Compacts(7, 7).OwnerLoads(SnapshotBytes);
        ulong heartbeat = leader.Ticks(HeartbeatTicks).Sent<InstallSnapshot>()[^1].Number;

        leader.Responds(S3, Snapshot, 0, heartbeat);

        leader.SnapshotLoads.ShouldHaveSingleItem().ShouldBe(new SnapshotLoad(S3, At(7, 1), 0, PieceBytes));
    }

    [Fact]
    public void A_missing_snapshot_is_replaced_by_the_newest_without_a_busy_loop()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.Core.OnSnapshotSaved(At(7, 1));

        leader.Core.OnSnapshotGone(leader.SnapshotLoads.Dequeue());
        leader.Sent();
        SnapshotLoad newest = leader.SnapshotLoads.Dequeue();
        newest.Snapshot.ShouldBe(At(7, 1));

        leader.Core.OnSnapshotGone(newest);
        leader.Sent();
        leader.SnapshotLoads.ShouldBeEmpty("the newest snapshot itself is missing, so the leader waits");
        leader.Ticks(HeartbeatTicks).SnapshotLoads.ShouldHaveSingleItem().Snapshot.ShouldBe(At(7, 1));
    }

    [Fact]
    public void A_piece_that_is_loaded_too_late_is_not_sent()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        ulong piece = leader.OwnerLoads(SnapshotBytes).Sent<InstallSnapshot>().ShouldHaveSingleItem().Number;
        leader.Responds(S3, Snapshot, 4, piece);
        SnapshotLoad early = leader.SnapshotLoads.Dequeue();
        ulong heartbeat = leader.Ticks(HeartbeatTicks).Sent<InstallSnapshot>()[^1].Number;
        leader.Responds(S3, Snapshot, 0, heartbeat);

        leader.Core.OnSnapshotLoaded(early, new byte[4], isLast: false);
        leader.Core.OnSnapshotGone(early);

        leader.Sent<InstallSnapshot>().ShouldBeEmpty();
        leader.SnapshotLoads.ShouldHaveSingleItem().Offset.ShouldBe(0);
    }

    [Fact]
    public void A_transfer_without_progress_is_given_up_and_restarts_when_the_follower_responds()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.OwnerLoads(SnapshotBytes);
        leader.Core.OnSnapshotSaved(At(7, 1));
        WaitWithMajority(leader, (50 * ElectionTimeoutTicks) - 1);
        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);

        WaitWithMajority(leader, 1);
        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
        leader.SnapshotLoads.ShouldBeEmpty();
        leader.Sent();
        InstallSnapshot heartbeat = leader.Ticks(HeartbeatTicks).Sent<InstallSnapshot>().ShouldHaveSingleItem();
        (heartbeat.IsPiece, heartbeat.Snapshot).ShouldBe((false, At(7, 1)));

        leader.Responds(S3, At(7, 1), 0, heartbeat.Number);
        leader.Core.SnapshotsInFlight().ShouldBe([At(7, 1)]);
        leader.SnapshotLoads.ShouldHaveSingleItem().Snapshot.ShouldBe(At(7, 1));
    }

    [Fact]
    public void A_transfer_with_progress_is_not_given_up()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.OwnerLoads(SnapshotBytes);
        leader.Core.OnSnapshotSaved(At(7, 1));
        WaitWithMajority(leader, (50 * ElectionTimeoutTicks) - 1 - HeartbeatTicks);

        leader.Responds(S3, Snapshot, 4, leader.Ticks(HeartbeatTicks).Sent<InstallSnapshot>()[^1].Number);
        WaitWithMajority(leader, (50 * ElectionTimeoutTicks) - 1);

        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);
    }

    [Fact]
    public void Every_snapshot_in_transfer_is_reported_once()
    {
        Server leader = OfFiveCompactedTo(5, 1, 1, 1, 1, 1, 1, 1).Elected();
        NeedsEntry2(leader);
        leader.Acknowledges(S4, 8).Acknowledges(S5, 8).Compacts(8, 8);
        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);

        leader.Receive(new AppendEntriesResponse(S2, S1, leader.Core.CurrentTerm, false, LogIndex.Zero, At(2, 0), 0, true));

        leader.Peer(S2).Transfer!.Snapshot.ShouldBe(At(8, 2));
        leader.Core.SnapshotsInFlight().ShouldBe([At(8, 2), Snapshot], ignoreOrder: true);
    }

    /// <summary>
    /// Otherwise the leader could compact the next entries before the follower has them, and the follower would need one snapshot
    /// after another.
    /// </summary>
    [Fact]
    public void The_log_after_an_installed_snapshot_is_kept_until_the_follower_reaches_a_newer_one()
    {
        Server leader = LeaderAfterTransfer(transferTicks: 1);
        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);
        leader.Acknowledges(S3, 6).Ticks(1);
        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);

        leader.Acknowledges(S3, 7).Ticks(1);

        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
    }

    [Theory]
    [InlineData(1, 50)]
    [InlineData(60, 60)]
    [InlineData(800, 15 * 50)]
    public void The_log_after_a_snapshot_is_kept_for_as_long_as_the_transfer_took(int transferTimeouts, int keptTimeouts)
    {
        Server leader = LeaderAfterTransfer(transferTimeouts * ElectionTimeoutTicks);
        WaitWithoutProgress(leader, (keptTimeouts * ElectionTimeoutTicks) - 1);
        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);

        WaitWithoutProgress(leader, 1);

        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
    }

    [Fact]
    public void The_log_after_a_snapshot_is_kept_if_a_newer_snapshot_is_saved_later()
    {
        Server leader = LeaderAfterTransfer(transferTicks: 1, isSaved: false);
        WaitWithoutProgress(leader, 1);
        leader.Core.OnSnapshotSaved(At(7, 1));
        WaitWithoutProgress(leader, 1);

        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);
    }

    [Fact]
    public void The_log_after_a_snapshot_is_not_kept_for_a_silent_follower_or_on_a_full_disk()
    {
        Server leader = LeaderAfterTransfer(60 * ElectionTimeoutTicks);
        var inFlight = new List<LogPosition>();
        leader.Core.CollectSnapshotsInUse(inFlight, isShortOfSpace: true);
        inFlight.ShouldBeEmpty();

        WaitWithMajority(leader, (50 * ElectionTimeoutTicks) - 1);
        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);
        WaitWithMajority(leader, 1);

        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
    }

    [Fact]
    public void The_log_after_a_snapshot_is_kept_for_another_period_if_the_follower_has_gained()
    {
        Server leader = LeaderAfterTransfer(transferTicks: 1);
        leader.Acknowledges(S3, 6);
        for (int i = 0; i < 99; i++)
        {
            WaitWithMajority(leader, ElectionTimeoutTicks);
            leader.Acknowledges(S3, 6);
        }

        leader.Core.SnapshotsInFlight().ShouldBe([Snapshot]);
        WaitWithMajority(leader, ElectionTimeoutTicks);
        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
    }

    [Theory]
    [InlineData(2 * PieceBytes, PieceBytes, true)]
    [InlineData(2 * PieceBytes, 0, false)]
    [InlineData(3 * PieceBytes, PieceBytes, false)]
    public void A_busy_follower_is_not_stalled_if_it_installs_and_the_disk_has_space(int bytes, long offset, bool isKept)
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.Responds(S3, Snapshot, PieceBytes, leader.OwnerLoads(bytes).Sent<InstallSnapshot>()[^1].Number);
        ulong number = leader.OwnerLoads(bytes).Sent<InstallSnapshot>()[^1].Number;
        leader.Core.OnSnapshotSaved(At(7, 1));

        for (int i = 0; i < 60; i++)
        {
            WaitWithMajority(leader, ElectionTimeoutTicks);
            leader.Responds(S3, Snapshot, offset, number, isBusy: true);
        }

        leader.Core.SnapshotsInFlight().Contains(Snapshot).ShouldBe(isKept);
        var inFlight = new List<LogPosition>();
        leader.Core.CollectSnapshotsInUse(inFlight, isShortOfSpace: true);
        inFlight.ShouldNotContain(Snapshot);
    }

    private static Server LeaderAfterTransfer(int transferTicks, bool isSaved = true)
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        int pieces = 2 + (transferTicks / (40 * ElectionTimeoutTicks));
        int bytes = pieces * PieceBytes;
        for (int piece = 1; piece < pieces; piece++)
        {
            ulong number = leader.OwnerLoads(bytes).Sent<InstallSnapshot>().Single(sent => sent.IsPiece).Number;
            WaitWithMajority(leader, transferTicks / pieces);
            leader.Responds(S3, Snapshot, piece * PieceBytes, number);
        }

        ulong last = leader.OwnerLoads(bytes).Sent<InstallSnapshot>().Single(sent => sent.IsPiece).Number;
        WaitWithMajority(leader, transferTicks - (transferTicks / pieces * (pieces - 1)));
        if (isSaved)
        {
            leader.Core.OnSnapshotSaved(At(7, 1));
        }

        leader.Responds(S3, Snapshot, bytes, last, isInstalled: true);
        leader.Peer(S3).Mode.ShouldBe(PeerMode.Replicate);
        return leader;
    }

    [Fact]
    public void A_silent_follower_is_sent_no_snapshot()
    {
        Server leader = LeaderWithCompactedLog();
        leader.Propose();
        leader.Acknowledges(S2, 9);
        WaitWithMajority(leader, ElectionTimeoutTicks);

        leader.Compacts(9, 9);

        leader.Peer(S3).Mode.ShouldBe(PeerMode.Snapshot);
        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
        leader.SnapshotLoads.ShouldBeEmpty();
    }

    [Fact]
    public void A_deposed_leader_sends_no_snapshot()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        SnapshotLoad load = leader.SnapshotLoads.Dequeue();

        leader.Receive(Replicates(S2, 9, At(8, 2), 0));
        leader.Core.OnSnapshotLoaded(load, new byte[4], isLast: false);

        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
        leader.Sent<InstallSnapshot>().ShouldBeEmpty();
    }

    [Fact]
    public void A_follower_receives_a_snapshot_if_its_entries_are_compacted_while_they_are_loaded()
    {
        Server leader = CompactedTo(5, isInMemory: false, 1, 1, 1, 1, 1, 1, 1).Elected().Acknowledges(S2, 8);
        leader.Receive(new AppendEntriesResponse(S3, S1, leader.Core.CurrentTerm, false, LogIndex.Zero, At(6, 0), 0, true));
        LoadRequest load = leader.Loads.Single(load => load.For == S3);
        load.First.ShouldBe(new LogIndex(6));
        leader.Core.OnSnapshotSaved(At(8, 2));

        leader.Core.OnEntriesLoaded(load, ReadOnlyMemory<LogEntry>.Empty);
        leader.Sent();

        leader.Peer(S3).Mode.ShouldBe(PeerMode.Snapshot);
        leader.SnapshotLoads.ShouldHaveSingleItem().Snapshot.ShouldBe(At(8, 2));
        leader.Loads.Count(load => load.For == S3).ShouldBe(1);
    }

    [Fact]
    public void Loaded_entries_are_not_sent_if_the_log_was_compacted_meanwhile()
    {
        Server leader = CompactedTo(5, isInMemory: false, 1, 1, 1, 1, 1, 1, 1).Elected().Acknowledges(S2, 8);
        leader.Receive(new AppendEntriesResponse(S3, S1, leader.Core.CurrentTerm, false, LogIndex.Zero, At(6, 0), 0, true));
        LoadRequest load = leader.Loads.Single(load => load.For == S3);
        leader.Core.OnSnapshotSaved(At(7, 1));
        leader.Sent();
        leader.Core.CompactLog(new LogIndex(6));

        leader.Core.OnEntriesLoaded(load, new[] { Entry(6, 1), Entry(7, 1) });

        leader.Sent().Where(message => message.To == S3).ShouldBeEmpty();
        leader.SnapshotLoads.ShouldHaveSingleItem().Snapshot.ShouldBe(At(7, 1));
    }

    [Fact]
    public void A_late_acknowledgement_ends_the_transfer_if_the_log_has_the_next_entry()
    {
        Server leader = LeaderWithCompactedLog();
        NeedsEntry2(leader);
        leader.OwnerLoads(SnapshotBytes);

        leader.Acknowledges(S3, 4);
        leader.Peer(S3).Mode.ShouldBe(PeerMode.Snapshot, "entry 5 has been compacted");
        leader.Acknowledges(S3, 6);

        (leader.Peer(S3).Mode, leader.Peer(S3).NextIndex).ShouldBe((PeerMode.Replicate, new LogIndex(9)));
        leader.Acknowledges(S3, 8).Ticks(1);
        leader.Core.SnapshotsInFlight().ShouldBeEmpty();
    }

    [Fact]
    public void Leadership_is_never_transferred_to_a_server_that_needs_a_snapshot()
    {
        Server leader = LeaderWithCompactedLog().ConnectedToAll();
        NeedsEntry2(leader);
        leader.Sent();

        leader.Core.TransferLeadership(S3.Node).ShouldBeFalse();
        leader.Core.TransferLeadership(null).ShouldBeTrue();
        leader.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(S2);
    }

    [Fact]
    public void A_server_can_lead_with_an_installed_snapshot_and_send_it()
    {
        Server server = WithLog(1).Receive(Installs(S2, 1, Snapshot, 0, 4, isLast: true)).DiskInstalls();
        server.Ticks(2 * ElectionTimeoutTicks).Elected();
        server.Sent();

        NeedsEntry2(server);

        server.SnapshotLoads.ShouldHaveSingleItem().Snapshot.ShouldBe(Snapshot);
    }

    /// <summary>
    /// S1 leads term 2 and has entries 6 to 8 in its log. Earlier entries are only in a snapshot. S2 has all entries.
    /// </summary>
    private static Server LeaderWithCompactedLog()
    {
        Server leader = CompactedTo(5, 1, 1, 1, 1, 1, 1, 1).Elected().Acknowledges(S2, 8);
        leader.Sent();
        return leader;
    }

    private static void NeedsEntry2(Server leader) =>
        leader.Receive(new AppendEntriesResponse(S3, S1, leader.Core.CurrentTerm, false, LogIndex.Zero, At(2, 0), 0, true))
            .Sent();

    /// <summary>S3 responds without progress.</summary>
    private static void WaitWithoutProgress(Server leader, int ticks)
    {
        for (int i = 0; i < ticks; i++)
        {
            WaitWithMajority(leader, 1);
            leader.Acknowledges(S3, 5);
        }
    }

    /// <summary>Lets time pass while S2 keeps the leader in office.</summary>
    private static void WaitWithMajority(Server leader, int ticks)
    {
        for (int i = 0; i < ticks; i++)
        {
            leader.Ticks(1).Acknowledges(S2, leader.Core.Log.Last.Index.Value);
        }
    }
}
