using RaftMQ.Broker.Session;

namespace RaftMQ.Server.Startup;

/// <summary>
/// The last steps of the start of a node: the first user, the definitions, and the log line that tools wait for.
/// Without a leader, the steps wait for one.
/// </summary>
internal sealed partial class NodeStartup(NodePlan plan, ILogger logger) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _setup = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>See <see cref="MessageBroker.Setup"/>.</summary>
    public Task Setup => HasWork ? _setup.Task : Task.CompletedTask;

    private bool HasWork => plan is not { Access: { FirstUser: null, FirstVirtualHost: null }, Definitions.Files: [] };

    /// <summary>Runs the steps, and logs <c>Server startup complete</c> when the node is ready.</summary>
    /// <param name="stop">Gets a request to stop if a step fails.</param>
    /// <exception cref="CommandFailedException">The definitions are refused.</exception>
    public async Task RunAsync(MessageBroker broker, StopSignal stop)
    {
        try
        {
            await RunStepsAsync(broker, _stopping.Token);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The next start repeats the steps.
        }
        catch
        {
            stop.Request(new StopRequest("the start has failed", HandsOver: true));
            throw;
        }
    }

    /// <summary>Ends the steps, because the node stops.</summary>
    public void Cancel() => _stopping.Cancel();

    public void Dispose() => _stopping.Dispose();

    private async Task RunStepsAsync(MessageBroker broker, CancellationToken cancellation)
    {
        if (HasWork)
        {
            (BrokerSession session, bool foundUsers) = await RetryAsync(() => broker.BeginSetupAsync(cancellation), cancellation);
            ReportFirstUser(foundUsers);
            if (plan.Definitions.Files.Count > 0)
            {
                await ImportAllAsync(session, cancellation);
            }

            _setup.SetResult();
        }

        // A follower of raftmq classroom is never ready, because it does not forward requests. Neither is a standby.
        while (broker.WhyNotReady() is { } problem && problem.Reason != Reason.NotLeader && problem.Reason != Reason.Standby)
        {
            await Task.Delay(PollInterval, TimeProvider.System, cancellation);
        }

        LogComplete(logger);
        ReportChangedPatterns(broker);
    }

    /// <summary>Whether a problem ends by itself, for example after an election.</summary>
    private static bool IsTemporary(Problem problem) =>
        problem.Reason.Status is StatusCodes.Status503ServiceUnavailable or StatusCodes.Status504GatewayTimeout
        || problem.Reason == Reason.Overloaded;

    private void ReportFirstUser(bool foundUsers)
    {
        if (foundUsers && plan.FirstAccountSources.Count > 0)
        {
            string sources = string.Join(", ", plan.FirstAccountSources);
            LogNotApplied(logger, sources);
        }
    }

    /// <summary>Repeats a step while the cluster is not available. The node itself logs why it has no leader.</summary>
    private async Task<T> RetryAsync<T>(Func<Task<T>> step, CancellationToken cancellation)
    {
        Reason? logged = null;
        while (true)
        {
            try
            {
                return await step();
            }
            catch (ProblemException refused) when (IsTemporary(refused.Problem))
            {
                await Task.Delay(
                    refused.Problem.Reason == Reason.NotReady ? PollInterval : RetryInterval, TimeProvider.System, cancellation);
            }
            catch (ProblemException refused) when (refused.Problem.IsOfAccessCheck)
            {
                if (logged != refused.Problem.Reason)
                {
                    logged = refused.Problem.Reason;
                    LogWaiting(logger, refused.Problem.Text);
                }

                await Task.Delay(RetryInterval, TimeProvider.System, cancellation);
            }
        }
    }

    // Testcontainers and many scripts search RabbitMQ's log for these words.
    [LoggerMessage(Level = LogLevel.Information, EventName = "StartupComplete", Message = "Server startup complete")]
    private static partial void LogComplete(ILogger logger);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "FirstUserNotApplied",
        Message = "these settings for the first user are ignored, because the cluster has had users before this start: {Names}; "
            + "change users with `raftmq user`")]
    private static partial void LogNotApplied(ILogger logger, string names);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "FirstUserWaiting",
        Message = "the first user or virtual host cannot be created yet, waiting: {Why}")]
    private static partial void LogWaiting(ILogger logger, string why);
}
