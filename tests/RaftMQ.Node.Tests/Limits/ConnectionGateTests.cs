using System.IO.Pipelines;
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
    public async Task Large_handshakes_are_evicted_by_size_times_age_and_small_ones_never()
    {
        var port = new Port();

        await port.SendAsync("small", 0);
        await port.SendAsync("old", 3_000);
        ConnectionGate.Handshake middle = await port.SendAsync("middle", 3_000);
        port.Evicted.ShouldBeEmpty();
        await port.SendAsync("new", 5_000);

        port.Evicted.ShouldBe(["old"]);
        port.Gate.Handshakes.ShouldBe((3, 8_000));
        middle.Dispose();
        port.Gate.Handshakes.ShouldBe((2, 5_000));
    }

    [Fact]
    public async Task A_fleet_with_large_handshakes_gets_in_because_those_that_wait_for_their_login_stay()
    {
        var port = new Port();

        foreach (string device in (string[])["first", "second", "third", "fourth", "fifth"])
        {
            (await port.SendAsync(device, 3_000)).WaitsForNode = () => true;
        }

        port.Evicted.ShouldBe(["fourth", "fifth"]);
    }

    [Fact]
    public async Task Bytes_count_only_when_the_reader_has_looked_at_them()
    {
        var gate = new ConnectionGate();
        var pipe = new Pipe();
        PipeReader input = gate.BeginHandshake(null, () => { }).Meter(new Socket(pipe.Reader, pipe.Writer)).Input;
        CancellationToken cancelled = TestContext.Current.CancellationToken;
        await pipe.Writer.WriteAsync(new byte[ConnectionGate.SmallHandshakeBytes + 500], cancelled);

        input.AdvanceTo((await input.ReadAsync(cancelled)).Buffer.GetPosition(100));
        gate.Handshakes.Bytes.ShouldBe(0);
        ReadResult rest = await input.ReadAsync(cancelled);
        input.AdvanceTo(rest.Buffer.Start, rest.Buffer.End);

        gate.Handshakes.Bytes.ShouldBe(500);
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

    private sealed class Port
    {
        public ConnectionGate Gate { get; } = new() { MaxHandshakeBytes = 10_000 };

        public List<string> Evicted { get; } = [];

        /// <summary>The second read gets the bytes of the first again, and they must count once.</summary>
        /// <param name="bytes">The size beyond a small handshake.</param>
        public async Task<ConnectionGate.Handshake> SendAsync(string name, int bytes)
        {
            ConnectionGate.Handshake handshake = Gate.BeginHandshake(null, () => Evicted.Add(name));
            var pipe = new Pipe();
            PipeReader input = handshake.Meter(new Socket(pipe.Reader, pipe.Writer)).Input;
            foreach (int part in (int[])[100, ConnectionGate.SmallHandshakeBytes + bytes - 100])
            {
                await pipe.Writer.WriteAsync(new byte[part]);
                ReadResult read = await input.ReadAsync();
                input.AdvanceTo(read.Buffer.GetPosition(10), read.Buffer.End);
            }

            return handshake;
        }
    }

    private sealed record Socket(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
