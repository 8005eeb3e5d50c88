using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>Every invalid request gets a response that names the error. The request never reaches the node.</summary>
public sealed class BadRequestTests(SharedService shared) : IClassFixture<SharedService>
{
    public static TheoryData<int, string> Cases
    {
        get
        {
            var data = new TheoryData<int, string>();
            foreach ((int number, BadRequestCase each) in BadRequestTable.All.Index())
            {
                data.Add(number, each.Name);
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task An_invalid_request_gets_a_response_that_names_the_error(int number, string name)
    {
        BadRequestCase wrong = BadRequestTable.All.ElementAt(number);
        wrong.Name.ShouldBe(name);
        Service service = shared.Service;

        Reply reply = await RawRequest.SendAsync(service.Address, wrong.Request);

        wrong.ShouldHaveResponseFrom(reply);
        service.Node.Submitted.Count.ShouldBe(0);
    }

    [Fact]
    public async Task A_raw_message_with_a_header_name_that_is_too_long_is_refused()
    {
        await using Service service = await Service.StartAsync();
        byte[] request = RawRequest.Bytes(
            "POST /v1/queues/a/messages", "m"u8, "Content-Type: image/png", $"RaftMQ-Header-{new string('n', 256)}: 1");

        Reply reply = await RawRequest.SendAsync(service.Address, request);

        (reply.Status, reply.Reason).ShouldBe((400, "bad-value"));
        reply.Detail.ShouldContain("256 bytes");
    }

    [Fact]
    public void The_table_has_at_least_sixty_different_requests() =>
        BadRequestTable.All.Select(each => each.Name).Distinct().Count().ShouldBeGreaterThanOrEqualTo(60);
}
