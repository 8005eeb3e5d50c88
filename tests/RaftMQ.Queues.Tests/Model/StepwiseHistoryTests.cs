using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Tests.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>
/// Random histories with the smallest budgets, so that each job that takes several entries is caught halfway. A snapshot is
/// checked and restored after every entry, and the restored engine must apply the next entry exactly as the original does.
/// </summary>
public sealed class StepwiseHistoryTests
{
    private const int Entries = 60;

    private enum Halfway
    {
        ExchangeCleanup,
        PolicyChangeDuringCleanup,
        QueueBindingCleanup,
        QueueMessageCleanup,
        VirtualHostCleanup,
        VirtualHostPolicyCleanup,
        Purge,
        Redrive,
        DueMessages,
        DeadLetters,
    }

    [Fact]
    public void A_snapshot_can_be_restored_in_the_middle_of_every_job() => Run(Effort.Of(quick: 8, gate: 40, full: 400));

    [Fact(Explicit = true)]
    public void A_snapshot_can_be_restored_in_twenty_thousand_histories() => Run(20_000);

    private static void Run(int seeds)
    {
        HashSet<Halfway> reached = [];
        for (int seed = 0; seed < seeds; seed++)
        {
            var history = new History(seed, reached);
            Exception? failure = Record.Exception(history.Run);
            Assert.True(failure is null, failure is null ? "" : $"seed {seed}: {failure}\n{string.Join('\n', history.Steps)}");
        }

        Enum.GetValues<Halfway>().Except(reached).ShouldBeEmpty();
    }

    private sealed class History(int seed, HashSet<Halfway> reached)
    {
        private static readonly string[] Queues = ["a", "b", "c"];
        private static readonly string[] Exchanges = ["x", "y"];

        private readonly RandomChoices _random = new(seed);
        private readonly EngineInvariants _invariants = new();
        private readonly QueueEngine _engine = new();
        private readonly uint _host = (uint)(seed % 2);

        // The generator of ordinary requests needs a model. The model removes all bindings at once, so it follows its own engine.
        private readonly QueueEngine _engineOfModel = new();
        private readonly ModelEngine _model = new();
        private QueueEngine _restored = new();
        private long _nowMs = 1_000_000;

        public List<HistoryStep> Steps { get; } = [];

        public void Run()
        {
            var ordinary = new RandomRequests(_random, new RandomTopology(seed, _random, _model), _model);
            var limits = new EngineLimits { WorkPerRequest = 1, WorkPerMessage = 0, WorkPerAdvance = 4, MaxMessagesPerPurge = 1 };
            Apply(HistoryStep.Alone(new OpenRun(1, 0, 1)));
            Send([new CreateVirtualHost(Utf8Text.Of("h")), .. Queues.Select(Declare), .. Exchanges.SelectMany(DeclareAndUse)]);
            Send(new ChangeLimits(LimitChanges.To(limits with { MaxWorkPerEntry = _random.Pick(100, 600_000) })));
            for (int i = 0; i < Entries; i++)
            {
                ordinary.RememberReceipts();
                if (_random.OneIn(4))
                {
                    Apply(HistoryStep.Alone(default(AdvanceTime), _random.Next(10)));
                }
                else if (_random.OneIn(4))
                {
                    Apply(new HistoryStep(0, Run: 1, 0, [ordinary.Next(run: 1)]));
                }
                else
                {
                    Send(NextJob());
                }
            }
        }

        private IOperation[] NextJob()
        {
            string queue = _random.Pick(Queues);
            string exchange = _random.Pick(Exchanges);
            var name = QueueName.Of(queue, _host);
            return _random.Next(12) switch
            {
                0 => [new DeleteExchange(_host, Utf8Text.Of(exchange)) { DeletesMessages = _random.OneIn(2) }],
                1 => [new DeleteQueue(name)],
                2 => [new DeletePolicy(_host, Utf8Text.Of(_random.Pick(exchange, exchange, queue)))],
                3 => [PolicyFor(_random.Pick(exchange, queue))],
                4 => [new PurgeQueue(name)],
                5 => [new RedriveQueue(name) { ToSource = _random.OneIn(2) }],
                6 => [new Receive(name, 3, 1)],
                7 when _random.OneIn(3) => [new DeleteVirtualHost(Utf8Text.Of("h"))],
                8 or 9 => [Declare(queue)],
                _ => DeclareAndUse(exchange),
            };
        }

        private IOperation Declare(string queue) => new DeclareQueue(QueueName.Of(queue, _host), QueueSettings.Default with
        {
            MaxFailures = 1,
            TimeToLiveMs = _random.Pick<long?>(null, 5),
            DeadLetters = _random.Pick(null, DeadLetterTarget.Queue("c"), new(Utf8Text.Of("y"), null)),
        });

