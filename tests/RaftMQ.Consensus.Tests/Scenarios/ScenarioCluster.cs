using RaftMQ.Consensus.Messages;

namespace RaftMQ.Consensus.Tests.Scenarios;

/// <summary>The servers of a scenario, the messages between them, and the trace of what happened.</summary>
internal sealed class ScenarioCluster
{
    private readonly List<(RaftMessage Message, int Order)> _messages = [];
    private readonly HashSet<(uint, uint)> _cut = [];
    private readonly List<string> _trace = [];
    private readonly List<(RaftMessage Message, int Order)> _delayed = [];
    private readonly Dictionary<LogPosition, LogEntry[]> _configurations = [];
    private readonly LogEntry _first;
    private int _lastOrder;

    /// <param name="logs">The terms of the entries of some servers. The others have only the first entry of the cluster.</param>
    /// <param name="maxAppendEntries">The largest number of entries in a message.</param>
    public ScenarioCluster(int size, IReadOnlyDictionary<uint, ulong[]> logs, int maxAppendEntries)
    {
        MaxAppendEntries = maxAppendEntries;
        FirstSize = size;
        Member[] members =
        [
            .. Enumerable.Range(1, size).Select(i => new Member(new NodeId((uint)i), (ulong)i, $"s{i}:1", $"s{i}:2")),
        ];
        var bootstrap = new BootstrapEntry(
            new ClusterId(1),
            members[0].Server,
            new Membership(members),
            ReadOnlyMemory<byte>.Empty);
        _first = new LogEntry(
            BootstrapEntry.Position.Index,
            BootstrapEntry.Position.Term,
            EntryKind.Bootstrap,
            default,
            bootstrap.Encode());
        for (uint i = 1; i <= size; i++)
        {
            var server = new ScenarioServer(this, i, i);
            ulong[] terms = logs.GetValueOrDefault(i, [1]);
            server.Disk.Preload(
                new HardState(new Term(terms[^1]), null),
                terms.Select((term, at) => at == 0
                    ? _first
                    : new LogEntry(
                        new LogIndex((ulong)at + 1), new Term(term), EntryKind.Command, default, new[] { (byte)term })));
            server.Start(i);
            Servers.Add(i, server);
        }

        LinkAll();
    }

    public SortedDictionary<uint, ScenarioServer> Servers { get; } = [];

    public int MaxAppendEntries { get; }

    /// <summary>The number of servers in the first configuration.</summary>
    public int FirstSize { get; }

    public string[] TakeTrace()
    {
        string[] trace = [.. _trace];
        _trace.Clear();
        return trace;
    }

    public void Trace(string line) => _trace.Add(line);

    public void Send(RaftMessage message)
    {
        bool isLost = IsCut(message.From.Node.Value, message.To.Node.Value);
        Trace($"S{message.From.Node} -> S{message.To.Node} {Describe(message)}{(isLost ? " (lost)" : string.Empty)}");
        if (!isLost)
        {
            _messages.Add((message, ++_lastOrder));
        }
    }

    public void Tick(uint server, int ticks)
    {
        for (int i = 0; i < ticks; i++)
        {
            Servers[server].Core?.Tick();
            Servers[server].Drain();
        }
    }

    /// <summary>
    /// Ticks a server until it campaigns. The connections of the other servers to their leader break, so that they may vote.
    /// </summary>
    public void TimeOut(uint server)
    {
        foreach (ScenarioServer other in Servers.Values
            .Where(other => other.Number != server && other.Core is { Role: Role.Follower, Leader: not null }))
        {
            other.Core!.OnLinkDown(other.Core.Leader!.Value);
        }

        for (int i = 0; i < 40 && Servers[server].Core!.Role == Role.Follower; i++)
        {
            Servers[server].Core!.Tick();
        }

        Servers[server].Drain();
    }

    /// <summary>
    /// Ticks a server until it campaigns, and delivers votes until it leads. Its first entries are not delivered.
    /// </summary>
    public void Elect(uint server)
    {
        TimeOut(server);
        while (Servers[server].Core!.Role != Role.Leader && Deliver(message => message is RequestVote or RequestVoteResponse))
        {
        }
    }

    public bool Deliver(Func<RaftMessage, bool> which)
    {
        (RaftMessage Message, int Order)[] chosen = [.. _messages.Where(sent => which(sent.Message))];
        foreach ((RaftMessage Message, int Order) sent in chosen)
        {
            _messages.Remove(sent);
            Deliver(sent.Message);
        }

        return chosen.Length > 0;
    }

    /// <summary>The number of messages that have not been delivered.</summary>
    public int MessageCount => _messages.Count;

    /// <summary>Delivers or drops the message at a position. A copy may remain.</summary>
    public void DeliverAt(int at, bool isLost, bool isCopied)
    {
        RaftMessage message = _messages[at].Message;
        if (!isCopied)
        {
            _messages.RemoveAt(at);
        }

        if (!isLost)
        {
            Deliver(message);
        }
    }

    public void Drop(Func<RaftMessage, bool> which) => _messages.RemoveAll(sent => which(sent.Message));

