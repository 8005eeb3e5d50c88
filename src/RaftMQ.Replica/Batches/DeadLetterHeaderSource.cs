using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Batches;

/// <summary>
/// Reads the headers of dead letters that are routed by them, for the leader's next <see cref="RouteDeadLetters"/>. Applying
/// never reads the disk, and the state would be many times larger with all headers (docs/decisions/0034).
/// </summary>
internal sealed class DeadLetterHeaderSource(ReplicaContext context, ContentLoader contents) : IContentRequest
{
    private bool _isLoading;
    private TakenMessage[]? _loaded;

    /// <summary>The queue of the last letter. The next entry begins after it.</summary>
    private uint _lastQueue;

    public Delivery[] Taken { get; private set; } = [];

    public LogIndex AppliedIndex { get; private set; }

    public bool HasEnded => false;

    /// <summary>The payload of the next entry; null if no letter waits, or the disk has not read them yet.</summary>
    public byte[]? NextEntry()
    {
        if (_loaded is null && !_isLoading && context.Machine.HasDeadLettersWithoutHeaders)
        {
            long bytes = 0;
            Taken = [.. context.Machine.DeadLettersWithoutHeaders(_lastQueue).Take(RouteDeadLetters.MaxLetters)
                .TakeWhile((letter, place) => (bytes += letter.Message.Length) <= context.Options.MaxBatchBytes || place == 0)];
            (AppliedIndex, _lastQueue) = (context.Applied.Index, Taken[^1].Queue);
            _loaded = contents.TryLoad(this);
            _isLoading = _loaded is null;
        }

        if (_loaded is not { } letters)
        {
            return null;
        }

        _loaded = null;
        return BatchWriter.Alone(new RouteDeadLetters(Array.ConvertAll(
            letters, each => new DeadLetterHeaders(each.Delivery.Queue, each.Delivery.Position, each.Content.Properties))));
    }

    /// <summary>The disk has read the letters of <see cref="Taken"/>.</summary>
    public void OnLoaded(TakenMessage[] letters) => (_loaded, _isLoading) = (letters, false);
}
