using System.Diagnostics;
using RaftMQ.Broker;
using RaftMQ.Http.Connections;
using RaftMQ.Http.Routing;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Requests;

/// <summary>
/// Admits the requests whose cost grows with the state. They wait and are never refused, and users take turns.
/// A <em>scan</em> is a read that takes long on the replica's thread. Scans run one at a time, with a rest after each.
/// A <em>place</em> is the right to keep a large response in memory until the request ends.
/// </summary>
/// <param name="queues">The node.</param>
/// <param name="options">The number of places, and the patience with slow clients.</param>
internal sealed class ListGate(IQueueService queues, HttpOptions options)
{
    /// <summary>So scans get at most a third of the replica's time.</summary>
    private const int RestPerWork = 2;

    /// <summary>Timers cannot measure shorter rests, so these are added up.</summary>
    private static readonly TimeSpan _shortestRest = TimeSpan.FromMilliseconds(10);

    /// <summary>A scan during which the process was paused was not heavy for all that time.</summary>
    private static readonly TimeSpan _longestRest = TimeSpan.FromSeconds(1);

    private readonly Turns _places = new(options.MaxLists, (options.MaxLists + 1) / 2);
    private readonly Turns _scans = new(1, 1);

    /// <summary>Belongs to the request that has the turn to scan.</summary>
    private TimeSpan _owedRest;

    /// <summary>Waits for a place, unless the request has one. Call it before the response begins.</summary>
    public async Task EnterAsync(HttpContext context)
    {
        if (context.Features.Get<ListPlace>() is null)
        {
            string user = context.Caller().Login.User;
            await _places.EnterAsync(user, context.RequestAborted);
            ListPlace.Attach(context, _places, user, options.SlowClientPatience);
        }
    }

    /// <summary>A linearizable scan whose result may be large. The request gets a place.</summary>
    public Task<ReadResult<TValue>> ListAsync<TValue>(HttpContext context, Func<QueueEngine, TValue> read) =>
        ScanAsync(context, needsPlace: true, read, timed => queues.ReadLocalAsync(timed, context.RequestAborted));

    /// <summary>A linearizable scan whose result is small.</summary>
    public Task<ReadResult<TValue>> SearchAsync<TValue>(HttpContext context, Func<QueueEngine, TValue> read) =>
        ScanAsync(context, needsPlace: false, read, timed => queues.ReadLocalAsync(timed, context.RequestAborted));

    /// <summary>A linearizable scan for messages, which loads their contents. The request gets a place.</summary>
    public Task<ReadResult<IReadOnlyList<TakenMessage>>> PeekAsync(HttpContext context, Func<QueueEngine, Delivery[]> find) =>
        ScanAsync(context, needsPlace: true, find, timed => queues.ReadMessagesAsync(timed, true, context.RequestAborted));

    private async Task<ReadResult<TValue>> ScanAsync<TFound, TValue>(
        HttpContext context, bool needsPlace, Func<QueueEngine, TFound> scan,
        Func<Func<QueueEngine, TFound>, ValueTask<ReadResult<TValue>>> readLocal)
    {
        // Any later state of this node is new enough. So no request waits for a leader while it has the turn.
        ReadResult<bool> current = await queues.ReadAsync(static _ => true, context.RequestAborted);
        if (current.Outcome != RequestOutcome.Replied)
        {
            return new ReadResult<TValue>(current.Outcome, 0, current.Leader) { Limit = current.Limit };
        }

        if (needsPlace)
        {
            await EnterAsync(context);
        }

        string user = context.Caller().Login.User;
        await _scans.EnterAsync(user, context.RequestAborted);
        var work = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = RestAndLeaveAsync(user, work.Task);
        try
        {
            ReadResult<TValue> result = await readLocal(state =>
            {
                long began = Stopwatch.GetTimestamp();
                TFound found = scan(state);
                work.TrySetResult(Stopwatch.GetElapsedTime(began));
                return found;
            });

            // A node that repairs itself begins again with an older state.
            bool isStale = result.Outcome == RequestOutcome.Replied && result.Index < current.Index;
            return isStale ? new ReadResult<TValue>(RequestOutcome.NotReady, 0, result.Leader) : result;
        }
        finally
        {
            work.TrySetResult(TimeSpan.Zero);
        }
    }

    private async Task RestAndLeaveAsync(string user, Task<TimeSpan> work)
    {
        _owedRest += await work * RestPerWork;
        if (_owedRest >= _shortestRest)
        {
            await Task.Delay(_owedRest < _longestRest ? _owedRest : _longestRest);
            _owedRest = TimeSpan.Zero;
        }

        _scans.Leave(user);
    }
}
