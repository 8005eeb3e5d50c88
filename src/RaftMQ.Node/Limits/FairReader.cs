using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace RaftMQ.Node.Limits;

/// <summary>
/// The input of a socket below TLS or a WebSocket. These layers consume some frames themselves, such as key updates and pongs,
/// and never return during a flood of them. So their reads give the thread to others: by <see cref="TimeSlices"/> if the read
/// belongs to a tenant, and otherwise in one line for all clients that have not logged in.
/// </summary>
public sealed class FairReader(PipeReader socket) : PipeReader
{
    /// <summary>Enough for the handshakes of TLS and HTTP. So an honest new client does not wait behind a flood.</summary>
    public const int FreeReads = 16;

    /// <summary>One for the process, like the thread pool.</summary>
    private static readonly SemaphoreSlim Line = new(1);

    private int _readsWithoutTenant;

    /// <summary>The tenant of the connection, after its login. A loop that reads in the background must enter it.</summary>
    public TimeSlices? Time { get; set; }

    /// <summary>HTTP reads the head of each request without a tenant. So each request renews the free reads.</summary>
    public void OnRequest() => _readsWithoutTenant = 0;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        Task turn = WaitForTurnAsync();
        return turn.IsCompleted ? socket.ReadAsync(cancellationToken) : ReadAfterAsync(turn, cancellationToken);
    }

    public override bool TryRead(out ReadResult result) => socket.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => socket.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => socket.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => socket.CancelPendingRead();

    public override void Complete(Exception? exception = null) => socket.Complete(exception);

    private static async Task WaitInLineAsync()
    {
        await Line.WaitAsync();
        await Task.Yield();
        Line.Release();
    }

    private Task WaitForTurnAsync()
    {
        if (TimeSlices.HasTenant)
        {
            return TimeSlices.YieldAsync();
        }

        if (_readsWithoutTenant == FreeReads)
        {
            return WaitInLineAsync();
        }

        _readsWithoutTenant++;
        return Task.CompletedTask;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> ReadAfterAsync(Task turn, CancellationToken cancellationToken)
    {
        await turn;
        return await socket.ReadAsync(cancellationToken);
    }
}
