using RaftMQ.Conformance.Comparison;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Tests.Comparison;

public sealed class AllowedDifferenceTests
{
    private const string Quorum = "x-queue-type=quorum";

    [Fact]
    public void The_reference_has_the_same_rows_and_at_most_fifteen()
    {
        RowsBelow("## What is different from RabbitMQ").ShouldBe(AllowedDifference.General.Select(row => row.Name));
        AllowedDifference.General.Count.ShouldBeLessThanOrEqualTo(15);
    }

    [Fact]
    public void The_reference_has_the_same_rows_for_delayed_exchanges() =>
        RowsBelow("## Delayed exchanges").ShouldBe(AllowedDifference.OfDelays.Select(row => row.Name));

    [Fact]
    public void The_reference_has_the_same_rows_for_streams_and_at_most_eight()
    {
        RowsBelow("## Streams").ShouldBe(AllowedDifference.OfStreams.Select(row => row.Name));
        AllowedDifference.OfStreams.Count.ShouldBeLessThanOrEqualTo(8);
    }

    [Theory]
    [InlineData("body=m1 headers={t={a=1} x-stream-offset=0}", "properties of a delivery")]
    [InlineData("body=m1 headers={t={a=1} x-stream-offset=1}", null)]
    [InlineData("body=m1 headers={t={a=1} x-stream-offset=0} delivery-mode=2", null)]
    [InlineData("body=m2 headers={x-stream-offset=0} delivery-mode=1", null)]
    public void A_delivery_from_a_stream_may_differ_only_in_the_converted_properties(string ours, string? row) => RowOf(
        """
        1 queue.declare queue=q arguments={x-queue-type=stream}
        1 basic.consume queue=q
        1 basic.qos prefetch-count=1
        1 basic.publish routing-key=q body=m1 headers={t={a=1}}
          1 basic.deliver body=m1 headers={x-stream-offset=0} delivery-mode=1
        """,
        $"1 basic.deliver {ours}").ShouldBe(row);

    [Theory]
    [InlineData("messages=1", "a message at its delivery limit")]
    [InlineData("messages=2", null)]
    [InlineData("messages=1 messages_ready=1", null)]
    public void Only_the_total_of_a_listed_queue_may_include_a_parked_message(string ours, string? row) => RowOf(
        $$"""
        1 queue.declare queue=q arguments={{{Quorum}} x-delivery-limit=0}
        1 basic.get queue=q
          1 basic.get-ok body=m1
        0 queue.list
          0 queue.list queue=q
        """,
        $"0 queue.list queue=q {ours}").ShouldBe(row);

    [Theory]
    [InlineData(Quorum, "body=m2", "a returned message of a quorum queue")]
    [InlineData(Quorum, "body=m1 priority=1", null)]
    [InlineData("", "body=m2", null)]
    public void Another_order_needs_a_return_to_a_quorum_queue(string arguments, string ours, string? row) => RowOf(
        $$"""
        1 queue.declare queue=q arguments={{{arguments}}}
        1 basic.get queue=q
          1 basic.get-ok body=m1
        1 basic.get queue=q
          1 basic.get-ok body=m1
        """,
        $"1 basic.get-ok {ours}").ShouldBe(row);

    [Theory]
    [InlineData(Quorum, "0 queue.state queue=own reply-code=405", "a returned message of a quorum queue")]
    [InlineData(Quorum, "1 channel.close reply-code=406", null)]
    [InlineData("", "0 queue.state queue=own reply-code=405", null)]
    public void An_exclusive_queue_does_not_make_a_step_look_refused(string arguments, string seen, string? row) => RowOf(
        $$"""
        1 queue.declare queue=q arguments={{{arguments}}}
        1 basic.get queue=q
          1 basic.get-ok body=m1
        1 basic.publish routing-key=q body=m2 expiration="20"
          {{seen}}
        1 basic.get queue=q
          1 basic.get-ok body=m2
        1 channel.close
          0 queue.state queue=q messages=1
        """,
        "0 queue.state queue=q messages=2").ShouldBe(row);

    [Theory]
    [InlineData($"{Quorum} x-overflow=reject-publish", 2, "a full queue with `reject-publish`")]
    [InlineData($"{Quorum} x-overflow=reject-publish", 0, null)]
    [InlineData($"{Quorum} x-overflow=drop-head", 2, null)]
    [InlineData("x-overflow=reject-publish", 2, null)]
    public void A_full_quorum_queue_may_accept_sooner_but_not_lose_a_message(string arguments, int ours, string? row) => RowOf(
        $$"""
        1 queue.declare queue=q arguments={x-max-length=1 {{arguments}}}
          0 queue.state queue=q messages=2
        1 basic.get queue=q
          0 queue.state queue=q messages=1
        1 basic.publish routing-key=q
          0 queue.state queue=q messages=1
        """,
        $"0 queue.state queue=q messages={ours}").ShouldBe(row);

