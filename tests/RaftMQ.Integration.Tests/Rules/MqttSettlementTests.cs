using System.Globalization;
using CsCheck;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// A publisher and a subscriber with lasting sessions lose their connections at any step of QoS 1 and 2. The subscriber gets all
/// messages in order, those with QoS 2 exactly once, and the counters agree with what it has seen.
/// </summary>
public sealed class MqttSettlementTests
{
    private static readonly Gen<Input> Inputs = Gen.Select(
        Gen.Bool, Gen.Int[1, 2], Gen.OneOf(1, 2, 100), Gen.Enum<Step>().Array[1, 30],
        (isV5, qos, receiveMaximum, steps) => new Input(isV5, qos, receiveMaximum, steps));

    private enum Step
    {
        PublishWithQos1,
        PublishWithQos2,

        /// <summary>The publisher loses PUBREC with its connection, and sends the message again.</summary>
        PublishTwice,

        /// <summary>The publisher loses PUBCOMP with its connection, and sends PUBREL again.</summary>
        ReleaseTwice,
        PublishOverHttp,
        PublishOverAmqp,

        /// <summary>The subscriber reads what has come, and replies to the oldest packet.</summary>
        ReplyToOne,
        ReplyToAll,

        /// <summary>The subscriber loses its connection with all replies that it has not sent.</summary>
        Reconnect,

        /// <summary>The same, but the broker learns of the loss only from the new connection.</summary>
        TakeOver,
    }

    [Fact]
    public async Task Each_message_arrives_in_order_and_with_QoS_2_exactly_once()
    {
        await using Service service = await FreshHost.StartBrokerAsync();

        await Inputs.CheckAsync(Effort.Of(quick: 12, gate: 80, full: 600), async input =>
        {
            await using FreshHost host = await FreshHost.CreateAsync(service);
            using var run = new Run(service, host, input);
            await run.StartAsync();
            foreach (Step step in input.Steps)
            {
                await run.DoAsync(step);
            }

            await run.FinishAsync();
        });
    }

    [Fact]
    public async Task A_shared_message_that_a_member_has_not_acknowledged_goes_to_another_member_as_a_duplicate()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using RawMqttClient first = await RawMqttClient.ConnectAsync(cluster, new(IsV5: true, "first") { IsLasting = true });
        using RawMqttClient second = await RawMqttClient.ConnectAsync(cluster, new(IsV5: true, "second"));
        await first.TrySubscribeAsync("$share/g/t");
        await second.TryPublishAsync("t", "job");
        (await first.NextAsync())!.IsDup.ShouldBeFalse();
        await second.TrySubscribeAsync("$share/g/t");

        first.Dispose();

