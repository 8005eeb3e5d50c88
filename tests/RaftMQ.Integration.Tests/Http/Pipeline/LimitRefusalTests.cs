using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Broker.Problems;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;
using RaftMQ.Server.Configuration;
using RaftMQ.Testing.Http;
using Refusal = RaftMQ.Queues.Results.Refusal;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>A refusal names the limit and its value. If waiting helps, the refusal says when to retry.</summary>
public sealed partial class LimitRefusalTests
{
    private const int Value = 7_654;

    /// <summary>All limits of the cluster. The limits of a queue have no key in the configuration.</summary>
    public static TheoryData<Refusal, Resource> OfTheCluster => new()
    {
        { Refusal.LimitReached, Resource.Queues },
        { Refusal.LimitReached, Resource.Messages },
        { Refusal.LimitReached, Resource.Bytes },
        { Refusal.LimitReached, Resource.IdempotencyKeys },
        { Refusal.LimitReached, Resource.MemoryBytes },
        { Refusal.MessageTooLarge, Resource.None },
        { Refusal.TooMuchWork, Resource.None },
    };

    /// <summary>
    /// The outcome for each limit of a node. The size of the disk is left out, because it has no value to report.
    /// </summary>
    public static TheoryData<RequestOutcome, NodeLimit> OfANode => new()
    {
        { RequestOutcome.Overloaded, NodeLimit.Requests },
        { RequestOutcome.Overloaded, NodeLimit.RequestBytes },
        { RequestOutcome.DiskFull, NodeLimit.DiskBudget },
        { RequestOutcome.DiskFull, NodeLimit.NodesWithSpace },
    };

    /// <summary>The publish may go to a stream, and consuming a stream frees nothing.</summary>
    [Theory]
    [InlineData(NodeLimit.Disk, Resource.None)]
    [InlineData(NodeLimit.NodesWithSpace, Resource.None)]
    [InlineData(NodeLimit.None, Resource.Bytes)]
    [InlineData(NodeLimit.None, Resource.MemoryBytes)]
    public async Task A_lack_of_space_advises_a_lower_retention_and_not_consuming(NodeLimit limit, Resource resource)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribed = limit == NodeLimit.None
            ? new(RequestOutcome.Replied, null) { Reply = new() { Refusal = Refusal.LimitReached, Resource = resource } }
            : new(RequestOutcome.DiskFull, null) { Limit = new LimitReached(limit, 0) };

        string detail = (await service.Post("/v1/queues/t/messages", """{"body":"m"}""")).Json.GetProperty("detail").GetString()!;

