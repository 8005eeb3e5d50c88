using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Settings;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>A gateway receives the topic <c>in</c>, and publishes to <c>out</c>. Its own backlog fills the broker.</summary>
public sealed class FullBrokerTests : MqttTest
{
    private const string Inputs = "mqtt-subscription-gqos1", Results = "results";
    private const int Backlog = 9;

    [Theory]
    [InlineData("", 0, 1)]
    [InlineData("", 1, 1)]
    [InlineData("", 2, 1)]
    [InlineData("", 1, 2)]
    [InlineData(Lasting, 0, 1)]
    [InlineData(Lasting, 0, 2)]
    [InlineData(Lasting, 1, 1)]
    [InlineData(Lasting, 2, 2)]
    public async Task A_gateway_empties_its_backlog(string session, int resultQos, byte inputQos)
    {
        Device gateway = await FillAsync(session, inputQos);

        await gateway.SendAsync(Many(Backlog, id => $"{Result(id, resultQos)} {Ack(id, inputQos)}"));

        await UntilStoredAsync(inputs: 0, results: Backlog);
        await TestCluster.EventuallyAsync(() => !Cluster.Clients.All.Any(client => client.IsBlocked));
    }

    [Theory]
    [InlineData("", 1, 1, true)]
    [InlineData("", 1, 2, true)]
    [InlineData(Lasting, 0, 1, true)]
    [InlineData(Lasting, 0, 2, true)]
    [InlineData(Lasting, 1, 1, false)]
    [InlineData(Lasting, 2, 2, false)]
    public async Task An_acknowledgement_waits_for_paused_results_unless_the_client_would_send_them_again(
        string session, int resultQos, byte inputQos, bool waits)
    {
        Device gateway = await FillAsync(session, inputQos);

        await gateway.SendAsync([.. Many(5, id => Result(id, resultQos)), Ack(1, inputQos)]);

        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Any(client => client.IsBlocked));
        await UntilStoredAsync(inputs: waits ? Backlog : Backlog - 1, results: waits ? 1 : 2);
        await LetTheNodeWorkAsync();
        (await CountAsync(Inputs)).ShouldBe(waits ? Backlog : Backlog - 1);
        await LimitAsync(100);
        await UntilStoredAsync(inputs: Backlog - 1, results: 5);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_gateway_that_disconnects_while_its_results_are_paused_keeps_its_input(byte inputQos)
    {
        Device gateway = await FillAsync(Lasting, inputQos);
        await gateway.SendAsync([.. Many(5, id => Result(id, qos: 0)), Ack(1, inputQos)]);
        await UntilStoredAsync(inputs: Backlog, results: 1);

        gateway.Dispose();

        await UntilOfflineAsync("g");
        (await FindQueueAsync(Inputs))!.Ready.ShouldBe(Backlog);
        await UntilCountedAsync(MemoryUse.Paused, 0, 0);
    }

    [Fact]
    public async Task A_PUBREL_does_not_wait_behind_a_PUBREC()
    {
        Device gateway = await FillAsync("", inputQos: 2);

        await gateway.SendAsync([.. Many(5, id => Result(id, qos: 0)), Ack(1, qos: 2), "62 [ 0007 ]"]);

        await gateway.ExpectAsync("70 [ 0007 92 ]");
    }

    private static string Result(int id, int qos) => $"{0x30 + (2 * qos):X2} [ 'out' {(qos > 0 ? $"{id:X4}" : "")} 00 FF ]";

    private static string Ack(int id, int qos) => $"{(qos == 1 ? 40 : 50)} [ {id:X4} ]";

    /// <summary>The gateway has its backlog. That fills the share of its virtual host, whose headroom is one message.</summary>
    private async Task<Device> FillAsync(string session, byte inputQos)
    {
        await Cluster.DoAsync(new DeclareQueue(QueueName.Of(Results), QueueSettings.Default));
        await Cluster.DoAsync(new Bind(0, MqttTopics.Exchange, Utf8Text.Of(Results), Utf8Text.Of("out")));
        Device gateway = await SubscriberAsync("g", "in", inputQos, session);
        await (await ConnectAsync("source")).SendAsync(Many(Backlog, id => $"34 [ 'in' {id:X4} 00 FF ]"));
        await gateway.ExpectAsync(Many(Backlog, id => $"{0x30 + (2 * inputQos):X2} [ 'in' {id:X4} 00 FF ]"));
        await LimitAsync(Backlog + 1);
        return gateway;
    }

    private Task LimitAsync(int messages) =>
        Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, messages)));

    private async Task<long> CountAsync(string queue) =>
        (await Cluster.QueuesOf(1).ReadAsync(state => state.CountsOf(QueueName.Of(queue)), default)).Value!.Value.Total;

    private async Task UntilStoredAsync(long inputs, long results)
    {
        (long Inputs, long Results) stored = default;
        await Eventually.TrueAsync(
            async () => (stored = (await CountAsync(Inputs), await CountAsync(Results))) == (inputs, results),
            () => $"{stored.Inputs} inputs and {stored.Results} results are stored", TestCluster.Patience);
    }
}
