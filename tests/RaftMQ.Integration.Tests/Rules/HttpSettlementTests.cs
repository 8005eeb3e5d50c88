using System.Text.Json;
using CsCheck;
using RaftMQ.Testing.Http;
using static RaftMQ.Integration.Tests.Rules.RandomInput;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// A client of <c>/v1</c> publishes, receives and settles in random ways while time passes, also with old receipts. It sends
/// some requests twice with one idempotency key. Each response is that of a model. At the end, all APIs show its counts.
/// </summary>
public sealed class HttpSettlementTests
{
    private const string Queue = "/v1/queues/jobs";
    private const int MaxFailures = 2;
    private const int WaitMs = 10_000;

    private static readonly Gen<Verb> AnyVerb = Gen.Frequency<Verb>(
        (3, Verb.Publish), (5, Verb.Receive), (5, Verb.Settle), (2, Verb.SettleInTransaction), (3, Verb.Wait), (1, Verb.Redrive),
        (1, Verb.Purge));

    private static readonly Gen<Step> AnyStep = Gen.Select(
        AnyVerb, Gen.OneOf("accept", "extend", "release", "fail", "reject"), Gen.Int[0, 9].Array[1, 3],
        Gen.OneOf(0, 5_000, 15_000), OneIn(4), OneIn(3),
        (verb, outcome, places, durationMs, flag, isRepeated) => new Step(verb, outcome, places, durationMs, flag, isRepeated));

    private enum Verb
    {
        Publish,
        Receive,
        Settle,
        SettleInTransaction,
        Wait,
        Redrive,
        Purge,
    }

    private enum State
    {
        Ready,
        Held,
        Delayed,
        Parked,
        Accepted,
        Purged,
    }

    [Fact]
    public async Task Each_receipt_gets_its_own_result_and_a_repeated_request_has_no_further_effect()
    {
        await using Service service = await FreshHost.StartBrokerAsync();

        Gen<Input> inputs = AnyStep.Array[1, 30].Select(steps => new Input(steps));
        await inputs.CheckAsync(Effort.Of(quick: 9, gate: 12, full: 125), async input =>
        {
            await using FreshHost host = await FreshHost.CreateAsync(service);
            await host.PutAsync(Queue, new { maxFailures = MaxFailures, retryDelayMs = 0, isolatePoison = false });
            var run = new Run(service, host);
            await run.ExecuteAsync(new Step(Verb.Publish, "", new int[5], 0, false, false));
            foreach (Step step in input.Steps)
            {
                await run.ExecuteAsync(step);
                QueueCounts.Of(await host.GetAsync(Queue)).ShouldBe(run.Counts, $"after {step}");
            }

            await run.Counts.CompareWithAllApisAsync(host, "jobs");
        });
    }

    private sealed record Input(Step[] Steps) : RandomInput;

    /// <param name="Places">The receipts to settle, from the newest. Other steps handle one message for each place.</param>
    /// <param name="DurationMs">The delay or the visibility timeout; 0 for the default.</param>
    /// <param name="Flag">Whether a receive accepts at once, and whether a purge includes parked messages.</param>
    private sealed record Step(Verb Verb, string Outcome, int[] Places, int DurationMs, bool Flag, bool IsRepeated) : RandomInput
    {
        internal int? GivenMs => DurationMs == 0 ? null : DurationMs;

        internal int TimeoutMs => GivenMs ?? 30_000;
    }

    private sealed class Message(string body)
    {
        public string Body => body;

        public State State { get; set; }

        /// <summary>When the delay or the visibility timeout ends.</summary>
        public long UntilMs { get; set; }

        public int Failures { get; set; }

        /// <summary>The receipt of the last delivery.</summary>
        public string? Receipt { get; set; }
    }

    /// <summary>Executes each step on the broker and on the model.</summary>
    private sealed class Run(Service service, FreshHost host)
    {
        private readonly List<Message> _messages = [];
        private readonly Stack<(string Text, Message Message)> _receipts = [];
        private long _nowMs;
        private int _lastKey;

        public QueueCounts Counts => new(
            In(State.Ready).Count, In(State.Held).Count, In(State.Delayed).Count, In(State.Parked).Count, _messages.Count,
            In(State.Accepted).Count, In(State.Purged).Count);

        public Task ExecuteAsync(Step step) => step.Verb switch
        {
            Verb.Publish => PublishAsync(step),
            Verb.Receive => ReceiveAsync(step),
            Verb.Settle or Verb.SettleInTransaction => SettleAsync(step),
            Verb.Wait => WaitAsync(),
            Verb.Redrive => RedriveAsync(step),
            _ => PurgeAsync(step),
        };

        /// <summary>Null if the receipt is that of the last delivery, but the message is no longer held.</summary>
        private static string? ResultOf((string Text, Message Message) receipt) => receipt.Message switch
        {
            { State: State.Accepted or State.Purged } => "gone",
            var message when message.Receipt != receipt.Text => "stale",
            { State: State.Held } => "done",
            _ => null,
        };

        private List<Message> In(params State[] states) => _messages.FindAll(message => states.Contains(message.State));

        private async Task<Reply> PostAsync(Step step, string path, object? body = null)
        {
            string? key = step.IsRepeated ? $"{host.Name}-{++_lastKey}" : null;
            Reply reply = await host.TryAsync(HttpMethod.Post, path, body, key);
            if (step.IsRepeated)
            {
                Reply again = await host.TryAsync(HttpMethod.Post, path, body, key);
                (again.Status, again.Body.Replace("\"duplicate\":true", "\"duplicate\":false", StringComparison.Ordinal))
                    .ShouldBe((reply.Status, reply.Body));
            }

            return reply;
        }