        detail.ShouldContain("retention");
        detail.ShouldNotContain("consum");
    }

    [Theory]
    [MemberData(nameof(OfTheCluster))]
    public async Task The_cluster_names_its_limits_by_key_and_value(Refusal refusal, Resource resource)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribe(
            new RequestResult { Refusal = refusal, Resource = resource, Limit = Value, RetryAfterMs = 10_000 });

        ShouldNameALimit(await service.PutMessage("""{"topic":"t","message":"m"}"""), Value);
    }

    [Theory]
    [MemberData(nameof(OfANode))]
    public async Task A_node_names_its_limits_by_key_and_value(RequestOutcome outcome, NodeLimit limit)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribed = new OperationResult(outcome, null) { Limit = new LimitReached(limit, Value) };

        ShouldNameALimit(await service.PutMessage("""{"topic":"t","message":"m"}"""), Value);
        ShouldNameALimit(await service.Get("/topic"), Value);
    }

    [Fact]
    public void Every_known_limit_of_a_node_has_a_text_and_an_unknown_one_has_none()
    {
        foreach (NodeLimit limit in Enum.GetValues<NodeLimit>().Except([NodeLimit.None]))
        {
            NodeLimitText.Describe(new LimitReached(limit, Value)).ShouldNotBeNullOrEmpty(limit.ToString());
        }

        NodeLimitText.Describe(new LimitReached((NodeLimit)200, Value)).ShouldBeNull();
    }

    [Fact]
    public async Task The_refusal_of_a_large_body_names_the_limit()
    {
        await using Service service = await Service.StartAsync();
        int max = HttpLimits.MaxBodyBytes(Service.SmallLimits);

        Reply reply = await service.PutMessage($$"""{"topic":"t","message":"{{new string('x', max)}}"}""");

        reply.Status.ShouldBe(413);
        ShouldNameALimit(reply, max);
    }

    [Fact]
    public async Task A_transaction_that_is_larger_than_a_log_entry_names_no_setting()
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribed = new OperationResult(RequestOutcome.Replied, null)
        {
            Reply = new RequestResult { Refusal = Refusal.MessageTooLarge, Limit = Value },
            IsLargerThanEntry = true,
        };

        Reply reply = await service.Post("/v1/transactions", """{"publish":[{"queue":"a","body":"m"}]}""");

        reply.ShouldBeProblem(Reason.MessageTooLarge, $"{Value} bytes, the size of a log entry");
        reply.Body.ShouldNotContain("maxMessageBytes");
    }

    [Theory]
    [InlineData(BadRequestTable.MaxMessageBytes + 1)]
    [InlineData(1)]
    public async Task A_message_that_is_too_large_for_an_exchange_names_no_queue(int bytes)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribe(new RequestResult { Refusal = Refusal.MessageTooLarge, Limit = Value });

        Reply reply = await service.Post("/v1/exchanges/amq.fanout/messages", $$"""{"body":"{{new string('m', bytes)}}"}""");

        reply.ShouldBeProblem(Reason.MessageTooLarge, "raftmq cluster limits");
        reply.Body.ShouldNotContain("queue");
    }

    [Fact]
    public async Task The_messages_of_a_transaction_may_have_a_sixteenth_of_the_memory_limit()
    {
        var limits = new EngineLimits { MaxMessageBytes = 1_000, MaxMemoryBytes = 24_000 };
        await using Service service = await Service.StartAsync(limits);
        string publish = $$"""{"queue":"a","body":"{{new string('m', 800)}}"}""";

        Reply reply = await service.Post("/v1/transactions", $$"""{"publish":[{{publish}},{{publish}}]}""");

        reply.ShouldBeProblem(Reason.TransactionTooLarge, "1500 bytes");
    }

    [Fact]
    public async Task The_refusal_of_a_second_backup_names_the_limit()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.PutTopic("""{"topic":"large"}""");
        for (int i = 0; i < 3; i++)
        {
            (await service.PutMessage($$"""{"topic":"large","message":"{{new string('m', 500_000)}}"}""")).Status.ShouldBe(200);
        }

        await using IAsyncEnumerator<ReadOnlyMemory<byte>> first = service.Node.BackupAsync(default).GetAsyncEnumerator();
        await first.MoveNextAsync();

        Reply reply = await service.Get("/v1/backup");

        (reply.Status, reply.Reason, reply.Header("Retry-After")).ShouldBe((429, "overloaded", "1"));
        reply.Body.ShouldContain("1 backup");
    }

    [Fact]
    public async Task A_first_line_that_is_too_long_has_reason_and_limit_in_its_header()
    {
        await using Service service = await Service.StartAsync();

        Reply reply = await RawRequest.SendAsync(service.Address, RawRequest.Bytes("GET /message/" + new string('a', 5_000), []));

        (reply.Status, reply.Reason, reply.Header(HeaderNames.Limit)).ShouldBe((414, "request-line-too-long", "4096 bytes"));
    }

    [Theory]
    [InlineData(20_000, 1)]
    [InlineData(1, 70)]
    public async Task Header_fields_that_are_too_large_or_too_many_have_reason_and_limit_in_their_header(int bytes, int count)
    {
        await using Service service = await Service.StartAsync(http: new HttpOptions { MaxHeaderBytes = 9_000 });
        string[] fields = [.. Enumerable.Range(0, count).Select(i => $"X{i}: " + new string('a', bytes))];

        Reply reply = await RawRequest.SendAsync(service.Address, RawRequest.Bytes("GET /status", [], fields));

        (reply.Status, reply.Reason, reply.Header(HeaderNames.Limit)).ShouldBe(
            (431, "headers-too-large", "9000 bytes (http.maxHeaderBytes), 64 fields"));
        (await service.Get("/status")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task The_refusal_of_invalid_HTTP_has_a_reason()
    {
        await using Service service = await Service.StartAsync();

        Reply reply = await RawRequest.SendAsync(service.Address, "rubbish\r\n\r\n"u8.ToArray());

        (reply.Status, reply.Reason, reply.Header(HeaderNames.Limit)).ShouldBe((400, "bad-request", null));
    }

    [Fact]
    public async Task A_connection_over_the_limit_is_refused_until_another_one_closes()
    {
        await using Service service = await Service.StartAsync(http: new HttpOptions { MaxConnections = 2 });
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        using (TcpClient first = await OpenAsync(service, limit.Token))
        using (TcpClient second = await OpenAsync(service, limit.Token))
        {
            Reply refused = await RawRequest.SendAsync(service.Address, RawRequest.Bytes("GET /status", []));

            refused.Status.ShouldBe(429);
            refused.Reason.ShouldBe("overloaded");
            ShouldNameALimit(refused, 2);
            refused.Header("Content-Length").ShouldBe(refused.Body.Length.ToString(null as IFormatProvider));
            first.Connected.ShouldBeTrue();
            second.Connected.ShouldBeTrue();
        }

        Reply served;
        do
        {
            served = await RawRequest.SendAsync(service.Address, RawRequest.Bytes("GET /status", []));
            limit.Token.ThrowIfCancellationRequested();
        }
        while (served.Status == 429);
        served.Status.ShouldBe(200);
    }

    [Fact, Slow]
    public async Task The_refusal_of_slow_header_fields_has_reason_and_limit()
    {
        await using Service service = await Service.StartAsync(http: new HttpOptions { HeadersTimeoutMs = 1_000 });

        // Much earlier than the default of 15 s, so the setting has an effect.
        Reply reply = await RawRequest
            .SendAsync(service.Address, "GET /status HTTP/1.1\r\nHost: t\r\n"u8.ToArray())
            .WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);

        (reply.Status, reply.Reason).ShouldBe((408, "request-timeout"));
        reply
            .Header(HeaderNames.Limit)
            .ShouldNotBeNull()
            .ShouldMatch("^1000 .*http.headersTimeoutMs");
    }

    [Fact, Slow]
    public async Task An_idle_connection_is_closed_after_its_timeout()
    {
        await using Service service = await Service.StartAsync(http: new HttpOptions { KeepAliveMs = 1_000 });
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        using TcpClient client = await OpenAsync(service, limit.Token);
        byte[] more = new byte[100];

        (await client.GetStream().ReadAsync(more, limit.Token)).ShouldBe(
            0,
            "the end of the connection, within far less than the usual 130 s");
    }

    /// <summary>A connection that has been served, so that it is counted.</summary>
    private static async Task<TcpClient> OpenAsync(Service service, CancellationToken cancellation)
    {
        var client = new TcpClient();
        await client.ConnectAsync(service.Address, cancellation);
        await client.GetStream().WriteAsync("GET /status HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray(), cancellation);
        byte[] response = new byte[1_000];
        (await client.GetStream().ReadAsync(response, cancellation)).ShouldBePositive();
        Encoding.ASCII.GetString(response).ShouldStartWith("HTTP/1.1 200");
        return client;
    }

    private static void ShouldNameALimit(Reply reply, long value)
    {
        Reason reason = Reason.All.Single(each => each.Token == reply.Reason);
        reply.Status.ShouldBe(reason.Status);
        reply
            .Header("Retry-After")
            .ShouldBe(reason.RetryAfterSeconds > 0 ? reason.RetryAfterSeconds.ToString(null as IFormatProvider) : null);
        reply.Body.ShouldContain($"{value} ");
        string key = Key().Match(reply.Body).Value;
        Settings.Find(key).ShouldNotBeNull($"a refusal names the key that sets its limit: {reply.Body}");
    }

    [GeneratedRegex(@"\b(limits|budgets|http)\.\w+")]
    private static partial Regex Key();
}
