using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Simulation.Checkers;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Checkers;

/// <summary>The checkers accept the history of a simulation, and refuse the history after one change.</summary>
public sealed class ChangedHistoryTests
{
    private const int PlacesForEachChange = 25;

    /// <summary>Not every short simulation has a transaction that publishes something.</summary>
    private static readonly Lazy<History> Original = new(() => Enumerable.Range(8, 100)
        .Select(seed => new SimulationOptions { Seed = (ulong)seed, Events = 4_000, Profile = Profile.NoFaults })
        .Select(options => SimulationRunner.HistoryOf(SimulationRunner.RunCluster(options)))
        .First(history => Transactions([.. history.Operations]).Any()));

    private static readonly Dictionary<string, Action<List<Operation>, List<CommittedEntry>, RandomSource>> ChangesByName = new()
    {
        ["two takes exchange their messages"] = (operations, _, random) =>
        {
            Operation first = random.OneOf([.. Receives(operations)]);
            Operation second = random.OneOf([.. Receives(operations).Where(other => other != first)]);
            (first.Result, second.Result) = (first.Result with { Messages = second.Result.Messages },
                second.Result with { Messages = first.Result.Messages });
        },
        ["a take gets one message less"] = (operations, _, random) =>
            Change(random.OneOf([.. Receives(operations)]), result => result with { Messages = [.. result.Messages.Skip(1)] }),
        ["a settle is told another result"] = (operations, _, random) =>
            Change(random.OneOf([.. Replied(operations, OperationKind.Settle)]), result => result with
            {
                Settled =
                    [result.Settled[0] == SettleResult.Done ? SettleResult.Stale : SettleResult.Done, .. result.Settled.Skip(1)],
            }),
        ["a transaction is told the id of another message"] = (operations, _, random) =>
            Change(random.OneOf([.. Transactions(operations)]), result => result with
            {
                Published = [result.Published[0] with { Published = result.Published[0].Published with { Id = new(1, 1) } },
                    .. result.Published.Skip(1)],
            }),
        ["a publish that was done is refused"] = (operations, _, random) =>
            Change(Publish(operations, random), result =>
                result with { Reply = new RequestResult { Refusal = Refusal.QueueFull } }),
        ["a publish that was done is called not done"] = (operations, _, random) =>
            Publish(operations, random).Ending = Ending.NotDone,
        ["a reply names the entry before its own"] = (operations, _, random) => Publish(operations, random).Index--,
        ["nobody has sent a publish"] = (operations, _, random) => operations.Remove(Publish(operations, random)),
        ["a publish was sent after later entries were known"] = (operations, _, random) =>
        {
            Operation publish = Publish(operations, random);
            operations.Remove(publish);
            operations.Add(new Operation
            {
                Number = publish.Number,
                Client = publish.Client,
                Request = publish.Request,
                InvokedAt = long.MaxValue - 2,
                EndedAt = long.MaxValue - 1,
                Ending = publish.Ending,
                Result = publish.Result,
                Index = publish.Index,
            });
        },
        ["a read of the names lacks a queue"] = (operations, _, random) =>
        {
            Operation read = random.OneOf([.. operations.Where(operation => operation.Queues?.Count > 0)]);
            read.Queues = [.. read.Queues!.Skip(1)];
        },
        ["a batch is missing in the log"] = (_, entries, random) =>
            entries.RemoveAt(entries.IndexOf(random.OneOf([.. entries.Where(entry => IsFollowed(entry, entries))]))),
    };

    public static TheoryData<string> Changes => [.. ChangesByName.Keys];

    [Theory, Slow]
    [MemberData(nameof(Changes))]
    public void The_order_of_the_log_shows_a_change(string name)
    {
        History history = Original.Value;
        HistoryChecks.Check(history, []).Finding.ShouldBeNull();
        for (ulong seed = 0; seed < PlacesForEachChange; seed++)
        {
            List<Operation> operations = [.. history.Operations.Select(Copy)];
            List<CommittedEntry> entries = [.. history.Entries];

            ChangesByName[name](operations, entries, new RandomSource(seed));

            HistoryChecks.Check(history with { Operations = operations, Entries = entries }, [])
                .Finding.ShouldNotBeNull($"place {seed}");
        }
    }

    private static void Change(
        Operation operation, Func<Replica.Requests.OperationResult, Replica.Requests.OperationResult> change) =>
        operation.Result = change(operation.Result);

    private static IEnumerable<Operation> Replied(List<Operation> operations, OperationKind kind) =>
        operations.Where(operation => operation is { Ending: Ending.Replied, Result.Reply.Refusal: Refusal.None }
            && operation.Request?.Kind == kind);

    private static IEnumerable<Operation> Receives(List<Operation> operations) =>
        Replied(operations, OperationKind.Receive).Where(receive => receive.Result.Messages.Count > 0);

    private static IEnumerable<Operation> Transactions(List<Operation> operations) =>
        Replied(operations, OperationKind.Transaction).Where(transaction => transaction.Result.Published.Count > 0);

    private static Operation Publish(List<Operation> operations, RandomSource random) =>
        random.OneOf([.. Replied(operations, OperationKind.Publish)]);

    /// <summary>Whether a later batch of the same run shows that this batch existed.</summary>
    private static bool IsFollowed(CommittedEntry entry, List<CommittedEntry> entries)
    {
        (uint run, _) = Queues.Entries.Batch.ReadHeader(entry.Payload.Span);
        return run != 0 && entries.Exists(
            other => other.Index > entry.Index && Queues.Entries.Batch.ReadHeader(other.Payload.Span).Run == run);
    }

    private static Operation Copy(Operation operation) => new()
    {
        Number = operation.Number,
        Client = operation.Client,
        Request = operation.Request,
        InvokedAt = operation.InvokedAt,
        EndedAt = operation.EndedAt,
        Ending = operation.Ending,
        Index = operation.Index,
        Result = operation.Result,
        Queues = operation.Queues,
    };
}
