using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using RaftMQ.Broker.Problems;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Ports;

public sealed class ProxyProtocolTests
{
    private const string Balancer = "10.0.0.5:4000";
    private const string Binary = "\r\n\r\n\0\r\nQUIT\n";

    /// <summary>From 192.0.2.7:5000 to 192.0.2.1:5672.</summary>
    private const string BinaryAddresses = "\u00C0\0\u0002\u0007\u00C0\0\u0002\u0001\u0013\u0088\u0016\u0028";

    private readonly RecordedLog _log = new();

    public static TheoryData<string, string> Headers => new()
    {
        { "PROXY TCP4 192.0.2.7 192.0.2.1 5000 5672\r\n", "192.0.2.7:5000" },
        { "PROXY TCP6 2001:db8::7 2001:db8::1 5000 5672\r\n", "[2001:db8::7]:5000" },
        { "PROXY TCP6 ::ffff:192.0.2.7 ::ffff:192.0.2.1 5000 5672\r\n", "192.0.2.7:5000" },
        { "PROXY UNKNOWN\r\n", Balancer },
        { Binary + "\u0021\u0011\0\u000C" + BinaryAddresses, "192.0.2.7:5000" },
        { Binary + "\u0021\u0011\0\u0010" + BinaryAddresses + "\u0004\0\u0001\0", "192.0.2.7:5000" },
        { Binary + "\u0021\u0021\0\u0024" + "\u0020\u0001" + new string('\0', 30) + "\u0013\u0088\u0016\u0028", "[2001::]:5000" },
        { Binary + "\u0020\0\0\0", Balancer },
        { Binary + "\u0020\u0011\0\u000C" + BinaryAddresses, Balancer },
    };

    public static TheoryData<string> WrongHeaders =>
    [
        "AMQP\0\0\u0009\u0001",
        "GET / HTTP/1.1\r\n",
        "PROXY TCP4 192.0.2.7 192.0.2.1 70000 5672\r\n",
        "PROXY TCP4 127.1 192.0.2.1 5000 5672\r\n",
        "PROXY TCP4 192.0.2.7\r\n",
        "PROXY UNKNOWN" + new string(' ', 100) + "\r\n",
        Binary + "\u0031\u0011\0\u000C" + BinaryAddresses,
        Binary + "\u0021\u0021\0\u000C" + BinaryAddresses,
        Binary + "\u0021\u0011\u00FF\u00FF" + BinaryAddresses,
    ];

    [Theory]
    [MemberData(nameof(Headers))]
    public async Task The_protocol_sees_the_client_and_the_bytes_after_the_header(string header, string client)
    {
        (await ConnectAsync(Balancer, header + "AMQP")).ShouldBe((client, "AMQP"));
        (await ConnectAsync(Balancer, [.. (header + "AMQP").Select(each => $"{each}")])).ShouldBe((client, "AMQP"));
    }

    [Theory]
    [MemberData(nameof(WrongHeaders))]
    public async Task A_balancer_without_a_valid_header_is_refused_and_the_log_names_the_setting(string header)
    {
        (await ConnectAsync(Balancer, header)).ShouldBeNull();

        _log.Lines.ShouldHaveSingleItem().ShouldContain("remove its address from proxyProtocol.amqpFrom");
    }

    [Fact]
    public async Task The_header_of_an_address_that_is_not_listed_has_no_effect()
    {
        const string Header = "PROXY TCP4 127.0.0.1 192.0.2.1 5000 5672\r\n";

        (await ConnectAsync("10.0.1.5:4000", Header)).ShouldBe(("10.0.1.5:4000", Header));
    }

    [Fact]
    public async Task A_listed_IPv4_address_is_recognised_on_an_IPv6_socket()
    {
        (await ConnectAsync("[::ffff:10.0.0.5]:4000", "PROXY TCP4 192.0.2.7 192.0.2.1 5000 5672\r\n"))
            .ShouldBe(("192.0.2.7:5000", ""));
    }

    [Theory]
    [InlineData(Balancer, Balancer)]
    [InlineData("127.0.0.2:4000", "127.0.0.1:5000")]
    public async Task A_client_counts_as_local_only_if_its_balancer_is_local_too(string balancer, string client)
    {
        (await ConnectAsync(balancer, "PROXY TCP4 127.0.0.1 127.0.0.1 5000 5672\r\n")).ShouldBe((client, ""));
    }

    [Theory]
    [InlineData("PROXY UNKNOWN\r\n")]
    [InlineData(Binary + "\u0020\0\0\0")]
    [InlineData(Binary + "\u0021\u0031\0\0")]
    public async Task A_client_that_a_local_balancer_does_not_name_is_not_local(string header) =>
        (await ConnectAsync("127.0.0.2:4000", header)).ShouldBe(("0.0.0.0:4000", ""));

    [Fact]
    public async Task A_check_that_only_connects_is_not_logged()
    {
        (await ConnectAsync(Balancer)).ShouldBeNull();

        _log.Lines.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("")]
    [InlineData("balancer.example")]
    [InlineData("10.1")]
    [InlineData("10.0.0.5:5672")]
    [InlineData("10.0.0.0/33")]
    public void A_list_of_balancers_has_only_addresses_and_networks(string item)
    {
        Should.Throw<FormatException>(() => IPAddresses.ParseNetworks($"::1, {item}")).Message.ShouldStartWith($"\"{item}\"");
    }

    /// <summary>Sends some pieces and disconnects. Returns what the protocol has seen, or null if it saw no client.</summary>
    private async Task<(string Remote, string Bytes)?> ConnectAsync(string remote, params string[] pieces)
    {
        // With inline scheduling, the middleware has read each piece before the next one is written.
        var input = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        await using var connection = new DefaultConnectionContext
        {
            RemoteEndPoint = IPEndPoint.Parse(remote),
            Transport = new Pipes(input.Reader, new Pipe().Writer),
        };
        (string, string)? seen = null;
        var errors = new ClientErrors(_log, _log, TimeProvider.System, node: 1);
        Task served = new ProxyProtocol(IPAddresses.ParseNetworks("10.0.0.0/24, 127.0.0.2"), Protocol.Amqp, errors).Use(async _ =>
        {
            using var reader = new StreamReader(input.Reader.AsStream(), Encoding.Latin1);
            seen = ($"{connection.RemoteEndPoint}", await reader.ReadToEndAsync());
        })(connection);
        foreach (string piece in pieces)
        {
            await input.Writer.WriteAsync(Encoding.Latin1.GetBytes(piece));
        }

        await input.Writer.CompleteAsync();
        await served;
        return seen;
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