    /// <summary>Sets messages aside until <see cref="Undelay"/> puts them after all others.</summary>
    public void Delay(Func<RaftMessage, bool> which)
    {
        _delayed.AddRange(_messages.Where(sent => which(sent.Message)));
        Drop(which);
    }

    public void Undelay(Func<RaftMessage, bool> which)
    {
        _messages.AddRange(_delayed.Where(sent => which(sent.Message)));
        _delayed.RemoveAll(sent => which(sent.Message));
    }

    /// <summary>Stores the configurations of a snapshot, because its ten bytes do not contain them.</summary>
    public void RememberConfigurations(LogPosition snapshot, LogEntry[] configurations) =>
        _configurations[snapshot] = configurations;

    public LogEntry[] ConfigurationsOf(LogPosition snapshot) => _configurations[snapshot];

    /// <summary>Delivers messages until there are none.</summary>
    public void Settle()
    {
        for (int i = 0; i < 100 && Deliver(_ => true); i++)
        {
        }
    }

    public void Duplicate(Func<RaftMessage, bool> which)
    {
        foreach ((RaftMessage message, int _) in _messages.Where(sent => which(sent.Message)).ToArray())
        {
            _messages.Add((message, ++_lastOrder));
        }
    }

    public void Isolate(uint server)
    {
        foreach (uint other in Servers.Keys.Where(other => other != server))
        {
            _cut.Add((server, other));
            _cut.Add((other, server));
        }
    }

    public void Cut(uint from, uint to) => _cut.Add((from, to));

    public void Heal() => _cut.Clear();

    /// <summary>Replaces a server by a new incarnation. Its disk contains only the first entry of the cluster.</summary>
    public void Wipe(uint number, ulong incarnation)
    {
        var fresh = new ScenarioServer(this, number, incarnation);
        fresh.Start(incarnation);
        Servers[number] = fresh;
        fresh.Core!.Initialise(_first);
        LinkAll();
        fresh.Drain();
    }

    /// <summary>Returns a server as a learner.</summary>
    public Member LearnerOf(uint number) =>
        new(new NodeId(number), Servers[number].Id.Incarnation, $"s{number}:1", $"s{number}:2", Suffrage.Learner);

    public void LinkAll()
    {
        foreach (ScenarioServer server in Servers.Values.Where(server => server.Core is not null))
        {
            foreach (ScenarioServer other in Servers.Values.Where(other => other != server && other.Core is not null))
            {
                server.Core!.OnLinkUp(other.Id);
            }
        }
    }

    private void Deliver(RaftMessage message)
    {
        MessageRules.Broken(message, ClusterVersions.OfThisProgram).ShouldBeNull();
        ScenarioServer receiver = Servers[message.To.Node.Value];
        if (receiver.Core is not null && receiver.Id == message.To)
        {
            receiver.Core.Receive(message).ShouldBeNull("these servers send only valid messages");
            receiver.Drain();
        }
    }

    private bool IsCut(uint from, uint to) => _cut.Contains((from, to)) || Servers[to].Core is null;

    private static string Describe(RaftMessage message) =>
        message switch
        {
            RequestVote vote => $"{(vote.PreVote ? "pre-vote" : "RequestVote")} term {vote.Term} last {vote.LastLog}"
                + (vote.LeadershipTransfer ? " by transfer" : string.Empty),
            RequestVoteResponse vote =>
                $"{(vote.PreVote ? "pre-vote" : "vote")} {(vote.Granted ? "granted" : "refused")} term {vote.Term}",
            AppendEntries append => $"AppendEntries term {append.Term} after {append.Previous} "
                + (append.Entries.IsEmpty ? "none" : string.Join(" ", append.Entries.ToArray().Select(entry => entry.Position)))
                + $" commit {append.LeaderCommit}",
            AppendEntriesResponse { Success: true } response => $"matchIndex {response.MatchIndex} term {response.Term}",
            AppendEntriesResponse response => $"rejected term {response.Term} conflict {response.Conflict}",
            InstallSnapshot install => $"InstallSnapshot term {install.Term} {install.Snapshot} at {install.Offset}"
                + (install.IsPiece ? $"+{install.Data.Length}{(install.IsLast ? " last" : string.Empty)}" : " asks"),
            InstallSnapshotResponse response => $"snapshot {response.Snapshot} "
                + (response.IsInstalled ? "installed" : $"next {response.NextOffset}")
                + $" term {response.Term}"
                + (response.IsBusy ? " busy" : string.Empty),
            ReadIndexRequest read => $"ReadIndex {read.Read.Value}",
            ReadIndexResponse read => $"ReadIndex {read.Read.Value} is {read.Index}",
            TimeoutNow => "TimeoutNow",
            HistoryNotice notice => $"remembers term {notice.Term} matchIndex {notice.MatchIndex}"
                + (notice.RemovedAt == LogPosition.Zero ? string.Empty : $", removed by entry {notice.RemovedAt.Index}"),
            _ => message.GetType().Name,
        };
}
