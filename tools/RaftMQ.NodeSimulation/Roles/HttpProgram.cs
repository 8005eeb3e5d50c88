using System.Net;
using RaftMQ.Broker;
using RaftMQ.Broker.Messages;
using RaftMQ.Broker.Security;
using RaftMQ.Broker.Session;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Properties;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.NodeSimulation.Roles;

/// <summary>
/// Publishes, receives, settles and commits as the routes of HTTP do: with a session for each request, on any node.
/// </summary>
internal sealed class HttpProgram(World world, string name, IReadOnlyList<Route> routes, KnownQueue input) : Actor(world)
{
    private const int LeaseMs = 3_000;

    public override async Task RunAsync()
    {
        while (World.IsBusy)
        {
            await (Random.Percent(50) ? PublishAsync() : WorkAsync());
            await ThinkAsync();
        }
    }

    private static NewMessage ToNewMessage(SentMessage message, BrokerSession session)
    {
        Content content = message.Content;
        var properties = new MessageProperties
        {
            ContentType = content.ContentType,
            CorrelationId = content.CorrelationId,
            Headers = content.Label is null ? null : FieldTable.Of([new(Content.LabelName, content.Label)]),
        };
        var stored = new MessageContent(
            Utf8Text.Of(message.Route.Exchange).Bytes, Utf8Text.Of(message.Route.Key).Bytes, content.Body);
        stored = stored with { Properties = properties.Encode() };
        return NewMessage.From(session.VirtualHost.Id, stored, session.Caller) with { IsStrict = true, MustRoute = true };
    }

    private static Content ContentOf(ReceivedMessage received)
    {
        MessageProperties properties = received.Properties;
        Field? label = MessageProperties.FindHeader(received.Content.Properties, Encoding.UTF8.GetBytes(Content.LabelName));
        return new Content(received.Content.Body.ToArray())
        {
            ContentType = properties.ContentType,
            CorrelationId = properties.CorrelationId,
            Label = label is { } field ? Encoding.UTF8.GetString(field.Value.Span) : null,
        };
    }

    /// <summary>Publishes with an idempotency key, and repeats the request while its outcome is unknown.</summary>
    private async Task PublishAsync()
    {
        SentMessage message = World.Ledger.OnPublish(World.OneOf(routes), new object(), DrawBytes(), Random.Percent(50));
        message.IsMandatory = true;
        for (int attempt = 0; attempt < 3; attempt++)
        {
            World.Situations.CountIf(attempt > 0, Situation.HttpRetried);
            PublishResult result = default;
            Response response = await RequestAsync($"publishes m{message.Id}", async session =>
                result = (await session.Messages.PublishAsync([ToNewMessage(message, session)], $"k{message.Id}"))[0]);
            response = result.Problem is { } problem ? Response.Of(problem) : response;

            // A client may also miss a response that the node has sent.
            if (response.IsUnknown || (response.IsDone && Sometimes(5)))
            {
                continue;
            }

            if (response.IsDone && result.IsRouted)
            {
                World.Ledger.OnConfirmed(message);
            }
            else if (attempt == 0)
            {
                World.Ledger.OnRefused(message);
            }

            return;
        }
    }

    private async Task WorkAsync()
    {
        ClientConsumer consumer = World.Ledger.OnConsume(input, name, null, ConsumerOptions.OfPolls);
        consumer.IsOpen = false;
        List<(Content Content, Delivery Delivery)> received = [];
        var options = new ReceiveOptions(1 + Random.Below(3)) { LeaseMs = LeaseMs, WaitMs = Random.OneOf([0, 100]) };
        long beganMs = World.NowMs;
        Response response = await RequestAsync($"receives from {input}", session =>
            session.Messages.ReceiveAsync(QueueName.Of(input.Name), options, result =>
            {
                received.AddRange(result.Messages.Select(each => (ContentOf(each), each.Delivery)));
                return Task.CompletedTask;
            }));
        World.Require(received.Count <= options.MaxMessages, Rule.FlowControl, "a receive gets too many messages", name);
        received.ForEach(each => World.Ledger.OnDelivery(consumer, each.Content, 0, each.Delivery.IsRedelivered));
        if (received.Count == 0 && response.IsDone)
        {
            World.Ledger.OnClosed(consumer, World.Stamp(), hasSettled: true);
        }
        else if (received.Count > 0 && !Sometimes(3))
        {
            await ThinkAsync();
            await SettleAsync(
                consumer, [.. received.Select(each => (each.Delivery.Queue, ReceivedMessage.ReceiptOf(each.Delivery)))], beganMs);
        }
    }

    private async Task SettleAsync(ClientConsumer consumer, (uint Queue, Receipt Receipt)?[] receipts, long beganMs)
    {
        Outcome outcome = Sometimes(15) ? Outcome.Requeue : Outcome.Ack;
        var settlement = new Settlement(
            QueueName.Of(input.Name), outcome == Outcome.Ack ? SettleOutcome.Accept : SettleOutcome.Release, receipts);
        ClientTransaction? transaction = outcome == Outcome.Ack && Random.Percent(50) ? new ClientTransaction(name) : null;
        consumer.Deliveries.ForEach(delivery => World.Ledger.OnSettle(delivery, outcome, transaction));
        long sentAt = World.Stamp();
        if (transaction is not null)
        {
            await CommitAsync(transaction, settlement);
            return;
        }

        SettleResult[] results = [];
        Response response = await RequestAsync(
            "settles", async session => results = (await session.Messages.SettleAsync(settlement)).Results);
        if (response.IsDone && Array.TrueForAll(results, result => result == SettleResult.Done))
        {
            World.Ledger.OnClosed(consumer, sentAt, hasSettled: true);
        }
        else if (response.IsDone && !World.HasHadFault)
        {
            World.Require(
                World.NowMs - beganMs >= LeaseMs, Rule.Settlement, "a receipt is stale before its lease ends", consumer);
        }
    }

    private async Task CommitAsync(ClientTransaction transaction, Settlement settlement)
    {
        SentMessage result = World.Ledger.OnPublish(World.Topology.ToResults, new object(), DrawBytes(), false, transaction);
        World.Ledger.OnCommitSent(transaction);
        Response response = await RequestAsync(
            $"commits m{result.Id}", session => session.Messages.CommitAsync([settlement], [ToNewMessage(result, session)]));
        if (response.IsDone)
        {
            World.Ledger.OnCommitted(transaction, []);
        }
        else if (!response.IsUnknown)
        {
            World.Ledger.OnRolledBack(transaction, staysWithClient: false);
        }
    }

    private async Task<Response> RequestAsync(string what, Func<BrokerSession, Task> request)
    {
        if (await FindNodeAsync() is not { Process: { } process } machine)
        {
            return Response.Lost;
        }

        World.CountEvent(isOperation: true);
        World.Log(TraceKind.Client, machine.Id, $"{name} -> {what}");
        var guest = new Credentials(IPAddress.Loopback) { User = "guest", Secret = "guest" };
        Response response = await process.RequestAsync(
            async () => await request(await process.Broker.LogInAsync(guest, new Request())));
        World.CountEvent(isOperation: false);
        World.Log(TraceKind.Client, machine.Id, $"{name} <- {response}");
        return response;
    }

    private sealed class Request : IClientConnection
    {
        public string Protocol => "http";

        public object Id => this;

        public CancellationToken Aborted => default;
    }
}