    [Theory]
    [InlineData("4 queue.unbind queue=q exchange=e", "a transaction")]
    [InlineData("1 basic.ack pick=0", null)]
    public void A_commit_may_route_differently_only_if_routes_have_changed(string between, string? row) => RowOf(
        $"""
        1 queue.declare queue=q
        1 basic.publish exchange=e
        {between}
        1 tx.commit
          0 queue.state queue=q messages=1
        """,
        "0 queue.state queue=q").ShouldBe(row);

    [Theory]
    [InlineData("4 queue.unbind queue=q exchange=e", "a transaction")]
    [InlineData("1 basic.ack pick=0", null)]
    public void A_full_queue_may_show_later_that_a_commit_has_routed_differently(string between, string? row) => RowOf(
        $$"""
        1 queue.declare queue=q arguments={x-max-length=1}
        1 basic.publish exchange=e body=m2
        {{between}}
        1 tx.commit
        1 basic.get queue=q
          1 basic.get-ok body=m2
        """,
        "1 basic.get-ok body=m1").ShouldBe(row);

    [Theory]
    [InlineData("headers={x-last-death-queue=source}", "a transaction")]
    [InlineData("", null)]
    public void A_full_queue_may_drop_the_dead_letter_of_a_commit_first(string headers, string? row) => RowOf(
        $$"""
        1 queue.declare queue=q arguments={x-max-length=2}
        1 basic.nack multiple
        1 basic.publish routing-key=q body=m2
        1 basic.publish routing-key=q body=m3
        1 tx.commit
        4 basic.consume queue=q consumer-tag=c
          4 basic.deliver body=m3 consumer-tag=c
          4 basic.deliver body=m1 consumer-tag=c {{headers}}
        """,
        "4 basic.deliver body=m2 consumer-tag=c", "4 basic.deliver body=m3 consumer-tag=c").ShouldBe(row);

    [Theory]
    [InlineData("m1", "messages that move at the same time")]
    [InlineData("m2", null)]
    public void A_dead_letter_may_lack_the_redelivered_flag_only_if_no_client_has_seen_it(string body, string? row) => RowOf(
        $$"""
        1 queue.declare queue=q
        2 basic.get queue=q
          2 basic.get-ok body=m2 headers={x-last-death-queue=p}
        2 channel.close
        1 basic.get queue=q
          1 basic.get-ok body={{body}} redelivered headers={x-last-death-queue=p}
        """,
        $"1 basic.get-ok body={body} headers={{x-last-death-queue=p}}").ShouldBe(row);

    [Theory]
    [InlineData("multiple", "body=m1", "messages that move at the same time")]
    [InlineData("multiple", "body=m2 priority=9", null)]
    [InlineData("multiple requeue", "body=m1", null)]
    [InlineData("", "body=m1", null)]
    public void Dead_letters_may_ignore_their_priorities_only_if_one_nack_has_rejected_them(string how, string ours, string? row)
    {
        const string Death = "headers={x-death=[{queue=q reason=rejected}]}";
        RowOf(
            $$"""
            1 queue.declare queue=q arguments={x-max-priority=9}
            1 basic.nack {{how}}
            4 basic.get queue=dead
              4 basic.get-ok body=m2 priority=5 {{Death}}
            """,
            $"4 basic.get-ok {ours} {Death}").ShouldBe(row);
    }

    [Theory]
    [InlineData("alternate-exchange=other", "q", 0, "the alternate exchange")]
    [InlineData("", "q", 0, null)]
    [InlineData("", "full", 2, "a full target")]
    [InlineData("", "q", 2, null)]
    public void A_delayed_exchange_may_neither_lose_a_message_nor_repeat_one(string more, string queue, int ours, string? row) =>
        RowOf(
            $$"""
            1 exchange.declare exchange=e type=x-delayed-message arguments={x-delayed-type=fanout {{more}}}
            1 queue.declare queue=q
            1 queue.declare queue=full arguments={x-max-length=5 x-overflow=reject-publish}
            1 basic.publish exchange=e headers={x-delay=20}
              0 queue.state queue={{queue}} messages=1
            """,
            $"0 queue.state queue={queue} messages={ours}").ShouldBe(row);

    [Theory]
    [InlineData("20", "`mandatory`")]
    [InlineData("-20", null)]
    public void Only_a_message_that_waits_may_lack_its_return(string delay, string? row) => RowOf(
        $$"""
        1 exchange.declare exchange=e type=x-delayed-message arguments={x-delayed-type=fanout}
        1 basic.publish exchange=e mandatory headers={x-delay={{delay}}}
          1 basic.return
        """).ShouldBe(row);

    [Theory]
    [InlineData("4 queue.delete queue=q", "lost messages")]
    [InlineData("4 queue.purge queue=q", null)]
    public void A_requeue_may_have_no_effect_only_after_the_deletion_of_its_queue(string between, string? row) => RowOf(
        $"""
        4 queue.declare queue=q
        1 basic.get queue=q
          1 basic.get-ok body=m1
        {between}
        4 queue.declare queue=q
        1 basic.consume queue=q consumer-tag=c
        1 basic.nack requeue
          1 basic.deliver body=m2 consumer-tag=c redelivered
        """).ShouldBe(row);

