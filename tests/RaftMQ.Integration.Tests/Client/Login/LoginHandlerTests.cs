using System.Net.Sockets;
using RaftMQ.Client.Login;
using RaftMQ.Server.Remote;

namespace RaftMQ.Integration.Tests.Client.Login;

public sealed class LoginHandlerTests
{
    [Fact]
    public async Task A_node_that_dies_after_accepting_the_connection_fails_like_any_other_lost_response()
    {
        using var dying = new DyingNode();
        using var http = new HttpClient(new LoginHandler(CommandCredentials.None, Uri.UriSchemeHttp, dying));

        HttpRequestException failure = await Should.ThrowAsync<HttpRequestException>(http.GetAsync(new Uri("http://mq1:8080")));

        failure.HttpRequestError.ShouldBe(HttpRequestError.ResponseEnded);
    }

    /// <summary>Throws as <see cref="SocketsHttpHandler"/> does if its new socket is reset before the first request.</summary>
    private sealed class DyingNode : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            throw new SocketException((int)SocketError.NotConnected);
    }
}
