using CsCheck;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Http;
using static RaftMQ.Integration.Tests.Rules.RandomInput;
using static RaftMQ.Integration.Tests.Rules.RawChannel;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// One channel receives from a classic and a quorum queue, and settles in random ways, with or without transactions. After each
/// step, it has got exactly the deliveries that a model predicts. At the end, all APIs show the counts of the model.
/// </summary>
public sealed class AmqpSettlementTests
{
    private static readonly string[] QueueTypes = ["classic", "quorum"];

    private static readonly Gen<Verb> AnyVerb = Gen.Frequency<Verb>(
        (4, Verb.Get), (4, Verb.Consume), (1, Verb.Cancel), (4, Verb.Ack), (4, Verb.Nack), (2, Verb.Reject), (1, Verb.Recover),
        (3, Verb.Commit), (2, Verb.Rollback), (1, Verb.Reopen), (1, Verb.Purge));

    private static readonly Gen<Step> AnyStep = Gen.Select(
        AnyVerb, Gen.OneOf(QueueTypes), Gen.Int[0, 5], Gen.Bool, Gen.Bool, OneIn(6),
        (verb, queue, number, multiple, requeue, noAck) => new Step(verb, queue, number, multiple, requeue, noAck));

    private enum Verb
    {
        Get,
        Consume,
        Cancel,
        Ack,
        Nack,
        Reject,
        Recover,
        Commit,
        Rollback,
        Reopen,
        Purge,
    }

    private enum State
    {
        Ready,
        Held,
        Accepted,
        DeadLetter,
        Purged,
    }

    [Fact]
    public async Task Each_method_settles_exactly_the_deliveries_that_it_names()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        Gen<Input> inputs =
            Gen.Select(Gen.Bool, AnyStep.Array[1, 30], (hasTransactions, steps) => new Input(hasTransactions, steps));
        var queues = QueueTypes.Select(type => new
        {
            name = type,
            arguments = new Dictionary<string, object>
            {
                ["x-queue-type"] = type,
                ["x-max-failures"] = 0,
                ["x-dead-letter-exchange"] = "",
                ["x-dead-letter-routing-key"] = "dead",
            },
        });

