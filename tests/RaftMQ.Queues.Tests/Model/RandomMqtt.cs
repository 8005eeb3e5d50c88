using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Makes the requests of MQTT connections. Their ids and names overlap with those of other clients.</summary>
internal sealed class RandomMqtt(RandomChoices random, RandomTopology topology, ModelEngine model)
{
    private const int Sessions = 6;

    private static readonly string[] Topics = ["a", "a", "b", "a/b", "a/b", "a/", "a.b", "a/b/c", "$a", "ab", "ü"];

    private static readonly string[] Filters =
        ["#", "#", "#", "+", "a", "a/#", "a/+", "+/b", "a.b", "$share/g/#", "$share/g/#", "$share/h/a/+"];

    private static readonly string[] Names = [MqttQueues.Retained, "mqtt-share-g/#", "s", "sb"];

    private static readonly string[] Users = ["a", "a", "a", "a.b"];

    private static readonly string[] ReadPatterns =
        [".*", "^a([.]|$)", "^{username}([.]|$)", "^(?!a[.]b)", "^b$|{client_id}$", "^$", @"^(a)\1", @"^\Qa.b\E"];

    /// <summary>Only the first of these names has a client id.</summary>
    private static readonly string[] SessionNames = ["mqtt-subscription-bqos1", "s", "s", "sb"];

    /// <summary>A queue of MQTT, for the operations of other clients.</summary>
    public QueueName NextQueue() => QueueName.Of(random.Pick(Names), topology.NextVirtualHost());

    public MessageKey NextKey() => new(Utf8Text.Of(random.Pick("a", "a", "a", "b")), random.OneIn(8) ? 0UL : 1);

    /// <param name="ordinary">A publish whose options the request may use.</param>
    public IOperation Next(uint run, uint newConsumer, Publish ordinary)
    {
        List<ModelQueue> owned = model.Queues.FindAll(queue => queue.Claim is not null && Holder.RunOf(queue.Owner) == run);
        if (owned.Count == 0 || random.OneIn(10))
        {
            return NextClaim(newConsumer, ordinary);
        }

        ModelQueue queue = random.Pick(owned);
        uint session = random.OneIn(15) ? NextSession() : (uint)queue.Owner;
        Utf8Text[] filters = [.. model.Filters.Of(queue).Select(each => each.Filter.Text)];
        uint host = queue.Name.VirtualHost;
        if (model.Features.ChoosesRecipients && random.OneIn(4))
        {
            return NextOfVersion3(queue, session);
        }

        return random.Next(filters.Length == 0 ? 6 : 32) switch
        {
            < 4 => NextFilterChange(queue.Name, session, filters),
            < 16 => NextPublish(host, session, ordinary),
            < 18 => new Transaction(
                [], [.. Enumerable.Range(0, 3).Select(_ => NextPublish(host, session, ordinary) with { MayBePartial = false })]),
            < 22 => new CopyRetained(session, random.Pick(filters), random.OneIn(4) ? (ulong)random.Next(5) : 1_000)
            {
                From = random.OneIn(4) ? Utf8Text.Of(random.Pick(Topics)) : default,
            },
            < 26 => NextSettle(queue, session),
            < 28 => new Subscribe(QueueName.Of("mqtt-share-g/#", host), newConsumer, session, random.Next(3)),
            < 30 => new Bind(host, MqttTopics.Exchange, Utf8Text.Of(random.Pick("a", "b", "x")), Utf8Text.Of("#"))
            {
                ToExchange = random.OneIn(3),
            },
            _ => new EndSession(session),
        };
    }

    private IOperation NextOfVersion3(ModelQueue queue, uint session)
    {
        ModelQueue from = model.Queues.Find(each => each is { Role: QueueRole.SharedSubscription, Messages.Count: > 0 }) ?? queue;
        Receipt[] held = [.. from.Messages.Where(each => !Holder.IsQueue(each.Holder)).Select(ReceiptOf)];
        return random.Next(10) switch
        {
            0 => NextAccountChange(random.Pick(Users), queue),
            1 => NextTopicPermission(random.Pick(Users), queue.Name.VirtualHost, random.Pick(ReadPatterns)),
            2 when queue.Claim!.Scans.Count > 0 && random.OneIn(3) =>
                new DeleteQueue(MqttQueues.RetainedOf(queue.Name.VirtualHost)),
            < 6 when held.Length > 0 => new Settle(
                from.Id, random.OneIn(4) ? SettleOutcome.Skip : SettleOutcome.PassOn, ReceiptList.Of([random.Pick(held)])),
            _ => new ScanRetained(session) { IsForFullDisk = random.OneIn(4) },
        };
    }

    private IOperation NextAccountChange(string user, ModelQueue queue) => model.Recipients.HasUser(User.TagOf(user))
        ? new SetPermission(new(user, queue.Name.VirtualHost, ".*", Write: queue.Id % 4 == 0 ? "^mqtt-" : "^amq[.]", ".*"))
        : new SetUser(user, UserCondition.Always);

