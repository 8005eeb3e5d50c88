using RaftMQ.Contracts;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Smoke.Tests;

/// <summary>Each response that the assignment specifies, with its exact status and body.</summary>
public sealed class CourseContractTests
{
    [Fact]
    public async Task A_new_topic_is_created()
    {
        await using Service service = await Service.StartAsync();

        Reply reply = await service.PutTopic("""{"topic":"orders"}""");

        (reply.Status, reply.Body).ShouldBe((201, """{"success":true}"""));
        reply.Reason.ShouldBeNull();
        reply.Header(HeaderNames.Index).ShouldBe($"{service.Node.State.Index}");
    }

    [Fact]
    public async Task A_topic_that_exists_is_a_conflict()
    {
        await using Service service = await Service.StartAsync();
        await service.PutTopic("""{"topic":"orders"}""");

        Reply reply = await service.PutTopic("""{"topic":"orders"}""");

        (reply.Status, reply.Body, reply.Reason).ShouldBe((409, """{"success":false}""", "queue-exists"));
        reply.Header(HeaderNames.Index).ShouldBe($"{service.Node.State.Index}");
    }

    [Fact]
    public async Task Topics_are_listed_in_order_of_creation()
    {
        await using Service service = await Service.StartAsync();
        (await service.Get("/topic")).Body.ShouldBe("""{"success":true,"topics":[]}""");
        await service.PutTopic("""{"topic":"zebra"}""");
        await service.PutTopic("""{"topic":"ant"}""");
        await service.PutTopic("""{"topic":"say \"hi\""}""");

        Reply reply = await service.Get("/topic");

        (reply.Status, reply.Body).ShouldBe((200, """{"success":true,"topics":["zebra","ant","say \"hi\""]}"""));
    }

    [Fact]
    public async Task Messages_come_back_oldest_first_and_once()
    {
        await using Service service = await Service.StartAsync();
        await service.PutTopic("""{"topic":"orders"}""");
        Reply first = await service.PutMessage("""{"topic":"orders","message":"one"}""");
        await service.PutMessage("""{"topic":"orders","message":"two"}""");

        (first.Status, first.Body).ShouldBe((200, """{"success":true}"""));
        Reply popped = await service.Get("/message/orders");
        (popped.Status, popped.Body).ShouldBe((200, """{"success":true,"message":"one"}"""));
        (await service.Get("/message/orders")).Body.ShouldBe("""{"success":true,"message":"two"}""");
        Reply none = await service.Get("/message/orders");
        (none.Status, none.Body, none.Reason).ShouldBe((404, """{"success":false}""", "empty"));
    }

    [Fact]
    public async Task Without_the_topic_nothing_is_put_or_popped()
    {
        await using Service service = await Service.StartAsync();

        Reply put = await service.PutMessage("""{"topic":"orders","message":"one"}""");
        Reply pop = await service.Get("/message/orders");

        (put.Status, put.Body, put.Reason).ShouldBe((404, """{"success":false}""", "no-such-queue"));
        (pop.Status, pop.Body, pop.Reason).ShouldBe((404, """{"success":false}""", "no-such-queue"));
    }

    [Theory]
    [InlineData(Consensus.Role.Leader, """{"role":"Leader","term":3}""")]
    [InlineData(Consensus.Role.Candidate, """{"role":"Candidate","term":3}""")]
    [InlineData(Consensus.Role.Follower, """{"role":"Follower","term":3}""")]
    public async Task The_status_tells_role_and_term(Consensus.Role role, string body)
    {
        await using Service service = await Service.StartAsync();
        service.Node.ReportTwoMembers();
        service.Node.Status = service.Node.Status with { Role = role };

        Reply reply = await service.Get("/status");

        (reply.Status, reply.Body).ShouldBe((200, body));
    }

    [Theory]
    [InlineData("/status")]
    [InlineData("/topic")]
    [InlineData("/message/orders")]
    [InlineData("/v1/node")]
    public async Task No_response_may_be_cached(string path)
    {
        await using Service service = await Service.StartAsync();

        Reply reply = await service.Get(path);

        reply.Header("Cache-Control").ShouldBe("no-store");
        reply.Header("Content-Type").ShouldBe("application/json");
    }