        await inputs.CheckAsync(Effort.Of(quick: 10, gate: 15, full: 150), async input =>
        {
            await using FreshHost host = await FreshHost.CreateAsync(service, new { queues });
            using RawChannel channel = await host.ConnectAsync();
            var run = new Run(channel, input.HasTransactions);
            await run.BeginAsync();
            foreach (Step step in input.Steps)
            {
                await run.ExecuteAsync(step);
                await run.CompareDeliveriesAsync();
            }

            await run.CompareQueuesAsync(host);
        });
    }

    private sealed record Input(bool HasTransactions, Step[] Steps) : RandomInput;

    /// <param name="Number">The prefetch of a consumer, or which of the unsettled deliveries the step names.</param>
    private sealed record Step(Verb Verb, string Queue, int Number, bool Multiple, bool Requeue, bool NoAck);

    private sealed class Message(string queue, int number)
    {
        public string Queue => queue;

        public string Body { get; } = $"{queue} {number}";

        public State State { get; set; }

        public bool WasDelivered { get; set; }

        /// <summary>The consumer of the last delivery; null for <c>basic.get</c>.</summary>
        public Consumer? Consumer { get; set; }
    }

    /// <param name="Prefetch">0 for no limit.</param>
    private sealed record Consumer(string Tag, int Prefetch, bool NoAck);

    /// <summary>Executes each step on the broker and on the model. A queue has at most one consumer.</summary>
    private sealed class Run(RawChannel channel, bool hasTransactions)
    {
        private readonly Message[] _messages =
            [.. from queue in QueueTypes from number in Enumerable.Range(1, 9) select new Message(queue, number)];

        private readonly Dictionary<string, Consumer> _consumers = [];
        private readonly SortedDictionary<ulong, Message> _unsettled = [];
        private readonly List<(ulong Tag, Message Message, State Next)> _uncommitted = [];
        private int _lastConsumer;

        public async Task BeginAsync()
        {
            await channel.CallAsync(AmqpMethod.QueueDeclare, Ticket, "dead", Bits(false), default(FieldTable));
            Array.ForEach(_messages, message => channel.Publish("", message.Queue, message.Body));
            await SelectTransactionsAsync();
        }

        public Task ExecuteAsync(Step step) => step.Verb switch
        {
            Verb.Get => GetAsync(step),
            Verb.Consume when !_consumers.ContainsKey(step.Queue) => ConsumeAsync(step),
            Verb.Cancel when _consumers.Remove(step.Queue, out Consumer? consumer) =>
                channel.CallAsync(AmqpMethod.BasicCancel, consumer.Tag, Bits(false)),
            Verb.Ack or Verb.Nack or Verb.Reject when _unsettled.Count > 0 => SettleAsync(step),
            Verb.Recover => RecoverAsync(),
            Verb.Commit when hasTransactions => CommitAsync(),
            Verb.Rollback when hasTransactions => RollBackAsync(),
            Verb.Reopen => ReopenAsync(),
            Verb.Purge => PurgeAsync(step.Queue),
            _ => Task.CompletedTask,
        };

        /// <summary>The order of deliveries is defined only within each queue.</summary>
        public async Task CompareDeliveriesAsync()
        {
            var due = _consumers.ToDictionary(each => each.Value.Tag, each => new Queue<Message>(DueOf(each.Key, each.Value)));
            foreach (string queue in QueueTypes)
            {
                int dueCount = _consumers.TryGetValue(queue, out Consumer? consumer) ? due[consumer.Tag].Count : 0;
                (await CountReadyAsync(queue)).ShouldBe(In(queue, State.Ready).Count() - dueCount, queue);
            }

            while (due.Values.Any(messages => messages.Count > 0))
            {
                ServerMethod delivery = await channel.NextDeliveryAsync();
                Message expected = due[delivery.Name].Dequeue();
                OnDelivered(delivery, expected, _consumers[expected.Queue], _consumers[expected.Queue].NoAck);
            }

            channel.Pushed.ShouldBeEmpty();
        }

        public async Task CompareQueuesAsync(FreshHost host)
        {
            foreach (string queue in QueueTypes)
            {
                var counts = new QueueCounts(
                    Count(State.Ready), Count(State.Held), Delayed: 0, Parked: 0, _messages.Count(each => each.Queue == queue),
                    Count(State.Accepted), Count(State.Purged));

                // The node acknowledges for a consumer with no_ack only after it has sent the message.
                await Eventually.TrueAsync(
                    async () => await CountReadyAsync(queue) >= 0
                        && (await host.GetAsync($"/v1/queues/{queue}")).Number("acked") >= counts.Accepted,
                    () => $"{queue} has not reached {counts}");
                await counts.CompareWithAllApisAsync(host, queue);

                int Count(State state) => In(queue, state).Count();
            }

            (await host.JoinPagesAsync("/v1/queues/dead/messages", 100)).Texts("body").ShouldBe(
                _messages.Where(each => each.State == State.DeadLetter).Select(each => each.Body), ignoreOrder: true);
        }

        private IEnumerable<Message> In(string queue, State state) =>
            _messages.Where(message => message.Queue == queue && message.State == state);

        private IEnumerable<Message> DueOf(string queue, Consumer consumer) => consumer.Prefetch == 0 || consumer.NoAck
            ? In(queue, State.Ready)
            : In(queue, State.Ready).Take(consumer.Prefetch - In(queue, State.Held).Count(held => held.Consumer == consumer));

        /// <summary>The first declaration is a log entry, so lingering acknowledgements are stored with it.</summary>
        private async Task<int> CountReadyAsync(string queue)
        {
            const byte Passive = 1;
            const byte NoWait = 16;
            channel.Add(AmqpMethod.QueueDeclare, Ticket, "dead", NoWait, default(FieldTable));
            return (int)(await channel.CallAsync(AmqpMethod.QueueDeclare, Ticket, queue, Passive, default(FieldTable))).Messages;
        }

        private void OnDelivered(ServerMethod delivery, Message expected, Consumer? consumer, bool noAck)
        {
            (delivery.Body, delivery.IsRedelivered).ShouldBe((expected.Body, expected.WasDelivered));
            expected.WasDelivered = true;
            expected.Consumer = consumer;
            expected.State = noAck ? State.Accepted : State.Held;
            if (!noAck)
            {
                _unsettled.Add(delivery.Tag, expected);
            }
        }

        private async Task GetAsync(Step step)
        {
            ServerMethod reply = await channel.CallAsync(AmqpMethod.BasicGet, Ticket, step.Queue, Bits(step.NoAck));
            Message? expected = In(step.Queue, State.Ready).FirstOrDefault();
            reply.Method.ShouldBe(expected is null ? AmqpMethod.BasicGetEmpty : AmqpMethod.BasicGetOk);
            if (expected is not null)
            {
                OnDelivered(reply, expected, consumer: null, step.NoAck);
            }
        }

        private async Task ConsumeAsync(Step step)
        {
            var consumer = new Consumer($"consumer {++_lastConsumer}", step.Number, step.NoAck);
            _consumers.Add(step.Queue, consumer);
            await channel.CallAsync(AmqpMethod.BasicQos, 0u, (ushort)consumer.Prefetch, Bits(false));
            await channel.CallAsync(
                AmqpMethod.BasicConsume, Ticket, step.Queue, consumer.Tag, Bits(false, step.NoAck), default(FieldTable));
        }

        private Task SettleAsync(Step step)
        {
            bool isMultiple = step.Multiple && step.Verb != Verb.Reject;

            // With "multiple", the tag 0 stands for all deliveries.
            ulong tag = isMultiple && step.Number == 5 ? 0 : _unsettled.Keys.ElementAt(step.Number % _unsettled.Count);
            (AmqpMethod method, byte flags) = step.Verb switch
            {
                Verb.Ack => (AmqpMethod.BasicAck, Bits(isMultiple)),
                Verb.Nack => (AmqpMethod.BasicNack, Bits(isMultiple, step.Requeue)),
                _ => (AmqpMethod.BasicReject, Bits(step.Requeue)),
            };
            channel.Add(method, tag, flags);
            State givenUp = step.Requeue ? State.Ready : State.DeadLetter;
            ulong[] tags = isMultiple ? [.. _unsettled.Keys.Where(each => each <= tag || tag == 0)] : [tag];
            foreach (ulong named in tags)
            {
                _uncommitted.Add((named, _unsettled[named], step.Verb == Verb.Ack ? State.Accepted : givenUp));
                _unsettled.Remove(named);
            }

            return hasTransactions ? Task.CompletedTask : CommitAsync();
        }

        private Task CommitAsync()
        {
            _uncommitted.ForEach(settled => settled.Message.State = settled.Next);
            _uncommitted.Clear();
            return hasTransactions ? channel.CallAsync(AmqpMethod.TxCommit) : Task.CompletedTask;
        }

        private async Task RollBackAsync()
        {
            await channel.CallAsync(AmqpMethod.TxRollback);
            ForgetUncommitted();
        }

        private async Task RecoverAsync()
        {
            await channel.CallAsync(AmqpMethod.BasicRecover, Bits(true));
            RequeueUnsettled();
        }

        private async Task ReopenAsync()
        {
            await channel.ReopenAsync();
            await SelectTransactionsAsync();
            ForgetUncommitted();
            RequeueUnsettled();
            _consumers.Clear();
        }

        private async Task PurgeAsync(string queue)
        {
            List<Message> ready = [.. In(queue, State.Ready)];
            (await channel.CallAsync(AmqpMethod.QueuePurge, Ticket, queue, Bits(false))).Messages.ShouldBe((uint)ready.Count);
            ready.ForEach(message => message.State = State.Purged);
        }

        private Task SelectTransactionsAsync() => hasTransactions ? channel.CallAsync(AmqpMethod.TxSelect) : channel.SyncAsync();

        private void ForgetUncommitted()
        {
            _uncommitted.ForEach(settled => _unsettled.Add(settled.Tag, settled.Message));
            _uncommitted.Clear();
        }

        private void RequeueUnsettled()
        {
            _unsettled.Values.ToList().ForEach(message => message.State = State.Ready);
            _unsettled.Clear();
        }
    }
}
