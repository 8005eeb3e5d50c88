using System.Collections.Concurrent;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Embedded.Histories;

/// <summary>What a publisher was told about a message.</summary>
internal enum Told
{
    Nothing,
    Confirmed,
    Refused,
}

/// <summary>What consumers do with a message.</summary>
internal enum Fate
{
    Accept,
    Reject,
    Requeue,
}

/// <param name="Id">Ids grow in the order in which the messages are published.</param>
/// <param name="Publisher">The channel or HTTP client. Its messages must be stored in order.</param>
/// <param name="Fate">A message is requeued only once, and then accepted.</param>
internal sealed record Sent(int Id, object Publisher, int Bytes, Fate Fate)
{
    public Told Told { get; set; }

    /// <summary>Letters that depend on the id and on their place, so that a mixed-up or shifted body is noticed.</summary>
    public byte[] Body()
    {
        byte[] body = new byte[Bytes];
        for (int i = 0; i < body.Length; i++)
        {
            body[i] = (byte)('a' + ((Id + i + (i / 251)) % 26));
        }

        return body;
    }
}

/// <summary>
/// Records what the clients of a history see, and judges it. Each message goes to a queue and to a stream at once. So the stream
/// shows which messages are stored, and in which order. Thread-safe.
/// </summary>
internal sealed class Ledger
{
    /// <summary>The sizes at which the broker changes its path: small bodies, lists, copies, frames, batches and reads.</summary>
    private static readonly int[] Thresholds = [4 << 10, 32 << 10, 64 << 10, (128 << 10) - 8, 256 << 10, 1 << 20];

    private readonly ConcurrentDictionary<int, Sent> _sent = [];
    private readonly ConcurrentDictionary<int, bool> _requeued = [];
    private readonly ConcurrentQueue<(object Consumer, int Id, bool IsRedelivered)> _deliveries = [];
    private readonly ConcurrentQueue<(long Offset, int Id)> _reads = [];
    private readonly ConcurrentDictionary<int, TaskCompletionSource> _reached = [];
    private readonly ConcurrentDictionary<int, bool> _unseenOffsets = [];
    private int _lastId;

    public int Count => _sent.Count;

    /// <summary>What the clients have found wrong by themselves.</summary>
    public ConcurrentQueue<string> Findings { get; } = [];

    public Sent NewMessage(object publisher, Random random)
    {
        int bytes = random.Next(40) > 0 ? random.Next(200)
            : Thresholds[random.Next(Thresholds.Length)] + (random.Next(2) == 0 ? random.Next(-1, 2) : -random.Next(120));
        Fate fate = random.Next(6) switch { 0 => Fate.Reject, 1 => Fate.Requeue, _ => Fate.Accept };
        int id = Interlocked.Increment(ref _lastId);
        Sent message = _sent[id] = new Sent(id, publisher, bytes, fate);
        ReachOf(id).TrySetResult();
        return message;
    }

    /// <summary>A poll would miss the moment: the publishers need only milliseconds.</summary>
    public Task WhenCountReaches(int count) => ReachOf(count).Task;

    /// <summary>Records a delivery, and returns what the consumer must do with it.</summary>
    public Fate OnDelivery(object consumer, string? id, ReadOnlySpan<byte> body, bool isRedelivered)
    {
        Sent message = Identify(id, body);
        _deliveries.Enqueue((consumer, message.Id, isRedelivered));
        return message.Fate == Fate.Requeue && !_requeued.TryAdd(message.Id, true) ? Fate.Accept : message.Fate;
    }

    /// <summary>
    /// Records the messages that a node returns because it could not send them, for example after it was cut off. They come back
    /// as new messages, possibly after later ones. The queue numbers its messages from 1, and the stream from 0.
    /// </summary>
    public void OnRequest(QueueRequest request)
    {
        if (request.Kind == OperationKind.Settle
            && Request.Decode(request.Encoded) is Settle { Outcome: SettleOutcome.Unseen } unseen)
        {
            foreach (Receipt receipt in unseen.Receipts)
            {
                _unseenOffsets[(int)Position.SequenceOf(receipt.Position) - 1] = true;
            }
        }
    }

