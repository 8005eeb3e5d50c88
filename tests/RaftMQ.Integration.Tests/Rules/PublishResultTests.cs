using System.Text.Json;
using CsCheck;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Http;
using static RaftMQ.Integration.Tests.Rules.RandomInput;
using static RaftMQ.Integration.Tests.Rules.RawChannel;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// Each publish of a batch or a transaction gets the result that <see cref="PublishModel"/> predicts, in each API. Afterwards
/// the queues have exactly the messages that the results promise. Another connection changes the topology meanwhile.
/// </summary>
public sealed class PublishResultTests
{
    /// <summary>The larger bodies fill a list of the node, are sent alone, and need two AMQP frames.</summary>
    private static readonly Gen<int> AnySize = Gen.Frequency<int>((16, 8), (2, 20_000), (1, 40_000), (1, 140_000));

    /// <summary>The node splits a batch of more than 256 messages.</summary>
    private static readonly Gen<Publish[]> AnyPublishes = Gen.Frequency<Publish[]>(
        (6, PublishOf(AnySize).Array[1, 3]), (8, PublishOf(AnySize).Array[4, 12]), (1, PublishOf(Gen.Const(8)).Array[257, 280]));

    private static readonly Gen<Batch> AnyBatch = Gen.Select(
        Gen.Enum<Api>(), AnyPublishes, Gen.Enum<Change>(), Gen.OneOf(PublishModel.Queues[1..]), OneIn(3), OneIn(6),
        (api, publishes, change, queue, isRepeated, isDeleted) =>
            new Batch(api, publishes, change, queue, isRepeated, isDeleted));

    private enum Api
    {
        ListToQueue,
        ListToExchange,
        HttpTransaction,
        Management,
        Confirms,
        AmqpTransaction,
    }

    /// <summary>What another connection does to a queue before a batch.</summary>
    private enum Change
    {
        None,
        Unbind,
        Bind,
        Purge,
    }

    [Fact]
    public async Task Each_publish_gets_its_own_result_and_the_queues_have_what_the_results_promise()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        Gen<Input> inputs = Gen.Select(Gen.Int[0, 8], AnyBatch.Array[1, 6], (limit, batches) => new Input(limit, batches));

