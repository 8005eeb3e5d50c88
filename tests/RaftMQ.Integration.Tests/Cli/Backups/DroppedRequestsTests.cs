using RaftMQ.Cli.Backups;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Apply;
using RaftMQ.Server.DataFolders;

namespace RaftMQ.Integration.Tests.Cli.Backups;

/// <summary>What the operator reads about a failed entry, and about the requests that a recovery drops.</summary>
public sealed class DroppedRequestsTests
{
    private static readonly QueueName Orders = QueueName.Of("orders");
    private static readonly Publish PublishToOrders = new(MessageContent.For(Orders, "x"u8.ToArray()));

    [Fact]
    public void Later_requests_that_needed_a_dropped_one_are_listed()
    {
        (var engine, var results, var list) = (new QueueEngine(), new EngineResults(), new DroppedRequests([2]));
        engine.Apply(new CommittedEntry(1, 0, BatchWriter.Alone(new OpenRun(1, 0, 7))), results);
        CommittedEntry declaration = Entry(2, run: 1, batch: 1, ("alice", new DeclareQueue(Orders, QueueSettings.Default)));
        var settle = new Settle(1, SettleOutcome.Accept, ReceiptList.Of([new Receipt(1, 1)]));
        CommittedEntry[] later =
        [
            Entry(3, run: 1, batch: 2, ("alice", PublishToOrders),
                ("bob", new DeclareQueue(QueueName.Of("b"), QueueSettings.Default))),
            Entry(4, run: 1, batch: 3, ("alice", PublishToOrders), ("bob", new Receive(Orders, 1, 1_000)), ("bob", settle)),
            Entry(5, run: 2, batch: 1, ("carol", PublishToOrders)),
        ];

        engine.Skip(declaration);
        list.OnDropped(declaration);
        foreach (CommittedEntry entry in later)
        {
            engine.Apply(entry, results);
            list.OnAppliedAfterGap(entry, results);
        }

        list.Lines().ShouldBe(
        [
            "Dropped: 1 request.",
            "  entry 2: 1 x declare-queue \"orders\" by user \"alice\"",
            "Kept, but without effect, perhaps because of a dropped request: 5 requests.",
            "  entries 3 to 4: 2 x publish \"orders\" by user \"alice\": no-route",
            "  entry 4: 1 x receive \"orders\" by user \"bob\": no-such-queue",
            "  entry 4: 1 x settle by user \"bob\": it acks or returns a message that the client does not hold",
            "  entry 5: 1 x publish \"orders\" by user \"carol\": the cluster does not know the node process that sent it, "
            + "or that process has ended",
        ]);
    }

    [Fact]
    public void A_long_list_counts_what_it_does_not_name()
    {
        var list = new DroppedRequests([]);

        list.OnDropped(
            Entry(9, run: 1, batch: 1, [.. Enumerable.Range(0, 150).Select(i => ($"user{i}", (IOperation)PublishToOrders))]));

        list.Lines().First().ShouldBe("Dropped: 150 requests.");
        list.Lines().Last().ShouldStartWith("  entry 9: 50 x other requests");
    }

    [Fact]
    public void The_report_names_the_failed_request_of_a_batch_and_escapes_its_names()
    {
        var purge = new PurgeQueue(QueueName.Of(new string('q', 79) + "😀"));
        CommittedEntry entry =
            Entry(7, run: 1, batch: 1, ("alice", PublishToOrders), ("b\u001Bb", purge), ("carol", PublishToOrders));

        FailedEntries.Describe(new EntryFailedException(entry, 1, new InvalidOperationException())).ShouldBe(
            $"entry 7 cannot be applied: request 2 of 3, purge-queue \"{new string('q', 79)}\uFFFD…\" by user \"b\\u001Bb\", "
            + "failed with InvalidOperationException (a bug, please report it)");
    }

    [Fact]
    public void An_unreadable_entry_is_reported_and_can_be_skipped()
    {
        var entry = new CommittedEntry(7, 0, new byte[] { 9 });
        var list = new DroppedRequests([7]);

        new QueueEngine().Skip(entry);
        list.OnDropped(entry);

        FailedEntries.Describe(new EntryFailedException(entry, 0, new FormatException()))
            .ShouldBe("entry 7 cannot be applied: it has requests that this program does not know");
        list.Lines().Last().ShouldBe("  entry 7: 1 x requests that this program does not know");
    }

    private static CommittedEntry Entry(ulong index, uint run, ulong batch, params (string User, IOperation Operation)[] requests)
    {
        var writer = new BatchWriter();
        Array.ForEach(requests, sent => writer.TryAdd(Request.Encode(sent.Operation), sent.User).ShouldBeTrue());
        return new CommittedEntry(index, 0, writer.Complete(run, batch));
    }
}
