using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Statistics;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// A state machine that applies only the committed log. Every replica must have the same state at the same applied index (I11).
/// Entries are applied lazily.
/// </summary>
internal sealed class ReferenceMachine(Findings findings, CommittedLog committed, SituationCounts situations)
{
    private const ulong FullHashEvery = 64;

    private readonly OrderRules _order = new();
    private readonly EngineResults _results = new();
    private readonly List<ulong> _hashes = [];
    private readonly List<CommittedEntry> _entries = [];
    private readonly List<IOperation> _operations = [];

    /// <summary>The entries that were applied, in order. The first element holds the settings from the bootstrap entry.</summary>
    public IReadOnlyList<CommittedEntry> Entries => _entries;

    /// <summary>The cluster version of each configuration entry that was applied.</summary>
    public List<(ulong Index, ClusterFeatures Features)> Versions { get; } = [];

    /// <summary>The state after the last applied entry.</summary>
    public QueueEngine Machine { get; } = new();

    /// <summary>All deliveries up to the last applied entry.</summary>
    public LeaseRules Leases => field ??= new LeaseRules(findings, Machine);

    private QueueSituations Situations => field ??= new QueueSituations(situations, committed, Machine, Leases);

    private ulong Applied => (ulong)_hashes.Count;

    /// <summary>Applies everything that is committed.</summary>
    public void CatchUp() => ApplyUpTo(committed.Last);

    /// <summary>Checks that the state of a replica equals the reference state at the replica's applied index.</summary>
    public void Compare(QueueEngine machine, ulong applied, ServerId server)
    {
        CompareHash(machine.StateHash, applied, server);
        if (applied % FullHashEvery == 0)
        {
            RequireTrueHash(machine, applied, server);
            RequireTrueSnapshot(machine, applied, server);
        }
    }

    /// <summary>Checks the hash that a replica had at an index that is committed now.</summary>
    public void CompareHash(ulong hash, ulong applied, ServerId server)
    {
        findings.Checks++;
        if (applied > committed.Last)
        {
            findings.Report("I7", $"server {server} has applied index {applied}, and only {committed.Last} is committed");
            return;
        }

        ApplyUpTo(applied);
        if (applied > 0 && hash != _hashes[(int)applied - 1])
        {
            findings.Report("I11", $"the state of server {server} at index {applied} differs from that of the committed log");
        }
    }

    private void RequireTrueHash(QueueEngine machine, ulong applied, ServerId server)
    {
        if (machine.ComputeStateHash() != machine.StateHash)
        {
            findings.Report("I11", $"the hash that server {server} stores at index {applied} is not the hash of its state");
        }
    }

    /// <summary>Checks that a snapshot of the state restores the same state. The chunk size varies from check to check.</summary>
    private void RequireTrueSnapshot(QueueEngine machine, ulong applied, ServerId server)
    {
        findings.Checks++;
        using EngineSnapshot snapshot = machine.Capture();
        int chunkBytes = 1 + (int)(snapshot.StateHash % 4_000);
        try
        {
            QueueEngine restored = QueueEngine.Restore(snapshot.Encode(chunkBytes), snapshot.StateHash, snapshot.Features);
            if (restored.ComputeStateHash() != machine.StateHash)
            {
                findings.Report("I11", $"the state in a snapshot of server {server} at index {applied} has another hash");
            }
        }
        catch (FormatException e)
        {
            findings.Report("I11", $"a snapshot of server {server} at index {applied} cannot be restored: {e.Message}");
        }
    }

    /// <summary>
    /// Checks that each message that entered a queue is still there, or that a counter records why the message left.
    /// </summary>
    private void RequireAllMessages(ulong index)
    {
        findings.Checks++;
        IEnumerable<(string Name, MessageCounts Counts)> books = Machine.State.Queues.InOrder
            .Select(queue => ($"{queue.Name}", queue.Counts)).Append(("the deleted queues", Machine.CountsOfDeleted));
        foreach ((string name, MessageCounts counts) in books)
        {
            if (counts.Counters.Published != counts.Counters.Departed + counts.Total)
            {
                findings.Report("I14", $"after entry {index}, {counts.Counters} and {counts.Total} in {name} do not add up");
            }
        }

        if (Machine.Totals().Total != Machine.MessageCount)
        {
            findings.Report("I14", $"after entry {index}, the queues do not have the {Machine.MessageCount} counted messages");
        }
    }

    private void ApplyUpTo(ulong index)
    {
        while (Applied < index)
        {
            LogEntry entry = committed[Applied + 1];
            if (ClusterVersions.StatedIn(entry) is { } version)
            {
                Machine.Features = new ClusterFeatures(version);
                Versions.Add((entry.Index.Value, Machine.Features));
            }

            if (entry.Kind is EntryKind.Bootstrap or EntryKind.Command)
            {
                ReadOnlyMemory<byte> payload = entry.Kind == EntryKind.Bootstrap ? BootstrapEntry.Decode(entry.Payload).Settings
                    : entry.Payload;
                Apply(new CommittedEntry(entry.Index.Value, entry.Time.Milliseconds, payload));
            }

            _hashes.Add(Machine.StateHash);
        }
    }

    private void Apply(in CommittedEntry entry)
    {
        _entries.Add(entry);
        Situations.BeforeEntry(entry);
        Machine.Apply(entry, _results);
        RequireAllMessages(entry.Index);
        situations.CountIf(_results.IsCut, Situation.EntryCut);
        situations.CountIf(_results.DeadLetters.Contains(DeadLetterOutcome.NoSpace), Situation.DeadLetterWaitedForSpace);
        situations.CountIf(_results.EvictedTrash.Count > 0, Situation.TrashEvicted);
        situations.CountIf(
            _results.Requests.Any(each => each is { Kind: ResultKind.Restored, Restored.Messages: > 0 }),
            Situation.RestoredFromTrash);
        if (_results.IsSkipped)
        {
            return;
        }

        _operations.Clear();
        Batch.TryRead(entry.Payload, out Batch batch);
        foreach (Request request in batch)
        {
            if (request.Place < _results.Requests.Count)
            {
                _operations.Add(request.ReadOperation());
            }
        }

        Situations.AfterEntry(_operations, _results);
        Leases.OnApplied(_operations, _results);
        findings.Checks++;
        bool mayHideChange = _operations.Count > 1
            && _operations.Exists(each => each is ChangeQueue or SetPolicy or DeletePolicy or RedriveQueue or ChangeMessage);
        if (_order.Check(Machine.State, mayHideChange) is { } violation)
        {
            findings.Report("I26", $"after entry {entry.Index}: {violation}");
        }

        situations.CountIf(
            _results.Deliveries.Any(delivery => delivery.Message.IsRedelivered
                && Machine.State.Queues.Find(delivery.Queue) is { Messages.Blocked: > 0 }),
            Situation.RedeliveredBeforeBlocked);
    }
}
