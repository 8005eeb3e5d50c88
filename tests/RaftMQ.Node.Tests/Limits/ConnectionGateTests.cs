using System.Net;
using RaftMQ.Node.Limits;

namespace RaftMQ.Node.Tests.Limits;

public sealed class ConnectionGateTests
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
        var gate = new ConnectionGate { MaxPerAddress = 1 };
        ConnectionGate.Ticket ticket = gate.TryEnter(IPEndPoint.Parse(first)).ShouldNotBeNull();

        (gate.TryEnter(IPEndPoint.Parse(second)) is not null).ShouldBe(isAdded);

        ticket.Dispose();
        gate.TryEnter(IPEndPoint.Parse(first)).ShouldNotBeNull();
    }

    [Fact]
    public void A_new_handshake_evicts_the_oldest_unfinished_one()
    {
        var gate = new ConnectionGate { MaxHandshakes = () => 2 };
        List<int> evicted = [];
        gate.BeginHandshake(null, () => evicted.Add(0)).Dispose();

        ConnectionGate.Handshake[] open =
            [.. Enumerable.Range(1, 4).Select(i => gate.BeginHandshake(null, () => evicted.Add(i)))];

        evicted.ShouldBe([1, 2]);
        Array.ForEach(open, handshake => handshake.Dispose());
    }

    [Fact]
    public void A_silent_connection_is_evicted_before_an_older_one_that_waits_for_the_node()
    {
        var gate = new ConnectionGate { MaxHandshakes = () => 2 };
        List<string> evicted = [];
        using ConnectionGate.Handshake waiting = gate.BeginHandshake(null, () => evicted.Add("waiting"));
        waiting.WaitsForNode = () => true;
        using ConnectionGate.Handshake silent = gate.BeginHandshake(null, () => evicted.Add("silent"));

        using ConnectionGate.Handshake next = gate.BeginHandshake(null, () => evicted.Add("next"));

        evicted.ShouldBe(["silent"]);
    }

    [Theory]
    [InlineData(150, 0)]
    [InlineData(160, 10)]
    public void Connections_that_wait_for_the_node_may_exceed_the_limit_by_half(int count, int expected)
    {
        var gate = new ConnectionGate { MaxHandshakes = () => 100 };
        int evicted = 0;

        for (int i = 0; i < count; i++)
        {
            gate.BeginHandshake(null, () => evicted++).WaitsForNode = () => true;
        }

        evicted.ShouldBe(expected);
    }

    [Fact]
    public void A_full_port_admits_a_connection_only_if_it_can_replace_a_handshake()
    {
        var gate = new ConnectionGate { MaxConnections = () => 1, MaxHandshakes = () => 1 };
        using ConnectionGate.Ticket first = gate.TryEnter(null)!;
        gate.TryEnter(null).ShouldBeNull();

        using ConnectionGate.Handshake anonymous = gate.BeginHandshake(null, () => { });

        gate.TryEnter(null).ShouldNotBeNull();
    }

    [Fact]
    public void A_flood_from_one_address_evicts_only_its_own_handshakes()
    {
        var gate = new ConnectionGate { MaxHandshakes = () => 3 };
        List<int> evicted = [];
        using ConnectionGate.Handshake slow = gate.BeginHandshake(IPEndPoint.Parse("10.0.0.1:1"), () => evicted.Add(0));

        ConnectionGate.Handshake[] flood =
            [.. Enumerable.Range(1, 5).Select(i => gate.BeginHandshake(IPEndPoint.Parse($"10.0.0.2:{i}"), () => evicted.Add(i)))];

        evicted.ShouldBe([1, 2, 3]);
        Array.ForEach(flood, handshake => handshake.Dispose());
    }
}
