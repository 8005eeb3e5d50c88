using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>A declaration that changes nothing needs no log entry (src/RaftMQ.Replica/README.md#repeated-declarations).</summary>
public sealed class RepeatedDeclarationTests
{
    private static readonly QueueName Orders = QueueName.Of("orders");

    private readonly TestCluster _cluster = new(seed: 1, nodes: 3);

    [Fact]
    public void A_node_whose_state_is_stale_declares_a_deleted_queue_again()
    {
        TestNode leader = _cluster.StartAndElect(), follower = _cluster.Follower;
        var declare = QueueRequest.Of(new DeclareQueue(Orders, QueueSettings.Default));
        _cluster.Do(follower.Id, declare);
        _cluster.Changes = message => message is RaftPeerMessage && message.To.Node.Value == follower.Id ? [] : [message];
        PendingOperation deleted = leader.Submit(QueueRequest.Of(new DeleteQueue(Orders)));
        _cluster.Settle();
        (deleted.HasEnded, follower.Replica.Machine.QueueCount).ShouldBe((true, 1));
        _cluster.Changes = null;

        _cluster.Do(follower.Id, declare).Reply.Declared.IsNew.ShouldBeTrue();
    }

    [Theory]
    [InlineData("plain", 0)]
    [InlineData("with a key", 1)]
    [InlineData("expires", 1)]
    [InlineData("auto-delete", 1)]
    [InlineData("exclusive", 1)]
    public void Only_a_declaration_without_any_effect_is_served_by_a_read(string kind, ulong entries)
    {
        TestNode leader = _cluster.StartAndElect();
        QueueSettings settings = QueueSettings.Default with
        {
            ExpiresUnusedMs = kind == "expires" ? 3_600_000 : 0,
            AutoDelete = kind == "auto-delete",
        };
        var declare = new DeclareQueue(Orders, settings, kind == "exclusive" ? 1u : 0);
        uint id = _cluster.Do(leader.Id, QueueRequest.Of(declare)).Reply.Declared.Id;
        ulong before = leader.Replica.AppliedIndex.Value;

        OperationResult again = _cluster.Do(leader.Id, QueueRequest.Of(declare, Ask.Bytes(kind == "with a key" ? "key" : "")));

        (again.IsComplete, again.Reply.Declared.Id, again.Index - before).ShouldBe((true, id, entries));
    }
}
