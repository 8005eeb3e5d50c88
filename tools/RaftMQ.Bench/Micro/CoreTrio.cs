using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;

namespace RaftMQ.Bench.Micro;

/// <summary>
/// Three Raft cores in one thread, without disk or network. Writes are durable at once, and messages arrive at once. So only the
/// protocol is measured.
/// </summary>
internal sealed class CoreTrio
{
    /// <summary>The maximum number of message rounds until all cores are idle. More rounds would mean an endless loop.</summary>
    private const int MaxRounds = 100;

    private readonly Dictionary<ServerId, Member> _members;
    private readonly RaftOutput _output = new();
    private readonly Member _leader;

    public CoreTrio()
    {
        ServerId[] servers =
        [
            .. Enumerable.Range(1, 3).Select(node => new ServerId(new NodeId((uint)node), 1_000 + (ulong)node)),
        ];
        var membership = new Membership([
            .. servers.Select(server => new Consensus.Member(server.Node, server.Incarnation, "", "")),
        ]);
        var bootstrap = new BootstrapEntry(new ClusterId(1), servers[0], membership, ReadOnlyMemory<byte>.Empty);
        var entry = new LogEntry(
            BootstrapEntry.Position.Index,
            BootstrapEntry.Position.Term,
            EntryKind.Bootstrap,
            default,
            bootstrap.Encode());
        _members = servers.ToDictionary(server => server, server => new Member(server));
        foreach (Member member in _members.Values)
        {
            member.Core.Initialise(entry);
            foreach (ServerId other in servers.Where(other => other != member.Id))
            {
                member.Core.OnLinkUp(other);
            }
        }

        Settle();
        _leader = _members.Values.FirstOrDefault(member => member.Core.Role == Role.Leader)
            ?? throw new BenchFailedException("none of the three cores leads after the first entry");
    }

    public LogIndex CommitIndex => _leader.Core.CommitIndex;

    /// <summary>
    /// Proposes the command <paramref name="count"/> times, and then delivers messages until all cores are idle.
    /// </summary>
    public void Propose(int count, ReadOnlyMemory<byte> command)
    {
        for (int i = 0; i < count; i++)
        {
            ProposeResult result = _leader.Core.Propose(_leader.Core.Log.LastTime, command);
            if (result.Outcome != ProposeOutcome.Proposed)
            {
                throw new BenchFailedException($"a proposal returned {result.Outcome}");
            }
        }

        Settle();
    }

    private void Settle()
    {
        for (int round = 0; round < MaxRounds; round++)
        {
            bool active = false;
            foreach (Member member in _members.Values)
            {
                active |= Turn(member);
            }

            if (!active)
            {
                return;
            }
        }

        throw new BenchFailedException($"the cores did not come to rest within {MaxRounds} rounds");
    }

    private bool Turn(Member member)
    {
        (member.Inbox, member.Reading) = (member.Reading, member.Inbox);
        foreach (RaftMessage message in member.Reading)
        {
            member.Core.Receive(message);
        }

        bool received = member.Reading.Count > 0;
        member.Reading.Clear();
        _output.Clear();
        member.Core.Drain(_output);
        if (_output.HasPersist)
        {
            member.Core.OnPersisted(member.Core.CurrentTerm, member.Core.Log.Last);
        }

        Deliver(_output.SendNow);
        Deliver(_output.SendAfterPersist);
        if (_output.CommitIndex is { } commit)
        {
            member.Core.OnApplied(commit, now: default);
        }

        return received || _output.HasPersist || _output.CommitIndex is not null;
    }

    private void Deliver(List<RaftMessage> messages)
    {
        foreach (RaftMessage message in messages)
        {
            _members[message.To].Inbox.Add(message);
        }
    }

    private sealed class Member(ServerId id)
    {
        public ServerId Id { get; } = id;

        public RaftCore Core { get; } =
            new(
                new RaftOptions
                {
                    Self = id,
                    Seed = id.Node.Value,
                    TailBytes = 1024 * 1024,
                },
                RecoveredLog.Empty);

        public List<RaftMessage> Inbox { get; set; } = [];

        public List<RaftMessage> Reading { get; set; } = [];
    }
}
