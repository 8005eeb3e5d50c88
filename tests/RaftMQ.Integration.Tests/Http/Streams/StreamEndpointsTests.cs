using RaftMQ.Contracts;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Streams;

/// <summary>Reading a stream over HTTP. The stream has had the offsets 0 to 4, and keeps the last three.</summary>
public sealed class StreamEndpointsTests
{
    private const string Events = "/v1/queues/events";

    [Theory]
    [InlineData("{}", "2:m2 3:m3 4:m4 next 5@1 skipped 0")]
    [InlineData("""{"from":1,"maxMessages":2}""", "2:m2 3:m3 next 4@1 skipped 1")]
    [InlineData("""{"from":"4@1"}""", "4:m4 next 5@1 skipped 0")]
    [InlineData("""{"from":"last"}""", "4:m4 next 5@1 skipped 0")]
    [InlineData("""{"from":"next"}""", " next 5@1 skipped 0")]
    [InlineData("""{"from":"1h"}""", "2:m2 3:m3 4:m4 next 5@1 skipped 0")]
    [InlineData("""{"fromMs":9007199254740992}""", " next 5@1 skipped 0")]
    [InlineData("""{"reader":"audit","from":"last"}""", "3:m3 4:m4 next 5@1 skipped 0")]
    [InlineData("""{"reader":"new","from":"last"}""", "4:m4 next 5@1 skipped 0")]
    [InlineData("""{"backward":true}""", "4:m4 3:m3 2:m2 next 2@1 skipped 0")]
    [InlineData("""{"backward":true,"maxMessages":2}""", "4:m4 3:m3 next 3@1 skipped 0")]
    [InlineData("""{"backward":true,"from":"3@1"}""", "2:m2 next 2@1 skipped 0")]
    [InlineData("""{"backward":true,"from":1}""", " next 1@1 skipped 0")]
    public async Task A_read_begins_where_the_client_asks_and_needs_no_log_entry(string request, string expected)
    {
        await using Service service = await StartAsync();
        (ulong, ulong) before = service.Node.State;

        Reply read = await service.Post(Events + "/read", request);

        IEnumerable<string> messages = read.Json.GetProperty("messages").EnumerateArray()
            .Select(message => $"{message.GetProperty("offset")}:{message.GetProperty("body")}");
        $"{string.Join(' ', messages)} next {read.Json.GetProperty("next")} skipped {read.Json.GetProperty("skipped")}"
            .ShouldBe(expected);
        service.Node.State.ShouldBe(before);
    }