        private async Task PublishAsync(Step step)
        {
            List<Message> added = [.. step.Places.Select((_, place) => new Message($"m{_messages.Count + place}"))];
            var messages = added.Select(message => new { body = message.Body, delayMs = step.GivenMs });
            (await PostAsync(step, $"{Queue}/messages", new { messages })).Status.ShouldBe(200);
            added.ForEach(message => Requeue(message, step.DurationMs));
            _messages.AddRange(added);
        }

        private async Task ReceiveAsync(Step step)
        {
            var request = new
            {
                maxMessages = step.Places.Length,
                visibilityTimeoutMs = step.Flag ? null : step.GivenMs,
                autoAccept = step.Flag,
            };

            // With a key, autoAccept would keep the messages for a retry.
            Step sent = step with { IsRepeated = step.IsRepeated && !request.autoAccept };
            JsonElement[] received = (await PostAsync(sent, $"{Queue}/receive", request)).Json.Items("messages");

            Message[] expected = [.. In(State.Ready).Take(request.maxMessages)];
            received.Select(each => (each.Text("body")!, (int)each.Number("failures"), each.Flag("redelivered")))
                .ShouldBe(expected.Select(message => (message.Body, message.Failures, message.Receipt is not null)));
            foreach ((Message message, JsonElement delivery) in expected.Zip(received))
            {
                message.State = request.autoAccept ? State.Accepted : State.Held;
                message.UntilMs = _nowMs + step.TimeoutMs;
                message.Receipt = delivery.Text("receipt")!;
                _receipts.Push((message.Receipt, message));
            }

            // With autoAccept, the node accepts the messages only after it has sent the response.
            await Eventually.TrueAsync(
                async () => !request.autoAccept || (await host.GetAsync(Queue)).Number("acked") >= Counts.Accepted,
                () => $"the queue has not reached {Counts}");
        }

        private async Task SettleAsync(Step step)
        {
            (string Text, Message Message)[] usable = [.. _receipts.Where(receipt => ResultOf(receipt) is not null)];
            if (usable.Length == 0)
            {
                return;
            }

            (string Text, Message Message)[] chosen =
                [.. step.Places.Select(place => usable[place % usable.Length]).DistinctBy(receipt => receipt.Message)];
            string?[] results = [.. chosen.Select(ResultOf)];
            bool isAtomic = step.Verb == Verb.SettleInTransaction;
            var settle = new
            {
                queue = isAtomic ? "jobs" : null,
                outcome = step.Outcome,
                receipts = chosen.Select(receipt => receipt.Text),
                delayMs = step.Outcome is "release" or "fail" ? step.GivenMs : null,
                visibilityTimeoutMs = step.Outcome == "extend" ? step.GivenMs : null,
            };
            bool mayBeGone = step.Outcome == "accept" && !isAtomic;
            bool succeeds = results.All(result => result == "done" || (result == "gone" && mayBeGone));

            // A request is remembered with its key only if it has settled all its messages.
            Step sent = step with { IsRepeated = step.IsRepeated && results.All(result => result == "done") };
            Reply reply = await (isAtomic
                ? PostAsync(sent, "/v1/transactions", new { settle = new[] { settle } })
                : PostAsync(sent, $"{Queue}/settle", settle));

            reply.Json.Text("code").ShouldBe(succeeds ? null : "stale-receipt");
            if (!isAtomic)
            {
                reply.Json.Items("results").Select(result => result.GetString()).ShouldBe(results);
            }

            chosen.Where((_, place) => results[place] == "done" && (succeeds || !isAtomic)).ToList()
                .ForEach(receipt => Settle(receipt.Message, step));
        }

        private void Settle(Message message, Step step)
        {
            switch (step.Outcome)
            {
                case "accept":
                    message.State = State.Accepted;
                    break;
                case "extend":
                    message.UntilMs = _nowMs + step.TimeoutMs;
                    break;
                case "release":
                    Requeue(message, step.DurationMs);
                    break;
                case "fail":
                    Fail(message, step.DurationMs);
                    break;
                default:
                    message.State = State.Parked;
                    break;
            }
        }

        private async Task WaitAsync()
        {
            await service.SkipTimeAsync(WaitMs);
            _nowMs += WaitMs;
            In(State.Delayed).FindAll(message => message.UntilMs <= _nowMs).ForEach(message => Requeue(message, 0));
            In(State.Held).FindAll(message => message.UntilMs <= _nowMs).ForEach(message => Fail(message, 0));
        }

        private async Task RedriveAsync(Step step)
        {
            (await PostAsync(step, $"{Queue}/redrive")).Json.Number("messages").ShouldBe(In(State.Parked).Count);
            foreach (Message message in In(State.Parked))
            {
                message.State = State.Ready;
                message.Failures = 0;
            }
        }

        private async Task PurgeAsync(Step step)
        {
            List<Message> purged = step.Flag ? In(State.Ready, State.Delayed, State.Parked) : In(State.Ready, State.Delayed);
            (await PostAsync(step, $"{Queue}/purge{(step.Flag ? "?parked=true" : "")}")).Json.Number("messages")
                .ShouldBe(purged.Count);
            purged.ForEach(message => message.State = State.Purged);
        }

        private void Requeue(Message message, int delayMs)
        {
            message.State = delayMs == 0 ? State.Ready : State.Delayed;
            message.UntilMs = _nowMs + delayMs;
        }

        private void Fail(Message message, int delayMs)
        {
            Requeue(message, delayMs);
            message.Failures++;
            message.State = message.Failures == MaxFailures ? State.Parked : message.State;
        }
    }
}
