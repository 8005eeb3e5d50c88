using System.Text;
using RaftMQ.Connections.Reading;

namespace RaftMQ.Integration.Tests.Connections.Reading;

public sealed class WrongPortTests
{
    [Theory]
    [InlineData("\u0016\u0003", "use amqp:// instead of amqps://")]
    [InlineData("PROXY TCP4", "proxyProtocol.amqpFrom")]
    [InlineData("\r\n\r\n\0\r\nQ", "proxyProtocol.amqpFrom")]
    public void The_first_bytes_of_TLS_and_of_both_PROXY_versions_are_explained(string first, string advice) =>
        WrongPort.Explain(Encoding.ASCII.GetBytes(first), "amqp").ShouldNotBeNull().ShouldEndWith(advice);
}