    [Fact]
    public async Task A_peek_names_handles_and_does_not_count_as_a_reader_that_has_missed_messages()
    {
        await using Service service = await StartAsync();

        Reply read = await service.Post(Events + "/read", """{"from":1,"peek":true}""");

        read.Json.GetProperty("skipped").GetInt32().ShouldBe(1);
        (await service.Get($"{Events}/messages/{read.Json.GetProperty("messages")[0].GetProperty("handle")}")).Body
            .ShouldContain("m2");
        service.Broker.StreamGaps.Recent().ShouldBeEmpty();
        await service.Post(Events + "/read", """{"from":1}""");
        service.Broker.StreamGaps.Recent().ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_position_in_a_deleted_stream_is_refused_by_the_next_stream_of_its_name()
    {
        await using Service service = await StartAsync();
        string next = (await service.Post(Events + "/read", """{"maxMessages":1}""")).Json.GetProperty("next").GetRawText();
        await service.Delete(Events);
        await service.Put(Events, """{"stream":true}""");
        await service.Post(Events + "/messages", """{"messages":[{"body":"a"},{"body":"b"},{"body":"c"},{"body":"d"}]}""");

        (await service.Post(Events + "/read", $$"""{"from":{{next}}}""")).ShouldBeProblem(Reason.StreamReplaced, "first");
        (await service.Put(Events + "/offsets/a", $$"""{"offset":{{next}}}""")).ShouldBeProblem(Reason.StreamReplaced, "first");
    }

    [Fact]
    public async Task Readers_are_listed_with_their_lag_until_they_are_deleted()
    {
        await using Service service = await StartAsync();
        await service.Put(Events + "/offsets/b%2Fc", """{"offset":5}""");

        (await service.Get(Events + "/offsets?limit=1"))
            .ShouldRespond(200, """{"offsets":[{"reader":"audit","offset":3,"lag":2}],"next":"audit","total":2}""");
        (await service.Get(Events + "/offsets?after=audit")).Body.ShouldStartWith("""{"offsets":[{"reader":"b/c",""");

        (await service.Delete(Events + "/offsets/audit")).Status.ShouldBe(200);
        (await service.Get(Events + "/offsets/audit")).ShouldBeProblem(Reason.NoSuchOffset, "readers");
        (await service.Get(Events)).Body
            .ShouldEndWith(""","firstOffset":2,"nextOffset":5,"offsets":[{"reader":"b/c","offset":5,"lag":0}]}""");
    }

    [Theory]
    [InlineData("POST queues/events/read", """{"from":-1}""", 400, "Use first, last, next")]
    [InlineData("POST queues/events/read", """{"from":1.5}""", 400, "Use first, last, next")]
    [InlineData("POST queues/events/read", """{"from":"1d"}""", 400, "7D")]
    [InlineData("POST queues/events/read", """{"from":[]}""", 400, "a number or a string")]
    [InlineData("POST queues/events/read", """{"from":6}""", 400, "0 to 5")]
    [InlineData("POST queues/events/read", """{"from":1,"fromMs":1}""", 400, "both")]
    [InlineData("POST queues/events/read", """{"reader":""}""", 400, "1 to 255")]
    [InlineData("PUT queues/events/offsets/audit", """{"offset":6}""", 400, "0 to 5")]
    [InlineData("PUT queues/events/offsets/audit", """{"offset":"1@"}""", 400, "of the last read")]
    [InlineData("PUT queues/events/offsets/audit", """{"offset":-1}""", 400, "of the last read")]
    [InlineData("POST queues/events/read", """{"backward":true,"waitMs":1}""", 400, "leave out waitMs")]
    [InlineData("POST queues/events/receive", null, 409, "/read")]
    [InlineData("POST queues/events/redrive", null, 409, "/read")]
    [InlineData("PATCH queues/events", """{"stream":false}""", 400, "fixed")]
    [InlineData("PATCH queues/events", """{"maxMessages":1,"deadLetterQueue":"jobs"}""", 400, "does not have")]
    [InlineData("PUT queues/events", """{"maxMessages":3}""", 409, "stream")]
    [InlineData("PUT queues/other", """{"stream":true,"overflow":"reject"}""", 400, "overflow")]
    [InlineData("PUT policies/p", """{"pattern":".","settings":{"stream":true}}""", 400, "fixed")]
    [InlineData("PATCH queues/jobs", """{"stream":true}""", 400, "fixed")]
    [InlineData("POST queues/jobs/read", null, 409, "setting stream")]
    [InlineData("PUT queues/jobs/offsets/audit", """{"offset":0}""", 409, "setting stream")]
    [InlineData("POST queues/jobs/messages", """{"body":"m","group":""}""", 400, "empty")]
    [InlineData("POST queues/jobs/messages", """{"body":"m","headers":{"x-group-id":7}}""", 400, "not a number")]
    [InlineData("POST queues/jobs/messages", """{"body":"m","group":"a","headers":{"x-group-id":"b"}}""", 400, "both")]
    public async Task A_wrong_setting_offset_or_group_is_explained_and_changes_nothing(
        string request, string? body, int status, string advice)
    {
        await using Service service = await StartAsync();
        await service.Put("/v1/queues/jobs", """{"maxPerGroup":1}""");
        string before = await DescribeAsync();

        Reply refused = await service.Send(
            new HttpMethod(request.Split(' ')[0]), "/v1/" + request.Split(' ')[1], body,
            cancellation: TestContext.Current.CancellationToken);

        refused.Status.ShouldBe(status, refused.Body);
        refused.Detail.ShouldContain(advice);
        (await DescribeAsync()).ShouldBe(before);

        async Task<string> DescribeAsync() => (await service.Get("/v1/queues")).Body + (await service.Get(Events)).Body;
    }

    private static async Task<Service> StartAsync()
    {
        Service service = await Service.StartAsync();
        (await service.Put(Events, """{"stream":true,"maxMessages":3}""")).Status.ShouldBe(201);
        for (int i = 0; i < 5; i++)
        {
            await service.Post(Events + "/messages", $$"""{"body":"m{{i}}"}""");
        }

        await service.Put(Events + "/offsets/audit", """{"offset":3}""");
        return service;
    }
}
