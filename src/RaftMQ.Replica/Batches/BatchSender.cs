using System.Diagnostics.CodeAnalysis;
using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;

namespace RaftMQ.Replica.Batches;

/// <summary>
/// Packs the requests of this node into numbered batches, and sends each batch to the leader until
/// this node has applied it. The leader appends every batch once and in order
/// (<see cref="BatchOrder"/>), so it does no harm to send a batch again.
/// </summary>
/// <typeparam name="TRequest">The type of the requests.</typeparam>
/// <param name="send">Sends a log entry to the leader. The entry may be lost.</param>
/// <param name="maxBatchBytes">The most bytes of a batch of several requests.</param>
internal sealed class BatchSender<TRequest>(Action<ReadOnlyMemory<byte>> send, int maxBatchBytes)
    where TRequest : IBatchedRequest
{
    /// <summary>The most batches that are sent and not applied yet.</summary>
    public const int MaxSent = 64;

    /// <summary>
    /// The most bytes that are sent and not applied yet: 8 MiB. One larger batch is sent alone.
    /// </summary>
    public const int MaxSentBytes = 8 * 1024 * 1024;

    /// <summary>
    /// The most messages that a batch of several requests hands out or settles. An entry is applied
    /// as a whole, and 100,000 messages take 60 ms of processor time. So this is 10 ms.
    /// </summary>
    public const int MaxBatchMessages = 16_384;

    /// <summary>The longest time between two attempts, as a multiple of the first one.</summary>
    private const int MaxRetryFactor = 16;

    private readonly Queue<SentBatch<TRequest>> _sent = new();
    private readonly BatchWriter _writer = new() { MaxBytes = maxBatchBytes };
    private Queue<TRequest> _waiting = new();
    private uint _run;
    private ulong _lastNumber;
    private long _sentBytes;

    /// <summary>
    /// When a batch was applied last, or everything was sent, in monotonic milliseconds.
    /// </summary>
    private long _progressMs;
    private int _retryFactor = 1;

    /// <summary>Whether there is a request that was sent and is not applied yet.</summary>
    public bool HasSent => _sent.Count > 0;

    /// <summary>Whether there is a request that is in no batch yet.</summary>
    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>The bytes of the requests that are in no batch yet.</summary>
    public long WaitingBytes { get; private set; }

    /// <summary>
    /// The requests that were sent and are not applied yet. Nobody knows whether they will be.
    /// </summary>
    public IEnumerable<TRequest> Sent => _sent.SelectMany(batch => batch.Requests);

    /// <summary>The cluster has opened a run for this process. Its batches begin with 1.</summary>
    public void Begin(uint run)
    {
        Invariant.Require(_sent.Count == 0, "a run begins without batches of another one");
        (_run, _lastNumber) = (run, 0);
    }

    /// <summary>
    /// The cluster has ended the run, although this process is alive. What is not applied yet never
    /// will be. These requests wait for the next run, before all others.
    /// </summary>
    public void End()
    {
        foreach (TRequest request in Sent)
        {
            request.IsSent = false;
            WaitingBytes += request.Encoded.Length;
        }

        _waiting = new Queue<TRequest>([.. Sent, .. _waiting]);
        _sent.Clear();
        (_run, _sentBytes) = (0, 0);
    }

    /// <summary>Adds a request. <see cref="Send"/> puts it into a batch.</summary>
    public void Add(TRequest request)
    {
        _waiting.Enqueue(request);
        WaitingBytes += request.Encoded.Length;
    }

    /// <summary>Sends the waiting requests in batches, as far as the limits allow.</summary>
    public void Send(long nowMs)
    {
        while (_run != 0 && HasSpaceForNext() && TryPack(out SentBatch<TRequest>? batch))
        {
            if (_sent.Count == 0)
            {
                BeginWait(nowMs);
            }

            _sent.Enqueue(batch);
            _sentBytes += batch.Payload.Length;
            send(batch.Payload);
        }
    }

    /// <summary>
    /// Sends everything again that is not applied yet, because there is a new leader or a new link.
    /// </summary>
    public void SendAgain()
    {
        foreach (SentBatch<TRequest> batch in _sent)
        {
            send(batch.Payload);
        }
    }

    /// <summary>
    /// Forgets requests that have ended before they were sent, for example because there is no
    /// leader.
    /// </summary>
    public void RemoveEnded()
    {
        if (_waiting.Any(request => request.HasEnded))
        {
            _waiting = new Queue<TRequest>(_waiting.Where(request => !request.HasEnded));
            WaitingBytes = _waiting.Sum(request => (long)request.Encoded.Length);
        }
    }

    /// <summary>Sends everything again if nothing was applied for a while.</summary>
    /// <param name="nowMs">Monotonic milliseconds.</param>
    /// <param name="retryMs">How long to wait for the first result. The time doubles with each
    /// attempt.</param>
    public void OnTick(long nowMs, int retryMs)
    {
        if (_sent.Count > 0 && nowMs - _progressMs >= (long)_retryFactor * retryMs)
        {
            _retryFactor = Math.Min(2 * _retryFactor, MaxRetryFactor);
            _progressMs = nowMs;
            SendAgain();
        }
    }

    /// <summary>Whether the payload of an entry is the oldest batch that was sent.</summary>
    public bool IsNext(ReadOnlySpan<byte> payload) =>
        _sent.TryPeek(out SentBatch<TRequest>? oldest) && payload.SequenceEqual(oldest.Payload.Span);

    /// <summary>This node has applied one of its batches.</summary>
    /// <returns>The requests of the batch, in the order of their results.</returns>
    public IReadOnlyList<TRequest> OnApplied(ulong number, long nowMs)
    {
        Invariant.Require(_sent.TryDequeue(out SentBatch<TRequest>? batch), "only batches that were sent are applied");
        Invariant.Require(batch!.Number == number, "batches are applied in order, and each once");
        _sentBytes -= batch.Payload.Length;
        BeginWait(nowMs);
        return batch.Requests;
    }

    /// <summary>
    /// The state contains all batches up to this one, and their results are lost.
    /// </summary>
    /// <returns>Their requests.</returns>
    public IReadOnlyList<TRequest> TakeUpTo(ulong number)
    {
        _lastNumber = Math.Max(_lastNumber, number);
        var requests = new List<TRequest>();
        while (_sent.TryPeek(out SentBatch<TRequest>? batch) && batch.Number <= number)
        {
            _sent.Dequeue();
            _sentBytes -= batch.Payload.Length;
            requests.AddRange(batch.Requests);
        }

        return requests;
    }

    private bool HasSpaceForNext()
    {
        int nextBytes = _waiting.TryPeek(out TRequest? next) ? Math.Max(next.Encoded.Length, maxBatchBytes) : 0;
        return _sent.Count == 0 || (_sent.Count < MaxSent && _sentBytes + nextBytes <= MaxSentBytes);
    }

    private void BeginWait(long nowMs) => (_retryFactor, _progressMs) = (1, nowMs);

    private bool TryAdd(TRequest next, int messages) =>
        (messages == 0 || messages + next.Messages <= MaxBatchMessages) && TryWrite(next);

    private bool TryWrite(TRequest next) => next.ListCount == 0
        ? _writer.TryAdd(next.Encoded.Span, next.User)
        : _writer.TryAddList(next.Encoded.Span, next.ListCount, next.User);

    private bool TryPack([NotNullWhen(true)] out SentBatch<TRequest>? batch)
    {
        var requests = new List<TRequest>();
        int messages = 0;
        while (_waiting.TryPeek(out TRequest? next) && (next.HasEnded || TryAdd(next, messages)))
        {
            _waiting.Dequeue();
            WaitingBytes -= next.Encoded.Length;
            if (!next.HasEnded)
            {
                next.IsSent = true;
                requests.Add(next);
                messages += next.Messages;
            }
        }

        batch = requests.Count == 0 ? null
            : new SentBatch<TRequest>(++_lastNumber, _writer.Complete(_run, _lastNumber), requests);
        return batch is not null;
    }
}
