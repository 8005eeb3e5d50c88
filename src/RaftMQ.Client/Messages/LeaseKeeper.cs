using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Client;

/// <summary>Extends the lease of a message from its creation until it is disposed, or until the message is settled.</summary>
internal sealed partial class LeaseKeeper : IAsyncDisposable
{
    [SuppressMessage("Usage", "CA2213", Justification = "It has no timer, and a late settlement may still cancel it.")]
    private readonly CancellationTokenSource _lost = new();
    private readonly ReceivedMessage _message;
    private readonly CancellationTokenSource _ended;
    private readonly CancellationTokenSource _done;
    private readonly CancellationTokenRegistration _ending;
    private readonly PeriodicTimer _ticks;
    private readonly Task _extending;

    public LeaseKeeper(IRaftMQClient client, ReceivedMessage message, TimeSpan lease, TimeProvider clock, ILogger log)
    {
        // The timer ends the lease here, too, if no node can be reached to extend the lease.
        _ended = new CancellationTokenSource(lease, clock);
        _message = message;
        _ending = _ended.Token.Register(CancelIfLost);
        message.OnUnsettled = CancelIfLost;
        _done = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
        _ticks = new PeriodicTimer(lease / 3, clock);
        _extending = ExtendAsync(client, message, lease, clock, log);
    }

    /// <summary>Is cancelled when another consumer may get the message.</summary>
    public CancellationToken Lost => _lost.Token;

    public async ValueTask DisposeAsync()
    {
        await _done.CancelAsync().ConfigureAwait(false);
        await _extending.ConfigureAwait(false);
        await _ending.DisposeAsync().ConfigureAwait(false);
        _ticks.Dispose();
        _done.Dispose();
        _ended.Dispose();
    }

    /// <summary>A handler that has settled its message has no lease to lose.</summary>
    private void CancelIfLost()
    {
        if (_ended.IsCancellationRequested && !_message.IsSettled)
        {
            _lost.Cancel();
        }
    }

    private async Task ExtendAsync(IRaftMQClient client, ReceivedMessage message, TimeSpan lease, TimeProvider clock, ILogger log)
    {
        while (true)
        {
            try
            {
                await _ticks.WaitForNextTickAsync(_done.Token).ConfigureAwait(false);

                // The new lease begins on the node, at some time after this moment.
                long sent = clock.GetTimestamp();
                bool isExtended = await client.ExtendAsync(message, lease, _done.Token).ConfigureAwait(false);
                TimeSpan left = lease - clock.GetElapsedTime(sent);
                if (!isExtended || left <= TimeSpan.Zero)
                {
                    await _ended.CancelAsync().ConfigureAwait(false);
                    return;
                }

                _ended.CancelAfter(left);
            }
            catch (RaftMQException failure)
            {
                LogNotExtended(log, message.Id, message.Queue, failure.Message);
            }
            catch (OperationCanceledException) when (_done.IsCancellationRequested)
            {
                return;
            }
        }
    }

    [LoggerMessage(LogLevel.Warning, "Cannot extend the lease of message {Id} of {Queue}: {Problem}")]
    private static partial void LogNotExtended(ILogger logger, string id, string queue, string problem);
}
