using RaftMQ.Client;
using RaftMQ.Server.Remote;

namespace RaftMQ.Integration.Tests.Client;

/// <summary>The reasons for a failed connection.</summary>
public sealed class ConnectionTextTests
{
    [Fact]
    public void A_host_that_cannot_be_resolved_is_named()
    {
        var failure = new HttpRequestException(HttpRequestError.NameResolutionError, "Resource temporarily unavailable");

        ConnectionText.Of(failure, new Uri("https://mq1:8080"), CommandCredentials.None)
            .ShouldBe("the name mq1 cannot be resolved on this machine");
    }
}
