using System.Net;

namespace RaftMQ.Transport.Tests;

/// <summary>Which connections count as those of one address.</summary>
public sealed class ConnectionsPerAddressTests
{
    [Theory]
    [InlineData("10.0.0.1:1", "10.0.0.1:2", false)]
    [InlineData("10.0.0.1:1", "[::ffff:10.0.0.1]:2", false)]
    [InlineData("[2001:db8::1]:1", "[2001:db8::ffff:0:0:2]:1", false)]
    [InlineData("10.0.0.1:1", "10.0.0.2:1", true)]
    [InlineData("[::ffff:10.0.0.1]:1", "[::ffff:10.0.0.2]:1", true)]
    [InlineData("[2001:db8::1]:1", "[2001:db8:0:1::1]:1", true)]
    [InlineData("127.0.0.1:1", "127.0.0.1:2", true)]
    [InlineData("[::1]:1", "[::1]:2", true)]
    public void A_second_connection_waits_only_for_one_of_the_same_address(string first, string second, bool isAdded)
    {
        var connections = new ConnectionsPerAddress(1);
        connections.TryAdd(IPEndPoint.Parse(first)).ShouldBeTrue();

        connections.TryAdd(IPEndPoint.Parse(second)).ShouldBe(isAdded);

        connections.Remove(IPEndPoint.Parse(first));
        connections.TryAdd(IPEndPoint.Parse(first)).ShouldBeTrue();
    }
}
