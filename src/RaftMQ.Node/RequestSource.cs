using System.Threading.Tasks.Sources;
using RaftMQ.Node.Telemetry;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node;

/// <summary>The task of a request. The replica's thread completes it, and the thread pool continues.</summary>
internal abstract class RequestSource
{
    private PublishTimes _times;

    /// <summary>When the request has passed each stage, if it is a measured publish.</summary>
    public ref PublishTimes Times => ref _times;

    /// <summary>The request has ended.</summary>
    public abstract void Complete();
}

/// <summary>The task of a request with a result.</summary>
internal sealed class RequestSource<TResult> : RequestSource, IValueTaskSource<TResult>
{
    private readonly PendingRequest<TResult> _request;
    private readonly Inbox<ReplicaInput> _inbox;
    private ManualResetValueTaskSourceCore<bool> _source = new() { RunContinuationsAsynchronously = true };
    private CancellationTokenRegistration _registration;

    /// <param name="request">The request. This object becomes its owner.</param>
    /// <param name="inbox">Gets a <see cref="RequestGoneInput"/> when the client disconnects.</param>
    public RequestSource(PendingRequest<TResult> request, Inbox<ReplicaInput> inbox)
    {
        (_request, _inbox) = (request, inbox);
        request.Owner = this;
        Times = StageTimer.OnArrived(request);
    }

    /// <summary>Ends with the result. Call it once, after the request was posted.</summary>
    /// <param name="cancellation">The client has disconnected. The replica still gives a result.</param>
    public ValueTask<TResult> WaitAsync(CancellationToken cancellation)
    {
        _registration = cancellation.UnsafeRegister(static source => ((RequestSource<TResult>)source!).Cancel(), this);
        return new ValueTask<TResult>(this, _source.Version);
    }

    public override void Complete() => _source.SetResult(true);

    TResult IValueTaskSource<TResult>.GetResult(short token)
    {
        _source.GetResult(token);
        _registration.Dispose();
        if (Times.Arrived != 0 && _request is PendingOperation publish)
        {
            StageTimer.OnConfirmed(publish, Times);
        }

        return _request.Result;
    }

    ValueTaskSourceStatus IValueTaskSource<TResult>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<TResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    private void Cancel() => _inbox.Post(new RequestGoneInput(_request));
}
