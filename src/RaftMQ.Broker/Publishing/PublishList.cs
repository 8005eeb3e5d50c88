using Microsoft.Extensions.ObjectPool;

namespace RaftMQ.Broker.Publishing;

/// <summary>
/// Messages of one client that go to the node as one request. All protocols publish in the same steps:
/// <see cref="BrokerSession.CheckPublishAsync"/>, <see cref="TryAdd"/>, <see cref="SendAsync"/>, <see cref="TakeResultAsync"/>.
/// </summary>
internal sealed class PublishList(BrokerSession session, RequestClient client)
{
    public const int MaxMessages = 256;

    /// <summary>A larger message is sent alone.</summary>
    private const int MaxBytes = 32 * 1024;

    /// <summary>An encoder keeps up to 64 KiB, and only a few of a node's publishers need an encoder at the same time.</summary>
    private static readonly ObjectPool<RequestList> Encoders = ObjectPool.Create<RequestList>();

    private RequestList? _encoder = Encoders.Get();
    private byte[]? _key;
    private PublishListRequest? _request;
    private ValueTask<OperationResult> _result;

    /// <summary>Keeps the order of a pipeline; null for a client that waits for each result.</summary>
    public PublishFence? Fence { get; init; }

    /// <summary>The size of the encoded messages.</summary>
    public int Bytes => _encoder?.Bytes ?? Request.Encoded.Length;

    /// <summary>Whether the list has one message that is too large to share a list.</summary>
    public bool IsOversized => Bytes > MaxBytes;

    public bool WantsEachResult { get; init; }

    /// <inheritdoc cref="PublishListRequest.IsBestEffort"/>
    public bool IsBestEffort { get; set; }

    /// <summary>Reading the request closes the list: it takes no more messages afterwards.</summary>
    public PublishListRequest Request => Close();

    public bool IsSubmitted { get; private set; }

    /// <summary>Whether <see cref="TakeResultAsync"/> would not wait.</summary>
    public bool HasResult => _result.IsCompleted;

    /// <summary>
    /// Copies a message into the list, unless the list is full. A message with an idempotency key fills a list, because the
    /// replica needs the key of a request: it repeats the request after a snapshot, and admits a retry on a full disk.
    /// </summary>
    /// <exception cref="ArgumentException">A field is outside its limits.</exception>
    public bool TryAdd(in Publish message, byte[]? key = null)
    {
        if (_encoder!.Count > 0
            && (_key is not null || _encoder.Count == MaxMessages || _encoder.Bytes + message.Content.EncodedBytes > MaxBytes))
        {
            Close();
            return false;
        }

        _encoder.Add(message, Fence?.Epoch, _key = key, Fence?.Id ?? 0);
        return true;
    }

    /// <summary>Waits until the node's window has space (backpressure), and submits the list.</summary>
    /// <param name="stopWaiting">Ends the wait for the window with an <see cref="OperationCanceledException"/>.</param>
    /// <param name="cancellation">Drops the submitted list, unless the node has sent it to the leader.</param>
    public async ValueTask SendAsync(CancellationToken stopWaiting, CancellationToken cancellation)
    {
        IDisposable reservation = await session.Node.ReserveAsync(Request, stopWaiting);
        _request = Request with { Reservation = reservation };
#pragma warning disable CA2012 // TakeResultAsync awaits the result once. A Task would cost an allocation and a work item.
        (_result, IsSubmitted) = (session.SubmitAsync(_request, cancellation), true);
#pragma warning restore CA2012
    }

    /// <summary>Waits for the result of a submitted list, and frees its space in the window. Call this exactly once.</summary>
    public async ValueTask<OperationResult> TakeResultAsync()
    {
        try
        {
            return await _result;
        }
        finally
        {
            Request.Reservation!.Dispose();
        }
    }

    private PublishListRequest Close()
    {
        if (_encoder is { } encoder)
        {
            _request = QueueRequest.Of(encoder, _key) with
            {
                Client = client,
                Fence = Fence,
                WantsEachResult = WantsEachResult,
                IsBestEffort = IsBestEffort,
            };
            _encoder = null;
            Encoders.Return(encoder);
        }

        return _request!;
    }
}
