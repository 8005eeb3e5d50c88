namespace RaftMQ.Client;

/// <summary>The settings of <see cref="RaftMQClient.ConsumeAsync"/>.</summary>
public sealed record ConsumeOptions
{
    /// <summary>How many handlers run at a time: 1 to 1,000. Each handler needs a connection. The default is 1.</summary>
    public int Concurrency
    {
        get;
        init => field = value is >= 1 and <= 1_000 ? value
            : throw new ArgumentOutOfRangeException(nameof(Concurrency), value, "Use 1 to 1,000.");
    } = 1;

    /// <summary>
    /// The length of a lease: one second to one day. If the application dies, its messages return after this time. A handler may
    /// run for longer, because the lease is extended. The default is 30 seconds.
    /// </summary>
    public TimeSpan VisibilityTimeout
    {
        get;
        init => field = value is { TotalSeconds: >= 1, TotalDays: <= 1 } ? value
            : throw new ArgumentOutOfRangeException(nameof(VisibilityTimeout), value, "Use one second to one day.");
    } = TimeSpan.FromMilliseconds(ReceiveMessagesRequest.DefaultVisibilityTimeoutMs);
}

/// <summary>The receive loop. Each worker receives one message at a time, so no lease runs while its message waits.</summary>
internal sealed partial class Consumer(
    RaftMQClient client, ApiClient api, string queue, Func<ReceivedMessage, CancellationToken, Task> handler,
    ConsumeOptions options, ILogger log)
{
    /// <summary>The length of a long poll. Proxies often close a connection that is idle for 30 or 60 seconds.</summary>
    private static readonly TimeSpan PollTime = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan OutagePause = TimeSpan.FromSeconds(1);

    public async Task RunAsync(CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await Task.WhenAll(Enumerable.Range(0, options.Concurrency).Select(_ => Task.Run(WorkAsync, CancellationToken.None)))
            .ConfigureAwait(false);

        async Task WorkAsync()
        {
            try
            {
                while (!stop.IsCancellationRequested)
                {
                    foreach (ReceivedMessage message in await PollAsync(stop.Token))
                    {
                        await ProcessAsync(message, stop.Token);
                    }
                }
            }
            finally
            {
                // A refusal that ends one worker ends all workers.
                await stop.CancelAsync();
            }
        }
    }

    private async Task<IReadOnlyList<ReceivedMessage>> PollAsync(CancellationToken stop)
    {
        try
        {
            return await client.ReceiveAsync(queue, maxMessages: 1, PollTime, options.VisibilityTimeout, stop);
        }
        catch (RaftMQException outage) when (outage.IsTransient)
        {
            LogOutage(log, queue, outage.Message);
            await Task.Delay(OutagePause, api.Clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return [];
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return [];
        }
    }

    private async Task ProcessAsync(ReceivedMessage message, CancellationToken stop)
    {
        // The timer ends the lease here, too, if no node can be reached to extend the lease.
        using var lost = new CancellationTokenSource(options.VisibilityTimeout, api.Clock);
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(stop, lost.Token);
        using var ticks = new PeriodicTimer(options.VisibilityTimeout / 3, api.Clock);
        using var handled = CancellationTokenSource.CreateLinkedTokenSource(lost.Token);
        Task extending = KeepLeaseAsync(message, ticks, lost, handled.Token);
        Func<CancellationToken, Task<bool>> settle;
        try
        {
            abort.Token.ThrowIfCancellationRequested();
            await handler(message, abort.Token);

            // Even after the end of the lease, this succeeds unless another consumer has received the message.
            settle = limit => client.AcceptAsync(message, limit);
        }
        catch (OperationCanceledException) when (lost.IsCancellationRequested)
        {
            settle = _ => Task.FromResult(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            settle = limit => client.ReleaseAsync(message, delay: null, limit);
        }
        catch (Exception failure)
        {
            LogHandlerFailed(log, failure, message.Properties.Id, queue);
            settle = limit => client.FailAsync(message, delay: null, limit);
        }

        await handled.CancelAsync();
        await extending;
        await SettleAsync(message, settle, stop);
    }

    private async Task KeepLeaseAsync(
        ReceivedMessage message, PeriodicTimer ticks, CancellationTokenSource lost, CancellationToken handled)
    {
        while (true)
        {
            try
            {
                await ticks.WaitForNextTickAsync(handled);

                // The new lease begins on the node, at some time after this moment.
                long sent = api.Clock.GetTimestamp();
                bool isExtended = await client.ExtendAsync(message, options.VisibilityTimeout, handled);
                TimeSpan left = options.VisibilityTimeout - api.Clock.GetElapsedTime(sent);
                if (!isExtended || left <= TimeSpan.Zero)
                {
                    await lost.CancelAsync();
                    return;
                }

                lost.CancelAfter(left);
            }
            catch (RaftMQException failure)
            {
                LogNotExtended(log, message.Properties.Id, queue, failure.Message);
            }
            catch (OperationCanceledException) when (handled.IsCancellationRequested)
            {
                return;
            }
        }
    }

    private async Task SettleAsync(ReceivedMessage message, Func<CancellationToken, Task<bool>> settle, CancellationToken stop)
    {
        // A shutdown waits for the settlement, but not for the end of an outage.
        using var limit = new CancellationTokenSource(Timeout.InfiniteTimeSpan, api.Clock);
        await using CancellationTokenRegistration stopping = stop.Register(() => limit.CancelAfter(api.RequestTimeout));
        try
        {
            if (!await settle(limit.Token))
            {
                LogNotSettled(log, message.Properties.Id, queue, "its lease has ended, or it was settled before");
            }
        }
        catch (Exception failure) when (failure is RaftMQException or OperationCanceledException)
        {
            LogNotSettled(log, message.Properties.Id, queue, failure.Message);
        }
    }

    [LoggerMessage(LogLevel.Warning, "Cannot receive from {Queue}, and will try again: {Problem}")]
    private static partial void LogOutage(ILogger logger, string queue, string problem);

    [LoggerMessage(LogLevel.Error, "The handler has failed on message {Id} of {Queue}")]
    private static partial void LogHandlerFailed(ILogger logger, Exception failure, string id, string queue);

    [LoggerMessage(LogLevel.Warning, "Cannot extend the lease of message {Id} of {Queue}: {Problem}")]
    private static partial void LogNotExtended(ILogger logger, string id, string queue, string problem);

    [LoggerMessage(LogLevel.Warning, "Message {Id} of {Queue} is not settled, and may be delivered again: {Problem}")]
    private static partial void LogNotSettled(ILogger logger, string id, string queue, string problem);
}