        await inputs.CheckAsync(Effort.Of(quick: 10, gate: 15, full: 150), async input =>
        {
            var model = new PublishModel(input.Limit);
            await using FreshHost host = await FreshHost.CreateAsync(service, model.Definitions());
            using RawChannel publisher = await host.ConnectAsync();
            using RawChannel other = await host.ConnectAsync();
            var run = new Run(host, model, publisher, other);
            foreach (Batch batch in input.Batches)
            {
                await run.ExecuteAsync(batch);
            }

            await run.CompareQueuesAsync();
        });
    }

    private static Gen<Publish> PublishOf(Gen<int> size) => Gen.Select(
        Gen.OneOf<string>([.. PublishModel.Queues, "unique"]).Array[0, 3], OneIn(3), Gen.Bool,
        Gen.OneOf<string?>(null, "a", "a", "b"), size,
        (queues, isByName, isMandatory, id, bytes) => new Publish([.. queues.Distinct()], isByName, isMandatory, id, bytes));

    /// <param name="Limit">The length limit of the queues that have a limit.</param>
    private sealed record Input(int Limit, Batch[] Batches) : RandomInput;

    /// <param name="Queue">The queue of the change, and of <see cref="Api.ListToQueue"/>.</param>
    /// <param name="IsRepeated">Whether an HTTP request is sent twice, with one idempotency key.</param>
    /// <param name="EndsAtDeletedExchange">Whether a last message goes to an exchange that has just been deleted.</param>
    private sealed record Batch(
        Api Api, Publish[] Publishes, Change Change, string Queue, bool IsRepeated, bool EndsAtDeletedExchange);

    /// <summary>Sends the batches of one input to the broker and to the model.</summary>
    private sealed class Run(FreshHost host, PublishModel model, RawChannel publisher, RawChannel other)
    {
        /// <summary>The ids that HTTP responses have given to stored messages, by body.</summary>
        private readonly Dictionary<string, string> _ids = [];
        private int _messages;

        public async Task ExecuteAsync(Batch batch)
        {
            await ChangeAsync(batch.Change, batch.Queue);
            Publish[] publishes = [.. batch.Publishes.Select(publish => publish with { Number = _messages++ })];
            await (batch.EndsAtDeletedExchange ? UseAndDeleteExchangeAsync() : Task.CompletedTask);
            await Task.WhenAll(VisitAsync(), batch.Api switch
            {
                Api.ListToQueue => SendListAsync(
                    $"queues/{batch.Queue}", batch,
                    [.. publishes.Select(publish => publish with { Queues = [batch.Queue], IsByName = true })]),
                Api.ListToExchange => SendListAsync(
                    "exchanges/events", batch, [.. publishes.Select(publish => publish with { IsByName = false })]),
                Api.HttpTransaction => CommitOverHttpAsync(batch, publishes),
                Api.Management => SendOneByOneAsync([.. publishes.Take(12)]),
                Api.Confirms => SendWithConfirmsAsync(batch, publishes),
                _ => CommitOverAmqpAsync(batch, publishes),
            });
        }

        public async Task CompareQueuesAsync()
        {
            foreach (string queue in PublishModel.Queues)
            {
                List<JsonElement> stored = await host.JoinPagesAsync($"/v1/queues/{queue}/messages", 100, "&maxBodyBytes=200000");
                stored.Texts("body").Select(Shorten).ShouldBe(model.BodiesOf(queue).Select(Shorten), queue);
                stored.Texts("id").ShouldBe(stored.Select(each => _ids.GetValueOrDefault(each.Text("body")!, each.Text("id")!)));
            }
        }

        private static string Shorten(string body) => $"{body[..8]}…{body[^1]} ({body.Length} bytes)";

        private static object JsonOf(Publish publish, bool namesTarget) => new
        {
            queue = namesTarget && publish.IsByName ? publish.RoutingKey : null,
            exchange = namesTarget && !publish.IsByName ? publish.Exchange : null,
            routingKey = publish.IsByName ? null : publish.RoutingKey,
            mustRoute = publish.IsByName ? (bool?)null : publish.IsMandatory,
            deduplicationId = publish.DeduplicationId,
            body = publish.Body(),
        };

        private static string? ErrorCodeOf(Publish publish, PublishResult result) => result.Outcome switch
        {
            PublishOutcome.Full => "queue-full",
            PublishOutcome.Unroutable when publish.IsByName => "no-such-queue",
            PublishOutcome.Unroutable when publish.IsMandatory => "no-route",
            _ => null,
        };

        /// <summary>The HTTP API refuses an id that no queue would remember.</summary>
        private Publish WithoutIdleId(Publish publish) =>
            model.RouteOf(publish).Contains("unique") ? publish : publish with { DeduplicationId = null };

        private async Task SendListAsync(string target, Batch batch, Publish[] publishes)
        {
            publishes = Array.ConvertAll(publishes, WithoutIdleId);
            PublishResult[] expected = [.. publishes.Select(each => model.Publish(each, mayBePartial: false, isStrict: true))];
            string?[] errors = [.. publishes.Zip(expected, ErrorCodeOf)];

            Reply reply = await PostAsync(
                $"/v1/{target}/messages", new { messages = publishes.Select(each => JsonOf(each, namesTarget: false)) }, batch);

            bool isPartlyDone = errors.Contains(null) && errors.Any(code => code is not null);
            reply.Json.Text("code").ShouldBe(isPartlyDone ? "partly-done" : errors[0]);
            if (errors is not [not null])
            {
                JsonElement[] results = reply.Json.Items("messages");
                results.Select(each => each.TryGetProperty("error", out JsonElement error) ? error.Text("code") : null)
                    .ShouldBe(errors);
                CompareResults(publishes, expected, results);
            }
        }

        private async Task CommitOverHttpAsync(Batch batch, Publish[] publishes)
        {
            publishes = Array.ConvertAll(publishes, WithoutIdleId);
            await host.PostAsync("/v1/queues/input/messages", new { body = "job" });
            string[] receipts = (await host.PostAsync("/v1/queues/input/receive")).Items("messages").Texts("receipt");
            PublishResult[] expected = model.Commit(
                publishes, (each, result) => ErrorCodeOf(each, result) is not null, batch.EndsAtDeletedExchange, isStrict: true);
            string? error = publishes.Zip(expected, ErrorCodeOf).FirstOrDefault(code => code is not null)
                ?? (batch.EndsAtDeletedExchange ? "no-such-exchange" : null);
            object[] last = batch.EndsAtDeletedExchange ? [new { exchange = "deleted", body = "lost" }] : [];
            var transaction = new
            {
                settle = new[] { new { queue = "input", outcome = "accept", receipts } },
                publish = publishes.Select(each => JsonOf(each, namesTarget: true)).Concat(last),
            };

            Reply reply = await PostAsync("/v1/transactions", transaction, batch);

            reply.Json.Text("code").ShouldBe(error);
            (await host.GetAsync("/v1/queues/input")).Number("unacked").ShouldBe(error is null ? 0 : 1);
            await host.PostAsync("/v1/queues/input/settle", new { outcome = "accept", receipts });
            if (error is null)
            {
                CompareResults(publishes, expected, reply.Json.Items("messages"));
            }
        }

        private async Task<Reply> PostAsync(string path, object body, Batch batch)
        {
            string? key = batch.IsRepeated ? $"{host.Name}-{_messages}" : null;
            Reply reply = await host.TryAsync(HttpMethod.Post, path, body, key);
            if (batch.IsRepeated)
            {
                (await host.TryAsync(HttpMethod.Post, path, body, key)).Status.ShouldBe(reply.Status);
            }

            return reply;
        }

        private void CompareResults(Publish[] publishes, PublishResult[] expected, JsonElement[] results)
        {
            results.Length.ShouldBe(publishes.Length);
            foreach ((Publish publish, PublishResult wanted, JsonElement result) in publishes.Zip(expected, results))
            {
                if (wanted.Outcome is PublishOutcome.Stored or PublishOutcome.Duplicate)
                {
                    result.Flag("duplicate").ShouldBe(wanted.Outcome == PublishOutcome.Duplicate);
                    _ids[publish.Body()] = result.Text("id")!;
                }

                if (result.TryGetProperty("queues", out JsonElement queues))
                {
                    int visitors = publish.Queues.Contains("open") ? 1 : 0;
                    queues.GetInt32().ShouldBeInRange(wanted.Queues, wanted.Queues + visitors);
                }
            }
        }

        /// <summary>The management API has no batches.</summary>
        private async Task SendOneByOneAsync(Publish[] publishes)
        {
            foreach (Publish publish in publishes)
            {
                PublishOutcome expected = model.Publish(publish, mayBePartial: true).Outcome;
                var properties = new { headers = publish.Headers };
                Reply reply = await host.TryAsync(
                    HttpMethod.Post, $"/api/exchanges/~/{(publish.IsByName ? "amq.default" : publish.Exchange)}/publish",
                    new { routing_key = publish.RoutingKey, payload = publish.Body(), properties });

                bool? isRouted = reply.Status == 200 ? reply.Json.Flag("routed") : null;
                isRouted.ShouldBe(expected == PublishOutcome.Full ? null : expected != PublishOutcome.Unroutable, reply.Body);
            }
        }

        private async Task SendWithConfirmsAsync(Batch batch, Publish[] publishes)
        {
            PublishResult[] expected = [.. publishes.Select(publish => model.Publish(publish, mayBePartial: true))];
            await publisher.CallAsync(AmqpMethod.ConfirmSelect, Bits(false));

            Add(batch, publishes);

            (await publisher.SyncAsync()).CloseCode.ShouldBe(batch.EndsAtDeletedExchange ? 404 : 0);
            await publisher.ReopenAsync();
            List<AmqpMethod> confirms = [];
            List<string> returned = [];
            while (publisher.Pushed.TryDequeue(out ServerMethod? pushed))
            {
                if (pushed.Method == AmqpMethod.BasicReturn)
                {
                    // A message is returned before it is confirmed.
                    publishes.Skip(confirms.Count).Any(publish => publish.Body() == pushed.Body).ShouldBeTrue();
                    returned.Add(Shorten(pushed.Body));
                    continue;
                }

                int covered = (int)pushed.Tag - confirms.Count;
                covered.ShouldBeInRange(1, pushed.IsMultiple ? int.MaxValue : 1);
                confirms.AddRange(Enumerable.Repeat(pushed.Method, covered));
            }

            confirms.ShouldBe(
                expected.Select(each => each.Outcome == PublishOutcome.Full ? AmqpMethod.BasicNack : AmqpMethod.BasicAck));
            returned.ShouldBe(ReturnedOf(publishes, expected));
        }

        private async Task CommitOverAmqpAsync(Batch batch, Publish[] publishes)
        {
            PublishResult[] expected =
                model.Commit(publishes, (_, result) => result.Outcome == PublishOutcome.Full, batch.EndsAtDeletedExchange);
            bool isFull = expected.Any(result => result.Outcome == PublishOutcome.Full);
            publisher.Publish("", "input", "job");
            ulong job = (await publisher.CallAsync(AmqpMethod.BasicGet, Ticket, "input", Bits(false))).Tag;
            await publisher.CallAsync(AmqpMethod.TxSelect);
            publisher.Publish("", "open", "rolled back");
            await publisher.CallAsync(AmqpMethod.TxRollback);

            publisher.Add(AmqpMethod.BasicAck, job, Bits(false));
            Add(batch, publishes);
            int code = (await publisher.TryAsync(AmqpMethod.TxCommit)).CloseCode;

            // If there are two reasons to refuse the transaction, the node may give either.
            int[] reasons = [.. new[] { isFull ? 406 : 0, batch.EndsAtDeletedExchange ? 404 : 0 }.Where(each => each != 0)];
            code.ShouldBeOneOf([.. reasons.DefaultIfEmpty(0)]);
            await publisher.ReopenAsync();
            (await publisher.CallAsync(AmqpMethod.QueuePurge, Ticket, "input", Bits(false))).Messages
                .ShouldBe(code == 0 ? 0u : 1u);
            publisher.Pushed.Select(each => Shorten(each.Body)).ShouldBe(code == 0 ? ReturnedOf(publishes, expected) : []);
            publisher.Pushed.Clear();
        }

        private static IEnumerable<string> ReturnedOf(Publish[] publishes, PublishResult[] results) => publishes
            .Where((publish, place) => publish.IsMandatory && results[place].Outcome == PublishOutcome.Unroutable)
            .Select(publish => Shorten(publish.Body()));

        private void Add(Batch batch, Publish[] publishes)
        {
            foreach (Publish publish in publishes)
            {
                publisher.Publish(publish.Exchange, publish.RoutingKey, publish.Body(), publish.IsMandatory, publish.Headers);
            }

            if (batch.EndsAtDeletedExchange)
            {
                // A confirm of the second message could cover the first message, too.
                publisher.Publish("deleted", "", "lost");
                publisher.Publish("", "nowhere", "late");
            }
        }

        /// <summary>The node of the publisher may then still remember that the exchange exists.</summary>
        private async Task UseAndDeleteExchangeAsync()
        {
            await host.PutAsync("/v1/exchanges/deleted", new { type = "fanout" });
            publisher.Publish("deleted", "", "dropped");
            (await publisher.SyncAsync()).CloseCode.ShouldBe(0);
            await other.CallAsync(AmqpMethod.ExchangeDelete, Ticket, "deleted", Bits(false));
        }

        private async Task ChangeAsync(Change change, string queue)
        {
            string key = PublishModel.BindingKeyOf(queue);
            switch (change)
            {
                case Change.Bind:
                    await other.CallAsync(AmqpMethod.QueueBind, Ticket, queue, "events", key, Bits(false), default(FieldTable));
                    model.Unbound.Remove(queue);
                    break;
                case Change.Unbind:
                    await other.CallAsync(AmqpMethod.QueueUnbind, Ticket, queue, "events", key, default(FieldTable));
                    model.Unbound.Add(queue);
                    break;
                case Change.Purge:
                    await other.CallAsync(AmqpMethod.QueuePurge, Ticket, queue, Bits(false));
                    model.BodiesOf(queue).Clear();
                    break;
            }
        }

        /// <summary>A queue comes and goes during the batch. It gets only messages that the queue "open" gets, too.</summary>
        private async Task VisitAsync()
        {
            string key = PublishModel.BindingKeyOf("open");
            await other.CallAsync(AmqpMethod.QueueDeclare, Ticket, "visitor", Bits(false), default(FieldTable));
            await other.CallAsync(AmqpMethod.QueueBind, Ticket, "visitor", "events", key, Bits(false), default(FieldTable));
            await other.CallAsync(AmqpMethod.QueueDelete, Ticket, "visitor", Bits(false));
        }
    }
}
