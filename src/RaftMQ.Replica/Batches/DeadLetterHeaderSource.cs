using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Capacity;

namespace RaftMQ.Replica.Batches;

/// <summary>
/// Reads the headers of dead letters that are routed by them, for the leader's next <see cref="RouteDeadLetters"/>. Applying
/// never reads the disk, and the state would be many times larger with all headers (docs/decisions/0034).
/// </summary>
internal sealed class DeadLetterHeaderSource(ReplicaContext context, ContentLoader contents, DiskCapacity capacity)
    : IContentRequest
{
    /// <summary>On a full disk, the entries leave most of the reserve to the consumers who can free space.</summary>
    private const int FullDiskPauseMs = 1_000;

    /// <summary>The first queue in the last entry of each virtual host. Its next entry begins after that queue.</summary>
    private readonly Dictionary<uint, uint> _lastQueues = [];

    private uint _lastHost;
    private long _lastEntryMs;
    private bool _isLoading;
    private ReceivedMessage[]? _loaded;

    public Delivery[] Received { get; private set; } = [];

    public LogIndex AppliedIndex { get; private set; }

    public bool HasEnded => false;

    /// <summary>The payload of the next entry; null if no letter waits, or the disk has not read them yet.</summary>
    public byte[]? NextEntry()
    {
        bool mustPause = capacity.IsFull && context.NowMs - _lastEntryMs < FullDiskPauseMs;
        if (_loaded is null && !_isLoading && !mustPause)
        {
            Load();
        }

        if (_loaded is not { } letters)
        {
            return null;
        }

        (_loaded, _lastEntryMs) = (null, context.NowMs);
        return BatchWriter.Alone(new RouteDeadLetters(Array.ConvertAll(
            letters, each => new DeadLetterHeaders(each.Delivery.Queue, each.Delivery.Position, each.Content.Properties))));
    }

    /// <summary>The disk has read the letters of <see cref="Received"/>.</summary>
    public void OnLoaded(ReceivedMessage[] letters) => (_loaded, _isLoading) = (letters, false);

    /// <summary>An entry has the letters of one virtual host, and the hosts take turns. So each has its own work.</summary>
    private void Load()
    {
        if (context.Machine.NextHostWithoutHeaders(_lastHost) is not { } host)
        {
            _lastQueues.Clear();
            return;
        }

        (long read, long proposed) = (0, 0);
        bool Fits(Delivery letter, int place)
        {
            (read, proposed) = (read + letter.Message.Length, proposed + letter.Message.Length - letter.Message.BodyLength);
            return place == 0 || (read <= context.Options.BodyLoadBytes && proposed <= context.Options.MaxBatchBytes);
        }

        Received = [.. context.Machine.DeadLettersWithoutHeaders(host, _lastQueues.GetValueOrDefault(host))
            .Take(RouteDeadLetters.MaxLetters).TakeWhile(Fits)];
        (AppliedIndex, _lastHost, _lastQueues[host]) = (context.Applied.Index, host, Received[0].Queue);
        _loaded = contents.TryLoad(this);
        _isLoading = _loaded is null;
    }
}
