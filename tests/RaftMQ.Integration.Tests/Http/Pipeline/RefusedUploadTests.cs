using System.Net;
using System.Text;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>
/// A client that sends far too much reads why it was refused, also if it reads only after it has sent everything.
/// </summary>
public sealed class RefusedUploadTests
{
    private const int FarTooMany = 60_000_000;

    [Theory, Slow]
    [InlineData("PUT /message", "Content-Length: 60000000", "", 413)]
    [InlineData("PUT /message", "Transfer-Encoding: chunked", "3938700\r\n", 413)]
    [InlineData("PUT /nothing-of-the-kind", "Content-Length: 60000000", "", 404)]
    [InlineData("GET /status", "Content-Length: 60000000", "", 200)]
    public async Task A_client_that_sends_too_much_can_read_the_refusal(
        string firstLine, string length, string beforeBody, int status)
    {
        await using Service service = await Service.StartAsync();
        byte[] head = Encoding.ASCII.GetBytes(
            $"{firstLine} HTTP/1.1\r\nHost: t\r\nConnection: close\r\n{length}\r\n\r\n{beforeBody}");
        byte[] end = beforeBody.Length > 0 ? "\r\n0\r\n\r\n"u8.ToArray() : [];

        Reply reply = await RawRequest.SendAsync(service.Address, (byte[])[.. head, .. new byte[FarTooMany], .. end]);

        reply.Status.ShouldBe(status);
    }

    [Fact]
    public async Task A_client_that_expects_100_Continue_is_refused_before_it_sends()
    {
        await using Service service = await Service.StartAsync();
        using var client = new HttpClient(new SocketsHttpHandler { Expect100ContinueTimeout = TimeSpan.FromMinutes(1) });
        var body = new Upload();
        using var request = new HttpRequestMessage(HttpMethod.Put, $"http://{service.Address}/message") { Content = body };
        request.Headers.ExpectContinue = true;

        using HttpResponseMessage response = await client.SendAsync(request, TestContext.Current.CancellationToken);

        ((int)response.StatusCode).ShouldBe(413);
        body.IsSent.ShouldBeFalse();
    }

    [Fact]
    public async Task The_connection_stays_open_after_a_publish_with_100_Continue()
    {
        await using Service service = await Service.StartAsync();
        await service.PutTopic("""{"topic":"orders"}""");
        const string Body = """{"topic":"orders","message":"m"}""";
        const string Head = "PUT /message HTTP/1.1\r\nHost: t\r\nContent-Type: application/json\r\nExpect: 100-continue\r\n";
        string publish = $"{Head}Content-Length: {Body.Length}\r\n";

        // The client sends the body without waiting for 100 Continue, as curl does after a second.
        string responses = await RawRequest.ExchangeAsync(
            service.Address, Encoding.ASCII.GetBytes($"{publish}\r\n{Body}{publish}Connection: close\r\n\r\n{Body}"));

        responses.Split("HTTP/1.1 200 OK").Length.ShouldBe(3, responses);
    }

    [Fact]
    public async Task The_connection_goes_on_after_a_small_body_that_nobody_read()
    {
        await using Service service = await Service.StartAsync();
        const string Requests =
            "PUT /nothing HTTP/1.1\r\nHost: t\r\nContent-Length: 5\r\n\r\nhelloGET /status HTTP/1.1\r\nHost: t\r\nConnection: "
                + "close\r\n\r\n";

        string responses = await RawRequest.ExchangeAsync(service.Address, Encoding.ASCII.GetBytes(Requests));

        responses.ShouldStartWith("HTTP/1.1 404 ");
        responses.ShouldContain("HTTP/1.1 200 OK");
    }

    private sealed class Upload : HttpContent
    {
        public bool IsSent { get; private set; }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            IsSent = true;
            return stream.WriteAsync(new byte[FarTooMany]).AsTask();
        }

        protected override bool TryComputeLength(out long length)
        {
            length = FarTooMany;
            return true;
        }
    }
}
