using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// Changes real messages before they arrive, adds changed copies, and sends old messages to other nodes. The changed message
/// comes first, so that it is not just a repetition.
/// </summary>
/// <param name="oneIn">One in this many messages is changed. Rare kinds are changed more often.</param>
internal sealed class LyingNetwork(TestCluster cluster, int oneIn)
{
    private readonly Random _random = cluster.Random;
    private readonly FieldChanges _changes = new(cluster.Random);
    private readonly Dictionary<Type, PeerMessage> _lastOfKind = [];
    private readonly List<LogEntry> _entries = [];

    /// <summary>The kinds of changed messages, and the roles of their receivers.</summary>
    public HashSet<(Type Kind, Role? Receiver)> Changed { get; } = [];

    public long Count { get; private set; }

    public IEnumerable<PeerMessage> Change(PeerMessage real)
    {
        _lastOfKind[KindOf(real)] = real;
        _entries.AddRange(FieldChanges.EntriesOf(real));
        bool isRare = real is BootstrapMessage or RaftPeerMessage { Message: InstallSnapshot { IsPiece: true } };
        if (_random.Next(isRare ? 2 : oneIn) != 0)
        {
            return [real];
        }

        PeerMessage wrong = real switch
        {
            RaftPeerMessage { Message: InstallSnapshot { Offset: 0, IsLast: true } whole } when _random.Next(8) > 0 =>
                new RaftPeerMessage(ChangedSnapshot.Of(whole, _random)),
            RaftPeerMessage { Message: AppendEntries append } when _entries.Count > 0 && _random.Next(4) == 0 =>
                WithAnotherEntry(append),
            _ => (PeerMessage)_changes.To(_random.Next(3) == 0 ? AnyOld(real) : real),
        };
        QueueReplica? receiver = cluster[wrong.To.Node.Value].Replica;
        Changed.Add((KindOf(wrong), receiver is { Identity.Cluster.IsSet: true } ? receiver.Core.Role : null));
        Count++;
        return _random.Next(2) == 0 ? [wrong] : [wrong, real];
    }

    private static Type KindOf(PeerMessage message) => (message as RaftPeerMessage)?.Message.GetType() ?? message.GetType();

    /// <summary>An earlier message of any kind, with the sender and the receiver of <paramref name="real"/>.</summary>
    private PeerMessage AnyOld(PeerMessage real)
    {
        (ServerId from, ServerId to) = (real.From, real.To);
        Term term = (real as RaftPeerMessage)?.Message.Term ?? new Term(1);
        RaftMessage[] rare =
            [new TimeoutNow(from, to, term), new TransferRefusal(from, to, term), new OlderCopyNotice(from, to, term)];
        PeerMessage[] kinds = [.. _lastOfKind.Values, .. rare.Select(message => new RaftPeerMessage(message))];
        PeerMessage old = kinds[_random.Next(kinds.Length)];
        return old is RaftPeerMessage raft
            ? new RaftPeerMessage(raft.Message with { From = from, To = to, Term = term })
            : old with { From = from, To = to };
    }

    /// <summary>Adds an entry that continues the log and has the payload of any earlier entry.</summary>
    private RaftPeerMessage WithAnotherEntry(AppendEntries append)
    {
        LogEntry earlier = _entries[_random.Next(_entries.Count)];
        LogIndex index = append.Previous.Index + (ulong)append.Entries.Length + 1;
        LogEntry added = earlier with
        {
            Index = index,
            Term = append.Term,
            Time = new LogTime(_changes.Other(_entries[^1].Time.Milliseconds)),
            Payload = _changes.Other(earlier.Payload.ToArray()),
        };
        LogEntry[] entries = [.. append.Entries.Span, added];
        return new RaftPeerMessage(append with { Entries = entries, LeaderCommit = _random.Next(2) == 0 ? index : default });
    }
}
