using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>A leader sends entries that Raft alone would accept, but that could crash a node later.</summary>
public sealed class EntryRulesTests
{
    private readonly TestCluster _cluster =
        new(seed: 25, nodes: 3, options => options with { Raft = options.Raft with { TailBytes = 0 } });

    private readonly TestNode _leader;
    private readonly TestNode _follower;
    private readonly ServerId _leaderId;

    public EntryRulesTests()
    {
        _leader = _cluster.StartAndElect();
        (_leaderId, _follower) = (_leader.Replica.Identity.Server, _cluster.Follower);
        _cluster.Do(_follower.Id, Ask.Create("orders"));
    }

    private RaftCore Core => _follower.Replica.Core;

    /// <summary>A valid entry after the last entry.</summary>
    private LogEntry Next => new(
        Core.Log.Last.Index.Next, Core.CurrentTerm, EntryKind.Command, Core.Log.LastTime, BatchWriter.Alone(new AdvanceTime()));

    [Fact]
    public void Requests_that_cannot_be_read_are_dropped() =>
        ShouldBeDropped(Append(Next with { Payload = new byte[] { 1, 2, 3 } }), "cannot read");

    [Fact]
    public void A_time_that_the_queues_cannot_store_is_dropped() =>
        ShouldBeDropped(Append(Next with { Time = new LogTime(Message.MaxTimeMs + 1) }), "latest valid time");

    [Fact]
    public void A_configuration_that_fits_into_no_snapshot_is_dropped()
    {
        byte[] padded = [.. Core.Membership!.Encode(), .. new byte[70_000]];

        ShouldBeDropped(Append(Next with { Kind = EntryKind.Membership, Payload = padded }), "the limit is 16384");
    }

    [Fact]
    public void A_falling_time_is_dropped_although_the_message_repeats_the_entry_before_it()
    {
        LogEntry last = Next with { Index = Core.Log.Last.Index, Time = default };
        LogEntry[] entries = [last, Next with { Time = default }];
        var previous = new LogPosition(last.Index.Previous, Core.Log.TermAt(last.Index.Previous)!.Value);

        ShouldBeDropped(Append(Next) with { Previous = previous, Entries = entries }, "earlier than");
    }

    [Fact]
    public void A_falling_time_after_an_entry_that_has_left_memory_is_corrected_and_reported()
    {
        Term later = Core.CurrentTerm.Next;
        AppendEntries append = Append(Next with { Term = later, Time = default }) with { Term = later };
        Deliver(Append(Next) with { LeaderCommit = default });

        Deliver(append);

        _follower.Replica.AppliedIndex.ShouldBe(append.LeaderCommit);
        _follower.Reports.OfType<InvalidEntryApplied>().ShouldHaveSingleItem().Entry.ShouldBe(append.LeaderCommit);
    }

    [Fact]
    public void A_cluster_works_at_the_latest_time()
    {
        _leader.Kill();
        Deliver(Append(Next with { Time = new LogTime(Message.MaxTimeMs) }));
        _cluster.Pass(200);

        _cluster.Do(_follower.Id, Ask.Publish("orders", "m"u8)).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    [Fact]
    public void A_node_continues_after_a_batch_of_its_run_that_it_has_not_sent()
    {
        BatchMessage real = _cluster.SentDuring(() => _follower.Submit(Ask.Create("other"))).OfType<BatchMessage>().Single();
        (uint run, ulong number) = Batch.ReadHeader(real.Entry.Span);
        var writer = new BatchWriter();
        writer.TryAdd(Ask.Create("forged").Encoded).ShouldBeTrue();
        BatchMessage forged = real with { Entry = writer.Complete(run, number + 1) };

        _leader.Handle(new PeerMessageInput(_leader.Replica.Identity.Cluster, forged));
        _cluster.Pass(10);

        _follower.Reports.OfType<InvalidEntryApplied>().ShouldHaveSingleItem().Reason.ShouldContain("has not sent");
        _cluster.Do(_follower.Id, Ask.Publish("orders", "m"u8)).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    [Fact]
    public void The_highest_valid_term_does_not_prevent_elections()
    {
        ShouldBeDropped(Append(Next) with { Term = new Term(ulong.MaxValue >> 8) }, "is more than");

        _cluster.Pass(200);

        _cluster.Do(_follower.Id, Ask.Publish("orders", "m"u8)).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    [Fact]
    public void A_node_that_was_down_reaches_a_term_that_is_far_ahead()
    {
        _leader.Kill();
        for (int i = 0; i < 5; i++)
        {
            Deliver(Append(Next) with { Term = new Term(ulong.MaxValue >> 8) });
        }

        _cluster.Until(() => _cluster.Leader is not null);
        _leader.Start();

        _cluster.Until(() => _leader.Replica.IsCaughtUp);
        _leader.Replica.Core.CurrentTerm.Value.ShouldBeGreaterThan(5 * RaftCore.MaxTermStep);
    }

    private AppendEntries Append(LogEntry entry) => new(
        _leaderId, _follower.Replica.Identity.Server, Core.CurrentTerm, Core.Log.Last, new[] { entry }, entry.Index, 0, 200);

    private void Deliver(RaftMessage message)
    {
        _follower.Handle(new PeerMessageInput(_follower.Replica.Identity.Cluster, new RaftPeerMessage(message)));
        _cluster.Settle();
    }

    private void ShouldBeDropped(RaftMessage message, string reason)
    {
        LogPosition before = Core.Log.Last;

        Deliver(message);

        Core.Log.Last.ShouldBe(before);
        _follower.Reports.OfType<InvalidMessageDropped>().ShouldHaveSingleItem().Reason.ShouldContain(reason);
    }
}