    /// <summary>Records a message of the stream. Each reader must get one offset after the other.</summary>
    public void OnRead(long offset, long expected, string? id, ReadOnlySpan<byte> body)
    {
        _reads.Enqueue((offset, Identify(id, body).Id));
        Require(offset == expected, $"a reader has got the offset {offset} instead of {expected}");
    }

    public Sent Identify(string? id, ReadOnlySpan<byte> body)
    {
        Sent message = _sent[int.Parse(id!, null)];
        Require(body.SequenceEqual(message.Body()), $"message {id} has another body");
        return message;
    }

    public void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            Findings.Enqueue(otherwise);
        }
    }

    /// <param name="stored">The ids in the stream, by offset.</param>
    /// <param name="dead">The ids in the dead-letter queue.</param>
    /// <param name="hadCrashes">Whether a node was killed or cut off, so that messages may be delivered again.</param>
    public void Judge(List<int> stored, List<int> dead, bool hadCrashes)
    {
        ILookup<int, int> offsets = stored.Index().ToLookup(each => each.Item, each => each.Index);
        ILookup<int, bool> deliveries = _deliveries.ToLookup(each => each.Id, each => each.IsRedelivered);
        ILookup<int, int> deaths = dead.ToLookup(id => id);
        Require(_sent.Values.Count(each => each.Told == Told.Confirmed) >= 50, "hardly any message was confirmed");
        foreach (Sent message in _sent.Values)
        {
            (int copies, int delivered) = (offsets[message.Id].Count(), deliveries[message.Id].Count());
            int expected = copies * (message.Fate == Fate.Requeue ? 2 : 1);
            string name = $"message {message.Id} ({message.Bytes} bytes, {message.Fate}, {message.Told})";
            Require(copies <= 1, $"{name} is stored {copies} times");
            Require(copies > 0 || message.Told != Told.Confirmed, $"{name} is lost");
            Require(copies == 0 || message.Told != Told.Refused, $"{name} is stored");
            Require(hadCrashes || message.Told != Told.Nothing, $"{name} has got no result");
            Require(
                delivered == expected || (hadCrashes && copies > 0 && delivered > expected), $"{name}: {delivered} deliveries");
            Require(deliveries[message.Id].Count(again => !again) <= 1, $"{name} was delivered twice as a new message");
            Require(
                deaths[message.Id].Count() == (message.Fate == Fate.Reject ? copies : 0),
                $"{name} was dead-lettered {deaths[message.Id].Count()} times");
        }

        foreach (IGrouping<object, int> ofPublisher in stored.GroupBy(id => _sent[id].Publisher))
        {
            RequireGrowing(ofPublisher, id => id, "stored");
        }

        Require(hadCrashes || _unseenOffsets.IsEmpty, $"{_unseenOffsets.Count} messages were returned without a delivery");
        foreach (IGrouping<object, int> ofConsumer in _deliveries
            .Where(each => !each.IsRedelivered && !offsets[each.Id].Any(_unseenOffsets.ContainsKey))
            .GroupBy(each => each.Consumer, each => each.Id))
        {
            RequireGrowing(ofConsumer, id => offsets[id].FirstOrDefault(), "delivered");
        }

        foreach ((long offset, int id) in _reads)
        {
            Require(stored.ElementAtOrDefault((int)offset) == id, $"the offset {offset} had message {id} for one reader");
        }
    }

    private TaskCompletionSource ReachOf(int count) =>
        _reached.GetOrAdd(count, _ => new(TaskCreationOptions.RunContinuationsAsynchronously));

    private void RequireGrowing(IEnumerable<int> ids, Func<int, int> placeOf, string verb)
    {
        foreach ((int first, int second) in ids.Zip(ids.Skip(1)))
        {
            Require(placeOf(first) < placeOf(second), $"message {first} was {verb} before message {second}");
        }
    }
}
