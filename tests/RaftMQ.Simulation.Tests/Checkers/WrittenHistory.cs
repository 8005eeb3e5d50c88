using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Checkers;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Tests.Checkers;

/// <summary>A history in a text file. README.md describes the format.</summary>
internal sealed partial class WrittenHistory
{
    private const int LeaseMs = 5_000;

    private readonly List<Operation> _operations = [];
    private readonly List<CommittedEntry> _entries = [];
    private readonly Dictionary<string, QueueRequest> _requests = [];
    private readonly Dictionary<(ulong Index, string Request), OperationResult> _results = [];
    private readonly Dictionary<string, ReceivedMessage> _taken = [];
    private readonly HashSet<string> _queues = [];
    private readonly HashSet<string> _otherQueues = [];
    private readonly QueueEngine _engine = new();
    private ulong _lastBatch;

    private WrittenHistory() => Apply(new CommittedEntry(1, 0, BatchWriter.Alone(new OpenRun(Node: 1, Former: 0, Nonce: 1))));

    /// <summary>The checks that must refuse the history.</summary>
    public HistoryCheck[] RefusedBy { get; private set; } = [];

    public History History => new([.. _operations.OrderBy(operation => operation.InvokedAt)], _entries);

    /// <summary>Runs all checks. A queue behaves like a topic if it only gets plain publishes, pops and releases.</summary>
    public HistoryResult Check() => HistoryChecks.Check(History, [.. _queues.Except(_otherQueues)]);

    public static WrittenHistory Read(string text)
    {
        var written = new WrittenHistory();
        foreach (string line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            written.AddLine(line);
        }

        return written;
    }

    private void AddLine(string line)
    {
        if (line.StartsWith("refused by ", StringComparison.Ordinal))
        {
            RefusedBy = [.. line["refused by ".Length..].Split(' ').Select(Enum.Parse<HistoryCheck>)];
        }
        else if (LogLine().Match(line) is { Success: true } logged)
        {
            AddEntry(Number(logged, "index"), (long)Number(logged, "time", 1_000), logged.Groups["what"].Value);
        }
        else if (OperationLine().Match(line) is { Success: true } asked)
        {
            AddOperation(asked);
        }
        else if (!line.StartsWith('#'))
        {
            throw new FormatException("not a line of a written history: " + line);
        }
    }

    private void AddEntry(ulong index, long timeMs, string what)
    {
        if (what == "time")
        {
            Apply(new CommittedEntry(index, timeMs, BatchWriter.Alone(default(AdvanceTime))));
            return;
        }

        if (what == "copy")
        {
            Apply(_entries[^1] with { Index = index });
            return;
        }

        var writer = new BatchWriter();
        writer.TryAdd(RequestOf(what).Encoded);
        var entry = new CommittedEntry(index, timeMs, writer.Complete(1, ++_lastBatch));
        EngineResults results = Apply(entry);
        ReceivedMessage[] messages =
            [.. results.Deliveries.Select(delivery => new ReceivedMessage(delivery, ContentOf(delivery)))];
        foreach (ReceivedMessage message in messages)
        {
            _taken[Encoding.UTF8.GetString(message.Content.Body.Span)] = message;
        }

        _results[(index, what)] = new OperationResult(RequestOutcome.Replied, null)
        {
            Reply = results.Requests[0],
            Index = index,
            Messages = messages,
            Settled = [.. results.Settled],
        };
    }

    private MessageContent ContentOf(in Delivery delivery)
    {
        Message message = delivery.Message;
        return MessageContent.Of(_entries.Find(entry => entry.Index == message.Entry).Payload, message);
    }

    private EngineResults Apply(CommittedEntry entry)
    {
        var results = new EngineResults();
        _entries.Add(entry);
        _engine.Apply(entry, results);
        return results;
    }