    [Fact]
    public async Task Head_never_pops()
    {
        await using Service service = await Service.StartAsync();
        await service.PutTopic("""{"topic":"orders"}""");
        await service.PutMessage("""{"topic":"orders","message":"one"}""");

        Reply head = await service.Send(HttpMethod.Head, "/message/orders", cancellation: TestContext.Current.CancellationToken);

        (head.Status, head.Header("Allow")).ShouldBe((405, "GET, OPTIONS"));
        (await service.Get("/message/orders")).Body.ShouldContain("one");
    }

    [Theory]
    [InlineData("/topic")]
    [InlineData("/status")]
    [InlineData("/v1/node")]
    public async Task Head_responds_as_get_without_a_body(string path)
    {
        await using Service service = await Service.StartAsync();
        Reply get, head;

        // The state of the node may change between two requests, and the length of its description with it.
        int attempts = 0;
        do
        {
            get = await service.Get(path);
            head = await service.Send(HttpMethod.Head, path, cancellation: TestContext.Current.CancellationToken);
        }
        while (head.Header("Content-Length") != $"{get.Body.Length}" && ++attempts < 10);

        (head.Status, head.Body, head.Header("Content-Length")).ShouldBe((200, "", $"{get.Body.Length}"));
    }

    [Fact]
    public async Task Unknown_fields_and_a_query_are_ignored()
    {
        await using Service service = await Service.StartAsync();

        (await service.PutTopic("""{"id":1,"tags":[{"topic":"not this"}],"topic":"orders","message":null}"""))
            .Status.ShouldBe(201);
        (await service.PutMessage("""{"when":null,"message":"one","topic":"orders"}""")).Status.ShouldBe(200);
        (await service.Get("/message/orders?x=1")).Body.ShouldContain("one");
    }

    [Theory]
    [InlineData("")]
    [InlineData("Content-Type: application/json; charset=utf-8\r\n")]
    [InlineData("Content-Type: Application/JSON;charset=\"UTF-8\"\r\n")]
    [InlineData("Content-Type: application/json\r\nContent-Encoding: identity\r\n")]
    public async Task Json_in_utf_8_may_be_declared_in_several_ways_or_not_at_all(string header)
    {
        await using Service service = await Service.StartAsync();
        string request =
            $"PUT /topic HTTP/1.1\r\nHost: t\r\nConnection: close\r\n{header}Content-Length: 13\r\n\r\n{{\"topic\":\"a\"}}";

        Reply reply = await RawRequest.SendAsync(service.Address, System.Text.Encoding.ASCII.GetBytes(request));

        reply.Status.ShouldBe(201);
    }

    [Fact]
    public async Task A_request_is_cancelled_on_the_node_when_its_client_cancels_it()
    {
        await using Service service = await Service.StartAsync();
        service.Node.Holds = true;
        using var client = new CancellationTokenSource();
        Task<Reply> asking = service.Send(HttpMethod.Get, "/message/orders", cancellation: client.Token);
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        using var look = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
        while (service.Node.Submitted.IsEmpty)
        {
            await look.WaitForNextTickAsync(limit.Token);
        }

        await client.CancelAsync();

        await service.Node.Abandoned.WaitAsync(limit.Token);
        await Should.ThrowAsync<OperationCanceledException>(asking);
    }

    [Fact]
    public async Task The_limits_of_the_cluster_override_the_configuration_file()
    {
        await using Service service = await Service.StartAsync(new EngineLimits { MaxMessageBytes = 10 });
        service.Node.Status = service.Node.Status with { Limits = new EngineLimits { MaxMessageBytes = 20 } };
        service.Node.Prescribe(default);

        (await service.PutMessage("""{"topic":"abcde","message":"twenty bytes of text"}""")).Status.ShouldBe(200);
        Reply large = await service.PutMessage("""{"topic":"abcde","message":"twenty-one bytes here"}""");

        large.Status.ShouldBe(413);
        large.Body.ShouldContain("20 bytes");
    }
}
