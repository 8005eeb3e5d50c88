using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>
/// Some nodes and one log, without Raft. Whatever Raft allows happens at random: messages are lost or arrive twice, a new leader
/// lacks entries that were not committed, processes end.
/// </summary>
internal sealed class BatchCluster
{
    public const int RetryMs = 100;

    private static readonly QueueName Queue = QueueName.Of("orders");

    private readonly Random _random;
    private readonly List<byte[]> _log = [];
    private readonly List<(BatchNode To, ReadOnlyMemory<byte> Entry)> _messages = [];
    private int _committed;
    private int _firstOfTerm;

    public BatchCluster(int seed, int nodes)
    {
        _random = new Random(seed);
        Nodes = [.. Enumerable.Range(1, nodes).Select(id => new BatchNode((uint)id, this))];
        Leader = Nodes[0];
        ChangeLeader();
    }

    public IReadOnlyList<BatchNode> Nodes { get; }

    public BatchNode Leader { get; private set; }

    public long NowMs { get; private set; } = 1_000;

    /// <summary>Whether messages are lost and processes end.</summary>
    public bool HasFaults { get; set; } = true;

    public ulong NextNonce() => (ulong)_random.NextInt64(1, long.MaxValue);

    public void SendToLeader(ReadOnlyMemory<byte> entry) => _messages.Add((Leader, entry));

    /// <summary>Makes one random step.</summary>
    public void Step()
    {
        BatchNode node = Nodes[_random.Next(Nodes.Count)];
        switch (_random.Next(HasFaults ? 200 : 195))
        {
            case < 30:
                node.Publish(_random.Next(1, 2_000));
                break;
            case < 70:
                node.EndTurn();
                break;
            case < 120:
                Deliver();
                break;
            case < 140:
                _committed = _random.Next(_committed, _log.Count + 1);
                break;
            case < 185:
                node.ApplyNext();
                break;
            case < 195:
                NowMs += _random.Next(RetryMs);
                break;
            case < 198:
                ChangeLeader();
                break;
            case < 199:
                node.Restart();
                break;
            default:
                // The leader ends the run of a process that is still alive.
                if (Leader.LiveRunOf(node.Id) is { } run)
                {
                    Append(BatchWriter.Alone(new EndRun(run)));
                }

                break;
        }
    }

    /// <summary>Runs without faults until every request has its result.</summary>
    public void Finish()
    {
        HasFaults = false;
        for (int round = 0; round < 2_000 && !Nodes.All(node => node.IsIdle); round++)
        {
            NowMs += RetryMs / 10;
            foreach (BatchNode node in Nodes)
            {
                node.EndTurn();
            }

            while (_messages.Count > 0)
            {
                Deliver();
            }

            _committed = _log.Count;
            foreach (BatchNode node in Nodes)
            {
                while (node.ApplyNext())
                {
                }
            }
        }

        Nodes.ShouldAllBe(node => node.IsIdle);
    }

    /// <summary>The committed entry at an index.</summary>
    public bool TryGetCommitted(int index, out byte[] entry)
    {
        bool isCommitted = index < _committed;
        entry = isCommitted ? _log[index] : [];
        return isCommitted;
    }

    /// <summary>The names of the published messages in the order of the queue.</summary>
    public IReadOnlyList<string> Messages() =>
    [
        .. Leader.Engine.Messages(Queue).Select(message =>
        {
            var content = MessageContent.Of(_log[(int)message.Message.Entry - 1], message.Message);
            return Encoding.UTF8.GetString(content.Body.Span).TrimEnd('.');
        }),
    ];

    public static byte[] Declaration() => Request.Encode(new DeclareQueue(Queue, QueueSettings.Default));

    public static byte[] PublishOf(string name, int bytes) =>
        Request.Encode(new Publish(MessageContent.For(Queue, Encoding.UTF8.GetBytes(name.PadRight(bytes, '.')))));

    /// <summary>Delivers a message. Later messages often overtake the oldest one.</summary>
    private void Deliver()
    {
        if (_messages.Count == 0)
        {
            return;
        }

        int at = HasFaults ? _random.Next(Math.Min(_messages.Count, 3)) : 0;
        (BatchNode to, ReadOnlyMemory<byte> entry) = _messages[at];
        if (!HasFaults || _random.Next(10) > 0)
        {
            _messages.RemoveAt(at);
        }

        bool isLost = HasFaults && _random.Next(10) == 0;
        bool isReady = to == Leader && Leader.Applied > _firstOfTerm;
        if (!isLost && isReady && Leader.Accepts(entry))
        {
            Append(entry.ToArray());
        }
    }

    private void Append(byte[] entry) => _log.Add(entry);

    private void ChangeLeader()
    {
        int kept = _random.Next(_committed, _log.Count + 1);
        _log.RemoveRange(kept, _log.Count - kept);
        Leader = Nodes[_random.Next(Nodes.Count)];
        Leader.Order.BeginTerm();
        _firstOfTerm = _log.Count;
        Append(BatchWriter.Alone(default(AdvanceTime)));
        foreach (BatchNode node in Nodes)
        {
            node.Sender.SendAgain();
        }
    }
}
