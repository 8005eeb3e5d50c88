using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Playground.Controls;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Views;

/// <summary>Describes the contents of log entries.</summary>
internal sealed class EntryTexts(SimulatedCluster cluster)
{
    private const int MaxBodyBytes = 5;
    private const int MaxLabelLength = 5;

    private readonly Dictionary<(ulong Index, ulong Term), EntryView> _known = [];

    /// <summary>
    /// Returns the body of a message as text if the body is a short name such as "m1". Returns null for other bodies, such as
    /// those that the simulator generates.
    /// </summary>
    public static string? NameOf(ReadOnlySpan<byte> body) =>
        body is [(byte)'m', _, ..] && body.Length <= MaxBodyBytes && !body[1..].ContainsAnyExceptInRange((byte)'0', (byte)'9')
            ? Encoding.ASCII.GetString(body) : null;

    public EntryView Of(ulong index, ulong term)
    {
        if (_known.TryGetValue((index, term), out EntryView? known))
        {
            return known;
        }

        if (cluster.Model.Cluster is not { } history || !history.Entries.TryGet(index, term, out LogEntry entry))
        {
            return new EntryView(index, term, string.Empty, "an entry");
        }

        (string label, string text) = Describe(entry);
        return _known[(index, term)] = new EntryView(index, term, label, text);
    }

    private (string Label, string Text) Describe(in LogEntry entry) => entry.Kind switch
    {
        EntryKind.Bootstrap => ("init", "the first configuration"),
        EntryKind.NoOp => ("∅", "the empty entry of a new leader"),
        EntryKind.Membership => ("conf", Describe(Membership.Decode(entry.Payload.Span, out _))),
        _ => DescribeBatch(entry.Payload),
    };

    private static string Describe(Membership membership)
    {
        string Names(IEnumerable<ServerId> servers) => string.Join(' ', servers.Select(server => server.Node));
        string learners =
            Names(membership.Members.Where(member => member.Suffrage == Suffrage.Learner).Select(member => member.Server));
        return (membership.IsJoint ? $"old voters {Names(membership.OldVoters)}, new " : string.Empty)
            + $"voters {Names(membership.NewVoters)}" + (learners.Length > 0 ? $", learner {learners}" : string.Empty);
    }

    private (string Label, string Text) DescribeBatch(ReadOnlyMemory<byte> payload)
    {
        var parts = new List<(string Label, string Text)>();
        Batch.TryRead(payload, out Batch batch);
        foreach (Request request in batch)
        {
            parts.Add(Describe(request.ReadOperation()));
        }

        return parts.Count == 1 ? parts[0] : ($"×{parts.Count}", string.Join(", ", parts.Take(4).Select(part => part.Text)));
    }

    private (string Label, string Text) Describe(IOperation operation) => operation switch
    {
        Publish publish => NameOf(publish.Content.Body.Span) is { } name ? (name, $"publish {name}") : ("pub", "publish"),
        Receive receive when cluster.Plan.Clients == 0 =>
            ("get", $"give a message to consumer {Consumer.NameOf(receive.Session)}"),
        Receive => ("get", "give out messages"),
        Settle { Outcome: SettleOutcome.Accept } => ("ack", "ack"),
        Settle settle => (LabelOf(settle.Outcome), $"settle: {WordsOf(settle.Outcome)}"),
        DeclareQueue declare => ("new", $"create the queue {declare.Queue}"),
        EndSession => ("end", "a consumer's connection has ended"),
        OpenRun => ("run", "a node begins to send requests"),
        EndRun => ("end", "the process of a node has ended"),
        AdvanceTime => ("time", "time passes"),
        ForwardDeadLetters => ("route", "dead letters are routed by their headers"),
        ChangeLimits => ("lim", "set limits of the cluster"),

        // Only the simulator's own clients send the other operations. "purge queue" gets the label "purge".
        _ => (LabelOf(operation.Kind), WordsOf(operation.Kind)),
    };

    private static string LabelOf(Enum value) => string.Concat(WordsOf(value).Split(' ')[0].Take(MaxLabelLength));

    private static string WordsOf(Enum value) =>
        string.Concat($"{value}".Select(letter => char.IsUpper(letter) ? $" {char.ToLowerInvariant(letter)}" : $"{letter}"))[1..];
}