    private static SetTopicPermission NextTopicPermission(string user, uint virtualHost, string pattern) =>
        new(new(user, virtualHost, "amq.topic", Write: pattern, Read: pattern));

    private static Receipt ReceiptOf(ModelMessage message) => new(message.Position, Math.Max(1, message.DeliveryCount));

    private uint NextSession() => (uint)random.Next(1, Sessions + 1);

    private long NextExpiryMs() => random.Pick(0, 10, 100, 100_000, 100_000);

    private ClaimQueue NextClaim(uint consumer, Publish ordinary)
    {
        QueueName name = random.OneIn(6) ? topology.NextQueue()
            : QueueName.Of(random.OneIn(40) ? random.Pick(Names) : random.Pick(SessionNames), topology.NextVirtualHost());
        Publish undelayed = ordinary with { DelayMs = 0, DeliveryTimeMs = 0 };
        Publish will = NextPublish(name.VirtualHost, session: 0, undelayed) with { Key = default, Cancels = false };
        return new ClaimQueue(name, NextSession(), consumer, random.Next(4))
        {
            User = User.TagOf($"{name}" == "sb" != random.OneIn(10) ? Users[^1] : Users[0]),
            ArrivedMs = model.Features.OrdersConnects ? Math.Max(0, model.NowMs - random.Pick(0, 0, 0, 100, 101, 5_000)) : 0,
            StartsClean = random.OneIn(4),
            ExpiryMs = NextExpiryMs(),
            MaxMessages = random.Pick(0, 1, 2, 3, MqttQueues.MaxQos0Messages, MqttQueues.NoLimit),
            Will = random.OneIn(3) ? null
                : will with { Content = random.OneIn(10) ? will.Content with { Body = new byte[1_024] } : will.Content },
            WillDelayMs = random.Pick(0, 0, 5, 50),
        };
    }

    private ChangeFilter NextFilterChange(QueueName queue, uint session, Utf8Text[] present)
    {
        bool removes = random.OneIn(5);
        Utf8Text text = present.Length > 0 && (removes || random.OneIn(5)) ? random.Pick(present)
            : Utf8Text.Of(random.OneIn(40) ? "$share/g/".PadRight(QueueName.MaxBytes, 'x') : random.Pick(Filters));
        var filter = new SessionFilter(text, random.Next(3)) { NoLocal = random.OneIn(5), Identifier = random.Next(2) };
        return new ChangeFilter(random.OneIn(20) ? NextQueue() : queue, session, filter)
        {
            Removes = removes,
            Retained = removes || !model.Features.ScansRetained ? RetainHandling.Never : (RetainHandling)random.Next(3),
        };
    }

    private Publish NextPublish(uint host, uint session, Publish ordinary)
    {
        MessageProperties.TryRead(ordinary.Content.Properties, out MessageProperties? read);
        MessageProperties properties = (read ?? new()) with { DeliveryMode = random.Pick<byte?>(2, 2, 1, null) };
        if (session != 0)
        {
            FieldTable ofClient = FieldTable.Of([new("x-mqtt-client-id", "c")]);
            properties = properties with { Headers = FieldTable.Join([.. ofClient, .. properties.Headers ?? default]) };
        }

        Utf8Text routingKey = MqttTopics.SwapSeparators(Utf8Text.Of(random.Pick(Topics)));
        byte[] body = Encoding.UTF8.GetBytes(random.OneIn(8) ? "" : $"p{random.Next(100)}");
        bool retains = !ordinary.Cancels && random.OneIn(2);
        ushort packetId = session != 0 && random.OneIn(3) ? NextPacketId() : default;
        return ordinary with
        {
            Content = new MessageContent(MqttTopics.Exchange.Bytes, routingKey.Bytes, body) { Properties = properties.Encode() },
            VirtualHost = session != 0 && random.OneIn(30) ? topology.NextVirtualHost() : host,
            HasMoreKeys = false,
            Retains = retains,
            DelayMs = retains ? 0 : ordinary.DelayMs,
            DeliveryTimeMs = retains ? 0 : ordinary.DeliveryTimeMs,
            Session = session,
            PacketId = packetId,
            GoesToTrash = session != 0 && !retains && ordinary is { Key.IsEmpty: true, MustRoute: false }
                && model.Features.TrashesDrops && model.Index % 3 == 0,
            IsUnfenced = session != 0 && packetId == 0 && model.Features.OrdersConnects && random.OneIn(5),
        };
    }

    private ushort NextPacketId() => (ushort)random.Next(1, 4);

    private SettlePackets NextSettle(ModelQueue queue, uint session) => new(session)
    {
        WithdrawsWill = random.OneIn(5),
        ExpiryMs = random.OneIn(5) ? NextExpiryMs() : null,
        Released = random.OneIn(2) ? [NextPacketId()] : [],
        Completed = random.OneIn(2) ? [NextPacketId(), NextPacketId()] : [],
        Received =
        [
            .. queue.Messages.Where(message => random.OneIn(Holder.IsQueue(message.Holder) ? 8 : 2))
                .Select(ReceiptOf),
        ],
    };
}