        private IOperation[] DeclareAndUse(string exchange)
        {
            var name = Utf8Text.Of(exchange);
            var settings = new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = exchange == "x", AutoDelete = seed % 3 == 0 };
            byte[] delay = new MessageProperties { Headers = FieldTable.Of([new("x-delay", 5L)]) }.Encode();
            var publish = new Publish(new MessageContent(name.Bytes, default, default) { Properties = delay });
            return
            [
                PolicyFor(exchange),
                new DeclareExchange(_host, name, settings),
                .. Queues.Select(IOperation (queue) => new Bind(_host, name, Utf8Text.Of(queue), default)),
                new Bind(_host, name, Utf8Text.Of(_random.Pick(Exchanges)), default) { ToExchange = true },
                .. Enumerable.Repeat<IOperation>(publish with { VirtualHost = _host }, 3),
            ];
        }

        private SetPolicy PolicyFor(string name) => new(Written.Policy(
            _random.Pick("max-length=2", "alternate-exchange=y"), _random.Pick($"^{name}$", $"^{name}$", "."),
            priority: _random.Next(3), name: name, host: _host));

        private void Send(params IOperation[] operations) =>
            Apply(new HistoryStep(0, Run: 1, 0, [.. operations.Select(each => Request.Encode(each, []))]), operations[0]);

        private void Apply(HistoryStep step, IOperation? first = null)
        {
            Steps.Add(step);
            _nowMs += step.WaitMs;
            CommittedEntry ofModel = EntryFor(_engineOfModel, step);
            var results = new EngineResults();
            _engineOfModel.Apply(ofModel, results);
            _model.Apply(ofModel, results);

            CommittedEntry entry = EntryFor(_engine, step);
            _invariants.BeforeEntry(_engine);
            results = ApplyWithSmallestBudget(_engine, entry);
            EngineResults ofRestored = ApplyWithSmallestBudget(_restored, entry);
            ofRestored.Requests.ShouldBe(results.Requests);
            ofRestored.Deliveries.ShouldBe(results.Deliveries);
            ofRestored.Work.ShouldBe(results.Work);
            _restored = _invariants.AfterEntry(_engine, entry.Payload, results, _restored);
            reached.UnionWith(Enum.GetValues<Halfway>().Where(job => IsHalfway(job, _engine.State, first, results.Requests[0])));
        }

        private CommittedEntry EntryFor(QueueEngine engine, HistoryStep step)
        {
            ulong batch = engine.FindRun(step.Run)?.LastBatch + 1 ?? 0;
            return new(engine.LastIndex + 1, _nowMs, HistoryStep.Pack(new BatchWriter(), step.Requests, step.Run, batch));
        }

        private static EngineResults ApplyWithSmallestBudget(QueueEngine engine, CommittedEntry entry)
        {
            var results = new EngineResults();
            engine.State.Topology.RemovalBudgetBytes = Footprint.Binding;
            engine.Apply(entry, results);
            return results;
        }

        /// <param name="operation">The first operation of the entry; null for AdvanceTime and for ordinary requests.</param>
        private static bool IsHalfway(Halfway job, EngineState state, IOperation? operation, RequestResult result) => job switch
        {
            Halfway.ExchangeCleanup => state.Topology.Deleted.Count > 0,
            Halfway.PolicyChangeDuringCleanup => operation is DeletePolicy deleted && result.Refusal == Refusal.None
                && state.Topology.Deleted.Any(exchange => exchange.Name == deleted.Policy),
            Halfway.QueueBindingCleanup => state.Queues.PendingCleanup.Any(queue => queue.Bindings.Count > 0),
            Halfway.QueueMessageCleanup => state.Queues.PendingCleanup.Any(queue => queue.Messages.Count > 0),
            Halfway.VirtualHostCleanup => state.VirtualHosts.FirstDeleted is not null,
            Halfway.VirtualHostPolicyCleanup => state.VirtualHosts.FirstDeleted is { } host
                && state.Topology.FirstExchangeOf(host) is null && state.Policies.FirstOf(host.Id) is not null,
            Halfway.Purge => operation is PurgeQueue && !result.Purged.IsComplete,
            Halfway.Redrive => operation is RedriveQueue && !result.Purged.IsComplete,
            Halfway.DueMessages => state.Queues.InOrder.Any(queue => queue.IsDelayQueue && queue.NextDeadlineMs <= state.NowMs),
            Halfway.DeadLetters => state.Queues.InOrder.Any(queue => queue.Messages.DeadLetters > 0),
            _ => throw new ArgumentOutOfRangeException(nameof(job)),
        };
    }
}