        MqttPacket again = (await second.NextAsync())!;
        (again.Payload, again.IsDup).ShouldBe(("job", true));
    }

    /// <param name="Qos">The QoS of the subscription.</param>
    private sealed record Input(bool IsV5, int Qos, int ReceiveMaximum, Step[] Steps) : RandomInput;

    /// <summary>The two clients keep the session state that section 4.1 of the standard asks of a client.</summary>
    private sealed class Run(Service service, FreshHost host, Input input) : IDisposable
    {
        /// <summary>The QoS with which each message must be delivered. The payload of a message is its place here.</summary>
        private readonly List<int> _published = [];

        /// <summary>What the subscriber has passed to its application.</summary>
        private readonly List<int> _seen = [];

        /// <summary>The packet id of each message that has come.</summary>
        private readonly Dictionary<int, int> _ids = [];

        /// <summary>The ids of QoS 2 whose PUBREL has not come.</summary>
        private readonly HashSet<int> _unreleased = [];

        /// <summary>The packets of this connection that wait for their reply.</summary>
        private readonly Queue<MqttPacket> _unanswered = new();
        private readonly List<RawMqttClient> _clients = [];
        private RawMqttClient _publisher = null!;
        private RawMqttClient _subscriber = null!;

        public async Task StartAsync()
        {
            _publisher = await ConnectAsync("publisher", resumes: false);
            _subscriber = await ConnectAsync("subscriber", resumes: false);
            (await _subscriber.TrySubscribeAsync("t/+", input.Qos)).ShouldBeTrue();
        }

        public async Task DoAsync(Step step)
        {
            switch (step)
            {
                case Step.ReplyToOne or Step.ReplyToAll:
                    await ReplyAsync(step == Step.ReplyToOne ? 1 : int.MaxValue);
                    break;
                case Step.Reconnect or Step.TakeOver:
                    await ReadAsync();
                    _unanswered.Clear();
                    _clients.FindAll(client => client == _subscriber && step == Step.Reconnect).ForEach(lost => lost.Dispose());
                    _subscriber = await ConnectAsync("subscriber", resumes: true);
                    break;
                default:
                    await PublishAsync(step);
                    break;
            }
        }

        public async Task FinishAsync()
        {
            // A SUBSCRIBE that follows a SUBACK at once can hold a message back, too. So silence alone does not prove the end.
            int silentRounds = 0;
            while (await ReplyAsync(int.MaxValue) || (_seen.Distinct().Count() < _published.Count && ++silentRounds < 100))
            {
            }

            _seen.Distinct().ShouldBe(Enumerable.Range(0, _published.Count));
            _seen.Where(number => _published[number] == 2).ShouldBeUnique();
            _unreleased.ShouldBeEmpty();
            QueueCounts.Of(await host.GetAsync("/v1/queues/mqtt-subscription-subscriberqos1"))
                .ShouldBe(new(Ready: 0, Held: 0, Delayed: 0, Parked: 0, _published.Count, _published.Count, Purged: 0));
        }

        public void Dispose() => _clients.ForEach(client => client.Dispose());

        private async Task<RawMqttClient> ConnectAsync(string id, bool resumes)
        {
            var connect = new MqttConnect(input.IsV5, id)
            {
                User = $"{host.Name}:guest",
                IsLasting = true,
                ReceiveMaximum = input.ReceiveMaximum,
            };
            _clients.Add(await RawMqttClient.ConnectAsync(service.Cluster, connect));
            _clients[^1].IsResumed.ShouldBe(resumes);
            return _clients[^1];
        }

        private async Task PublishAsync(Step step)
        {
            string payload = $"{_published.Count}";
            int qos = step is Step.PublishWithQos2 or Step.PublishTwice or Step.ReleaseTwice ? 2 : 1;
            _published.Add(Math.Min(qos, input.Qos));
            if (step == Step.PublishOverHttp)
            {
                await host.PostAsync(
                    "/v1/exchanges/amq.topic/messages", new { routingKey = "t.h", body = payload, deliveryMode = 2 });
            }
            else if (step == Step.PublishOverAmqp)
            {
                using RawChannel channel = await host.ConnectAsync();
                channel.Publish("amq.topic", "t.a", payload, isPersistent: true);
                await channel.SyncAsync();
            }
            else if (step is Step.PublishTwice or Step.ReleaseTwice)
            {
                await PublishWithLossAsync(payload, losesPubComp: step == Step.ReleaseTwice);
            }
            else
            {
                (await _publisher.TryPublishAsync("t/m", payload, qos)).ShouldBeTrue();
            }
        }

        /// <summary>All messages have the packet id 1, so an id that stays open would swallow the next message.</summary>
        private async Task PublishWithLossAsync(string payload, bool losesPubComp)
        {
            byte[] release = RawMqttClient.Ack(PacketType.PubRel, 1);
            (await _publisher.CallAsync(_publisher.Publish("t/m", payload, qos: 2)))!.Type.ShouldBe(PacketType.PubRec);
            await _publisher.SendAsync(losesPubComp ? [release] : []);
            _publisher.Dispose();
            _publisher = await ConnectAsync("publisher", resumes: true);
            if (!losesPubComp)
            {
                (await _publisher.CallAsync(_publisher.Publish("t/m", payload, qos: 2, dup: true)))!
                    .Type.ShouldBe(PacketType.PubRec);
            }

            MqttPacket done = (await _publisher.CallAsync(release))!;
            (done.Type, done.IsRefusal).ShouldBe((PacketType.PubComp, false));
        }

        /// <returns>Whether there was a packet to reply to.</returns>
        private async Task<bool> ReplyAsync(int most)
        {
            await ReadAsync();
            bool hasReplied = _unanswered.Count > 0;
            for (int i = 0; i < most && _unanswered.TryDequeue(out MqttPacket? packet); i++)
            {
                PacketType reply = packet.Type == PacketType.PubRel ? PacketType.PubComp
                    : packet.Qos == 1 ? PacketType.PubAck : PacketType.PubRec;
                await _subscriber.SendAsync(RawMqttClient.Ack(reply, packet.Id));
            }

            return hasReplied;
        }

        /// <summary>Reads all that the broker has to send. The reply to a SUBSCRIBE follows the earlier commits.</summary>
        private async Task ReadAsync()
        {
            // A message that a commit has released waits for the first SUBACK, and usually precedes the second.
            await ReadUntilSubAckAsync();
            await ReadUntilSubAckAsync();
        }

        private async Task ReadUntilSubAckAsync()
        {
            await _subscriber.SendAsync(_subscriber.Subscribe(0, "nothing"));
            while ((await _subscriber.NextAsync()).ShouldNotBeNull() is { Type: not PacketType.SubAck } packet)
            {
                _unanswered.Enqueue(packet);
                if (packet.Type == PacketType.PubRel)
                {
                    packet.IsRefusal.ShouldBeFalse();
                    _unreleased.Remove(packet.Id);
                }
                else
                {
                    OnMessage(packet);
                }
            }
        }

        private void OnMessage(MqttPacket message)
        {
            int number = int.Parse(message.Payload, CultureInfo.InvariantCulture);
            message.Qos.ShouldBe(_published[number]);
            (message.IsDup || !_ids.ContainsKey(number)).ShouldBeTrue($"{number} comes again without DUP [MQTT-3.3.1-1]");
            _ids.TryAdd(number, message.Id);
            message.Id.ShouldBe(_ids[number], "a message keeps its id [MQTT-4.4.0-1]");
            _unanswered.Count(packet => packet.Type == PacketType.Publish)
                .ShouldBeLessThanOrEqualTo(input.IsV5 ? input.ReceiveMaximum : int.MaxValue, "[MQTT-3.3.4-9]");
            if (message.Qos == 1 || _unreleased.Add(message.Id))
            {
                _seen.Add(number);
            }
        }
    }
}
