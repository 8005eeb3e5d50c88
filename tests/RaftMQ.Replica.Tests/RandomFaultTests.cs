using System.Text;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// Replicas suffer crashes, partitions, lost messages, stalled disks and torn writes, and clients retry. Afterwards no message is
/// missing, and replicas with the same applied index have the same state.
/// </summary>
public sealed class RandomFaultTests
{
    private const int Ticks = 1_500;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Effort.Of(quick: 2, gate: 6, full: 60))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Nothing_acknowledged_is_lost_and_nothing_is_delivered_twice(int seed)
    {
        var cluster = new TestCluster(seed, nodes: seed % 3 == 0 ? 5 : 3);
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        var storm = new Storm(cluster);

        for (int tick = 0; tick < Ticks; tick++)
        {
            storm.Blow();
            cluster.Pass();
            storm.CollectResults();
            storm.CheckStates();
        }

        storm.Calm();
        storm.Account();
    }

    private sealed class Storm(TestCluster cluster)
    {
        private readonly List<(PendingOperation Request, string? Published)> _open = [];
        private readonly HashSet<string> _acknowledged = [];
        private readonly Dictionary<string, RequestOutcome> _refused = [];
        private readonly HashSet<string> _unknown = [];
        private readonly List<string> _popped = [];
        private readonly Dictionary<ulong, ulong> _stateHashes = [];
        private int _unknownPops;
        private int _sent;

        public void Blow()
        {
            Random random = cluster.Random;
            cluster.Loss = random.Next(400) == 0 ? random.NextDouble() * 0.3 : random.Next(200) == 0 ? 0 : cluster.Loss;
            int nodes = cluster.Nodes.Count();
            int down = nodes - cluster.Running.Count();
            if (random.Next(150) == 0 && down < (nodes - 1) / 2)
            {
                Any(cluster.Running).Kill();
            }

            if (random.Next(60) == 0 && down > 0)
            {
                Any(cluster.Nodes.Where(node => !node.IsRunning)).Start();
            }

            if (random.Next(300) == 0)
            {
                cluster.Isolate(Any(cluster.Nodes).Id);
            }

            if (random.Next(120) == 0)
            {
                cluster.Heal();
            }

            if (random.Next(50) == 0)
            {
                Any(cluster.Nodes).DiskIsHeld = random.Next(3) == 0;
            }

            if (random.Next(3) == 0)
            {
                SendRequest(random);
            }
        }

        public void CollectResults()
        {
            _open.RemoveAll(Collected);
            foreach (TestNode node in cluster.Nodes.Where(node => !node.IsRunning))
            {
                // The clients of a killed node get no response, so their outcomes are unknown.
                _open.RemoveAll(open => (uint)open.Request.Owner! == node.Id && Abandon(open));
            }
        }

        public void CheckStates()
        {
            foreach (TestNode node in cluster.Running)
            {
                ulong applied = node.Replica.AppliedIndex.Value;
                ulong hash = node.Replica.Machine.StateHash;
                if (!_stateHashes.TryAdd(applied, hash))
                {
                    _stateHashes[applied].ShouldBe(hash, $"the state at index {applied} on node {node.Id}");
                }
            }
        }

        public void Calm()
        {
            cluster.Heal();
            cluster.Loss = 0;
            foreach (TestNode node in cluster.Nodes)
            {
                node.DiskIsHeld = false;
            }

            cluster.StartAll();
            cluster.Settle();
            cluster.Until(() => cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
            cluster.Until(() => _open.TrueForAll(open => open.Request.HasEnded));
            CollectResults();
            while (true)
            {
                OperationResult popped = cluster.Do(1, Ask.Pop("orders"));
                popped.Outcome.ShouldBe(RequestOutcome.Replied);
                if (popped.Messages.Count == 0)
                {
                    break;
                }

                _popped.Add(popped.Text());
            }
        }

        public void Account()
        {
            _popped.Count.ShouldBe(_popped.Distinct().Count(), "a message was handed out twice");
            foreach (string body in _popped.Where(body => !_acknowledged.Contains(body) && !_unknown.Contains(body)))
            {
                _refused.ShouldNotContainKey(
                    body,
                    _refused.TryGetValue(body, out RequestOutcome outcome) ? outcome.ToString() : "never sent");
            }

            int lost = _acknowledged.Except(_popped).Count();
            lost.ShouldBeLessThanOrEqualTo(
                _unknownPops,
                "acknowledged messages are popped, or taken by a pop whose outcome is unknown");
            _acknowledged.Count.ShouldBeGreaterThan(20);
            (_acknowledged.Count + _refused.Count + _unknown.Count).ShouldBe(_sent);
        }

        private void SendRequest(Random random)
        {
            if (!cluster.Running.Any())
            {
                return;
            }

            uint node = Any(cluster.Running).Id;
            bool pops = random.Next(3) == 0;
            string key = random.Next(2) == 0 ? "key-" + random.Next() : "";
            string body = "message-" + _sent;
            PendingOperation request = cluster.Submit(
                node,
                pops
                    ? Ask.Pop("orders", key)
                    : Ask.Publish("orders", Encoding.UTF8.GetBytes(body), key));
            request.Owner = node;
            _sent += pops ? 0 : 1;
            _open.Add((request, pops ? null : body));
        }

        private bool Collected((PendingOperation Request, string? Published) open)
        {
            if (!open.Request.HasEnded)
            {
                return false;
            }

            OperationResult result = open.Request.Result;
            if (open.Published is null)
            {
                if (result.Messages.Count > 0)
                {
                    _popped.Add(result.Text());
                }
                else if (result.Outcome == RequestOutcome.OutcomeUnknown)
                {
                    _unknownPops++;
                }
            }
            else
            {
                if (result.IsDone() || result.Outcome == RequestOutcome.OutcomeUnknown)
                {
                    (result.IsDone() ? _acknowledged : _unknown).Add(open.Published);
                }
                else
                {
                    _refused.Add(open.Published, result.Outcome);
                }
            }

            return true;
        }

        private bool Abandon((PendingOperation Request, string? Published) open)
        {
            if (open.Published is null)
            {
                _unknownPops++;
            }
            else
            {
                _unknown.Add(open.Published);
            }

            return true;
        }

        private TestNode Any(IEnumerable<TestNode> nodes)
        {
            TestNode[] all = [.. nodes];
            return all[cluster.Random.Next(all.Length)];
        }
    }
}