    [Theory]
    [InlineData("2 basic.consume queue=q consumer-tag=b", "messages that move at the same time")]
    [InlineData("2 basic.qos", null)]
    public void A_delivery_count_may_be_lower_only_if_two_consumers_have_ended_together(string second, string? row) => RowOf(
        $$"""
        4 queue.declare queue=q arguments={{{Quorum}}}
        1 basic.consume queue=q consumer-tag=a
        {{second}}
        2 socket.kill
        4 basic.get queue=q
          4 basic.get-ok body=m1 redelivered headers={x-delivery-count=2}
        """,
        "4 basic.get-ok body=m1 redelivered headers={x-delivery-count=1}").ShouldBe(row);

    [Fact]
    public void A_delivery_count_may_also_be_lower_if_the_broker_has_closed_the_connection_of_two_consumers() => RowOf(
        $$"""
        4 queue.declare queue=q arguments={{{Quorum}}}
        1 basic.consume queue=q consumer-tag=a
        2 basic.consume queue=q consumer-tag=b
        2 basic.recover
          0 connection.close reply-code=540
        4 basic.get queue=q
          4 basic.get-ok body=m1 redelivered headers={x-delivery-count=2}
        """,
        "4 basic.get-ok body=m1 redelivered headers={x-delivery-count=1}").ShouldBe("messages that move at the same time");

    [Theory]
    [InlineData("ranked", "a message without a priority")]
    [InlineData("plain", null)]
    public void The_default_priority_explains_only_the_order_of_a_queue_with_priorities(string queue, string? row) => RowOf(
        $$"""
        1 queue.declare queue=ranked arguments={x-max-priority=9}
        1 queue.declare queue=plain
        5 link.publish body=m2
        1 basic.get queue={{queue}}
          1 basic.get-ok body=m1
        """,
        "1 basic.get-ok body=m2").ShouldBe(row);

    [Theory]
    [InlineData("1 queue.declare queue=q auto-delete", "socket.kill", "lost messages")]
    [InlineData("1 queue.declare queue=q auto-delete", "connection.close", null)]
    [InlineData("1 basic.qos", "socket.kill", null)]
    public void Only_a_queue_that_was_declared_again_may_outlive_a_broken_connection(string step, string end, string? row) =>
        RowOf(
            $"""
            1 queue.declare queue=q auto-delete
            1 basic.consume queue=q
              1 basic.consume-ok
            {step}
            1 {end}
            """,
            "0 queue.state queue=q").ShouldBe(row);

    [Fact]
    public void The_page_has_the_same_rows_for_AMQP_10() =>
        RowsBelow("### Allowed differences of AMQP 1.0")
            .ShouldBe(AllowedDifference.OfAmqp10.Select(row => row.Name));

    [Theory]
    [InlineData("body=m1 delivery-count=1 annotations={x-a=1}", "`delivery-count`")]
    [InlineData("body=m1 delivery-count=1 annotations={x-a=1 x-why=b}", "notes")]
    [InlineData("body=m1 delivery-count=2 annotations={x-a=1}", null)]
    [InlineData("body=m1 annotations={x-a=1 x-why=c}", null)]
    [InlineData("body=m1 annotations={x-why=b}", null)]
    [InlineData("body=m1 first-acquirer delivery-count=1 annotations={x-a=1}", null)]
    [InlineData("body=m2 annotations={x-a=1}", null)]
    public void A_redelivery_of_AMQP_10_may_only_add_its_count_and_its_notes(string ours, string? row) => RowOf(
        """
        9 queue.declare queue=q
        5 link.attach link=r receiver queue=q
        5 link.flow link=r credit=2
          5 link.deliver link=r body=m1 first-acquirer annotations={x-a=1}
        5 link.settle link=r outcome=modified failed notes={x-why=b}
          5 link.deliver link=r body=m1 annotations={x-a=1}
        """,
        $"5 link.deliver link=r {ours}").ShouldBe(row);

    private static IEnumerable<string> RowsBelow(string heading) =>
        File.ReadLines(Path.Combine(AppContext.BaseDirectory, "conformance.md"))
            .SkipWhile(line => line != heading).Skip(1).TakeWhile(line => !line.StartsWith('#'))
            .Where(line => line.StartsWith('|')).Skip(2).Select(line => line.Split('|')[1].Trim());

    private static string? RowOf(string recording, params string[] actual)
    {
        var theirs = Recording.Parse($"program example\n{recording}");
        var difference = new Difference(theirs, theirs.Steps.Count - 1, [.. actual.Select(line => Method.Parse(line))]);
        return AllowedDifference.Explaining(difference)?.Name;
    }
}