    private void AddOperation(Match line)
    {
        string what = line.Groups["what"].Value;
        bool isOpen = !line.Groups["end"].Success;
        string result = line.Groups["result"].Value;
        bool isEnding = Enum.TryParse(result, out Ending ending);
        var operation = new Operation
        {
            Number = _operations.Count + 1,
            Client = (int)Number(line, "client"),
            InvokedAt = (long)Number(line, "begin"),
            EndedAt = isOpen ? long.MaxValue : (long)Number(line, "end"),
            Request = what == "names" ? null : RequestOf(what),
            Ending = result.Length == 0 ? Ending.Open : isEnding ? ending : Ending.Replied,
            Index = Number(line, "index"),
        };
        if (operation.Ending == Ending.Replied && what == "names")
        {
            operation.Queues = result.Trim('[', ']').Split(' ', StringSplitOptions.RemoveEmptyEntries);
        }
        else if (operation.Ending == Ending.Replied)
        {
            operation.Result = ResultOf(operation, what, result);
        }

        _operations.Add(operation);
    }

    /// <summary>The file only says what a client can see. Ids and receipts come from the entry that the reply names.</summary>
    private OperationResult ResultOf(Operation operation, string what, string seen)
    {
        OperationResult result = _results.GetValueOrDefault(
            (operation.Index, what), new OperationResult(RequestOutcome.Replied, null) { Index = operation.Index });
        if (operation.Request!.Kind == OperationKind.Receive)
        {
            bool isRefused = Enum.TryParse(seen, out Refusal refusal);
            string[] bodies = isRefused || seen == "Empty" ? [] : seen.Split(',');
            return result with
            {
                Reply = isRefused ? new RequestResult { Refusal = refusal } : result.Reply,
                Messages = [.. bodies.Select(body => MessageOf(body, result.Messages))],
            };
        }

        return Enum.TryParse(seen, out SettleResult settled) && operation.Request!.Kind == OperationKind.Settle
            ? result with { Settled = [settled] }
            : seen == "Done" && result.Reply.Refusal == Refusal.None ? result
            : result with { Reply = new RequestResult { Refusal = seen == "Done" ? Refusal.None : Enum.Parse<Refusal>(seen) } };
    }

    private ReceivedMessage MessageOf(string body, IReadOnlyList<ReceivedMessage> ofEntry)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(body);
        return ofEntry.Concat(_taken.Values).FirstOrDefault(
            message => message.Content.Body.Span.SequenceEqual(bytes),
            new ReceivedMessage(default, new MessageContent(default, default, bytes)));
    }

    /// <summary>The same text always gives the same request.</summary>
    private QueueRequest RequestOf(string what)
    {
        if (_requests.TryGetValue(what, out QueueRequest? known))
        {
            return known;
        }

        string[] words = what.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        bool hasKey = words.Length > 2 && words[^2] == "key";
        bool isPlain = !hasKey && words[0] is ("create" or "publish" or "pop" or "release");
        (isPlain ? _queues : _otherQueues).Add(words[1]);
        byte[] key = hasKey ? Encoding.UTF8.GetBytes(words[^1]) : [];
        var queue = QueueName.Of(words[1]);
        QueueRequest request = words[0] switch
        {
            "create" => QueueRequest.Of(new DeclareQueue(queue, QueueSettings.Default) { MustBeNew = true }, key),
            "publish" => QueueRequest.Of(
                new Publish(MessageContent.For(queue, Encoding.UTF8.GetBytes(words[2]))) { MustRoute = true }, key),
            "pop" => QueueRequest.Of(new Receive(queue, 1, LeaseMs) { RemoveAtDeadline = true }, key),
            "take" => QueueRequest.Of(new Receive(queue, int.Parse(words[2], CultureInfo.InvariantCulture), LeaseMs), key),
            _ => QueueRequest.Of(new Settle(
                1, Enum.Parse<SettleOutcome>(words[0], ignoreCase: true), ReceiptList.Of(_taken[words[2]].Receipt))),
        };
        _requests.Add(what, request);
        return request;
    }

    private static ulong Number(Match line, string group, ulong otherwise = 0) =>
        line.Groups[group] is { Success: true, Value: string value }
            ? ulong.Parse(value, CultureInfo.InvariantCulture)
            : otherwise;

    [GeneratedRegex(@"^log +(?<index>\d+) +(?<what>.+?)( at (?<time>\d+))?$")]
    private static partial Regex LogLine();

    [GeneratedRegex(
        @"^c(?<client>\d+) +(?<begin>\d+)-(?<end>\d+)? +(?<what>[a-z].*?)( +=> (?<result>\[.*\]|[\w,]+)( @(?<index>\d+))?)?$")]
    private static partial Regex OperationLine();
}
