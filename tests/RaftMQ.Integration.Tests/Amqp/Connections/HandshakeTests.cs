using System.Text;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>Capabilities and login.</summary>
public sealed class HandshakeTests : ChannelTest
{
    [Fact]
    public async Task The_protocol_header_of_Perl_clients_is_accepted()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        byte[] bytes = [.. "AMQP"u8, 1, 1, 0, 9, .. RawClient.WithChannel().Written.Span[8..]];

        (await RawClient.SendAsync(cluster, bytes)).ShouldBe("ChannelOpenOk");
    }

    [Fact]
    public void The_server_announces_the_nine_capabilities_of_RabbitMQ()
    {
        string[] expected =
        [
            "publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify", "connection.blocked",
            "consumer_priorities", "authentication_failure_close", "per_consumer_qos", "direct_reply_to",
        ];

        var capabilities = (Dictionary<string, object>)Connection.ServerProperties!["capabilities"]!;

        capabilities.Where(pair => pair.Value is true).Select(pair => pair.Key).ShouldBe(expected, ignoreOrder: true);
    }

    [Theory]
    [InlineData("product", "RabbitMQ")]
    [InlineData("platform", "RaftMQ on .NET")]
    [InlineData("version", RabbitMqNames.Version)]
    [InlineData("raftmq_version", "0.4.0")]
    public void The_server_names_itself_and_the_version_of_RabbitMQ_that_it_imitates(string property, string value) =>
        Encoding.UTF8.GetString((byte[])Connection.ServerProperties![property]!).ShouldBe(value);

    [Fact]
    public async Task A_wrong_password_is_refused() =>
        (await LogInAsync("PLAIN", "\0guest\0wrong"u8.ToArray())).ShouldStartWith("ConnectionClose 403");

    [Fact]
    public async Task Guest_is_refused_from_another_machine()
    {
        await using TestCluster cluster = await TestCluster.StartBehindBalancerAsync();
        byte[] login = [.. "PROXY TCP4 192.0.2.1 127.0.0.1 50000 5672\r\n"u8, .. LoginOf("PLAIN", [.. "\0guest\0guest"u8])];

        (await RawClient.SendAsync(cluster, login)).ShouldStartWith("ConnectionClose 403");
    }

    [Theory]
    [InlineData("guest", "ConnectionTune")]
    [InlineData("wrong", "ConnectionClose 403")]
    public async Task AMQPLAIN_accepts_only_the_right_password(string password, string reply)
    {
        FieldTable response = FieldTable.Of([new("LOGIN", "guest"), new("PASSWORD", password)]);

        (await LogInAsync("AMQPLAIN", response.Encoded.ToArray())).ShouldStartWith(reply);
    }

    [Theory]
    [InlineData("guest", "anything", "ConnectionUpdateSecretOk")]
    [InlineData("shop", SecuredCluster.Password, "ConnectionUpdateSecretOk")]
    [InlineData("shop", "wrong", "ConnectionUpdateSecretOk")]
    public async Task A_login_with_a_password_accepts_any_new_secret(string user, string secret, string reply)
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", "", "", "");
        FrameWriter frames = RawClient.WithChannel(user: user, password: user == "guest" ? "guest" : SecuredCluster.Password);
        frames.Add(0, AmqpMethod.ConnectionUpdateSecret, Encoding.UTF8.GetBytes(secret), "the old one expires");

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldStartWith(reply);
    }

    [Fact]
    public async Task ANONYMOUS_logs_in_as_the_guest() => (await LogInAsync("ANONYMOUS", [])).ShouldBe("ConnectionTune");

    [Theory]
    [InlineData("01 0000 00000004 000A0032 CE", "ConnectionClose")]
    [InlineData("03 0000 00000001 00 CE", "a content frame")]
    public async Task A_frame_out_of_turn_is_refused_and_named(string frame, string name)
    {
        byte[] bytes = [.. "AMQP"u8, 0, 0, 9, 1, .. Convert.FromHexString(frame.Replace(" ", ""))];

        string reply = await RawClient.SendAsync(Cluster, bytes);

        reply.ShouldStartWith("ConnectionClose 503");
        reply.ShouldContain($"must be ConnectionStartOk, not {name}");
    }

    private Task<string> LogInAsync(string mechanism, byte[] response) =>
        RawClient.SendAsync(Cluster, LoginOf(mechanism, response));

    private static byte[] LoginOf(string mechanism, byte[] response)
    {
        FieldTable properties = FieldTable.Of([new("capabilities", FieldTable.Of([new("authentication_failure_close", true)]))]);
        var frames = new FrameWriter();
        frames.Bytes("AMQP"u8);
        frames.Bytes([0, 0, 9, 1]);
        frames.Add(0, AmqpMethod.ConnectionStartOk, properties, mechanism, response, "en_US");
        return frames.Written.ToArray();
    }
}
