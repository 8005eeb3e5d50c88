using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>A consumer changes its credit and window, drains and settles at random, and rarely waits for the effect.</summary>
public sealed class RandomConsumerTests() : Amqp10Test(nodes: 3)
{
    private const int Messages = 60;

    [Fact]
    public Task No_message_is_lost_repeated_or_reordered_and_none_exceeds_the_credit_or_the_window() =>
        RunAsync(seeds: Effort.Of(quick: 3, gate: 12, full: 1_000));

    [Fact, Slow]
    public async Task The_same_holds_while_the_leader_changes()
    {
        Task run = RunAsync(seeds: Effort.Of(gate: 6, full: 300));
        for (uint changes = 1; !run.IsCompleted; changes++)
        {
            var next = new LeadershipTransfer(new NodeId(1 + (changes % 3)));
            await Cluster.QueuesOf(Cluster.Leader ?? 1).ChangeAsync(next, default);
            await Eventually.PauseAsync();
        }

        await run;
    }

    private async Task RunAsync(int seeds)
    {
        for (int seed = 0; seed < seeds; seed++)
        {
            var random = new Random(seed);
            (string, object?)[] quorum = [("x-queue-type", "quorum"), ("x-delivery-limit", 1_000)];
            await DeclareAsync($"q{seed}", seed % 2 == 0 ? [] : quorum);
            RawAmqp10Client client = await OpenAsync(("max-frame-size", 512));
            RawSession session = await client.BeginAsync(("incoming-window", 0));
            RawLink link = await session.AttachReceiverAsync($"/queues/q{seed}", ("snd-settle-mode", seed % 3 == 2 ? 1 : 0));
            var consumer = new Consumer(link, random);
            RawSession publishing = await Client.BeginAsync();
            RawLink sender = await publishing.SenderAsync($"/queues/q{seed}");

            string[] texts = [.. Numbers(1, Messages).Select(text => text.PadRight(random.Next(3) * 500))];
            Task published = sender.PublishAllAsync(texts);
            Exception? failure = await Record.ExceptionAsync(consumer.RunAsync);

            failure.ShouldBeNull($"seed {seed}:\n{string.Join('\n', consumer.History.TakeLast(40))}");
            await published;
            await WhenCountsAsync(ready: 0, unacked: 0, $"q{seed}");
            await publishing.EndAsync();
            await client.CloseAsync();
        }
    }

    /// <summary>
    /// The model. Frames are on their way while a limit falls. So the highest limit applies until the server has replied to a
    /// later <c>echo</c> or <c>drain</c>.
    /// </summary>
    private sealed class Consumer(RawLink link, Random random)
    {
        private readonly RawSession _session = link.Session;
        private readonly Dictionary<uint, int> _unsettled = [];
        private readonly HashSet<int> _returned = [];
        private readonly List<byte> _payload = [];
        private int _newest;
        private int _finished;
        private uint _deliveryId;
        private uint _creditEnd;
        private uint _windowEnd;
        private uint _lastWindowEnd;

        public List<string> History { get; } = [];

        public async Task RunAsync()
        {
            while (_finished < Messages)
            {
                await (random.Next(6) switch
                {
                    0 => FlowAsync(random.Next(12), random.Next(6)),
                    1 => RoundTripAsync("echo"),
                    2 => RoundTripAsync("drain"),
                    _ => SettleAsync(),
                });
            }

            (_newest, _returned.Count, _unsettled.Count).ShouldBe((Messages, 0, 0));
        }

        private Task FlowAsync(int credit, int window, params (string, object?)[] fields)
        {
            History.Add($"flow: count {link.DeliveryCount}, credit {credit}, window {window} {string.Join(' ', fields)}");
            _creditEnd = Math.Max(_creditEnd, link.DeliveryCount + (uint)credit);
            SetWindow(window);
            return link.FlowAsync((uint)credit, fields);
        }

        private void SetWindow(int window)
        {
            _session.IncomingWindow = (uint)window;
            _lastWindowEnd = _session.NextIncomingId + (uint)window;
            _windowEnd = Math.Max(_windowEnd, _lastWindowEnd);
        }

        private async Task RoundTripAsync(string flag)
        {
            int credit = random.Next(8);
            uint creditEnd = link.DeliveryCount + (uint)credit;
            await FlowAsync(credit, random.Next(1, 6), (flag, true));
            RawFrame frame;
            while ((frame = await _session.NextAsync(link.Owns)).Body!.Name == "transfer")
            {
                OnTransfer(frame);
                if (_session.NextIncomingId >= _lastWindowEnd)
                {
                    SetWindow(random.Next(1, 6));
                    await _session.FlowAsync();
                }
            }

            History.Add($"{frame}");
            uint count = frame.Body.Number("delivery-count");
            count.ShouldBe(flag == "drain" ? Math.Max(creditEnd, link.DeliveryCount) : link.DeliveryCount);
            frame.Body.Number("link-credit").ShouldBe(Math.Max(creditEnd, count) - count);
            link.DeliveryCount = count;
            _creditEnd = creditEnd;
            _windowEnd = Math.Max(_lastWindowEnd, Math.Min(_windowEnd, _session.NextIncomingId + 5));
        }

        private void OnTransfer(RawFrame frame)
        {
            History.Add($"{frame}");
            _session.NextIncomingId.ShouldBeLessThanOrEqualTo(_windowEnd);
            if (_payload.Count == 0)
            {
                _deliveryId = frame.Body!.Number("delivery-id");
                (++link.DeliveryCount).ShouldBeLessThanOrEqualTo(_creditEnd);
            }

            _payload.AddRange(frame.Payload);
            if (frame.Body!.Is("more"))
            {
                return;
            }

            var message = new RawMessage([.. _payload]);
            int number = int.Parse(message.Text, System.Globalization.CultureInfo.InvariantCulture);
            History.Add($"message {number}");
            _payload.Clear();
            bool isReturned = _returned.Remove(number);
            number.ShouldBe(isReturned ? number : ++_newest);
            message.Header.Is("first-acquirer").ShouldBe(!isReturned);
            if (frame.Body.Is("settled"))
            {
                _finished++;
            }
            else
            {
                _unsettled.Add(_deliveryId, number);
            }
        }

        private Task SettleAsync()
        {
            uint[] ids = [.. _unsettled.Keys.Order().Skip(random.Next(2)).Take(random.Next(1, 4))];
            if (ids.Length == 0)
            {
                return Task.CompletedTask;
            }

            string outcome = random.GetItems(["accepted", "accepted", "rejected", "released", "modified"], 1)[0];
            History.Add($"{outcome}: {string.Join(' ', ids.Select(id => _unsettled[id]))}");
            bool returns = outcome is "released" or "modified";
            _returned.UnionWith(returns ? ids.Select(id => _unsettled[id]) : []);
            _finished += returns ? 0 : ids.Length;
            Array.ForEach(ids, id => _unsettled.Remove(id));
            return _session.SettleAsync(ids[0], new Composite(outcome), ("last", ids[^1]));
        }
    }
}
