using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// The rules of the queue engine, as short and plain as possible: linear searches in lists, and no index. The model was written
/// from the README of the engine, not from its code. Read the model as the specification.
/// </summary>
internal sealed class ModelEngine
{
    private readonly HashSet<ModelQueue> _changed = [];
    private readonly ModelRuns _runs;
    private readonly ModelTime _time;
    private readonly ModelConsuming _consuming;
    private readonly ModelTransactions _transactions;
    private EngineResults _results = new();
    private CommittedEntry _entry;
    private Request _request;

    public ModelEngine()
    {
        (_runs, _time, _consuming, _transactions) = (new(this), new(this), new(this), new(this));
        (Exchanges, Policies, QueueChanges) = (new(this), new(this), new(this));
        (Shared, Delays, Pools, WaitingLists) = (new(this), new(this), new(this), new(this));
        (Publishing, DeadLetters, Keys) = (new(this), new(this), new(this, _consuming));
        (Sessions, Filters, Retained) = (new(this, _consuming), new(this), new(this));
    }

    public ModelExchanges Exchanges { get; }

    public ModelPolicies Policies { get; }

    public ModelQueueChanges QueueChanges { get; }

    public ModelPublishing Publishing { get; }

    public ModelDeadLetters DeadLetters { get; }

    public ModelDelays Delays { get; }

    public ModelPools Pools { get; }

    public ModelWaitingLists WaitingLists { get; }

    public ModelKeyedRequests Keys { get; }

    public ModelLimits Shared { get; }

    public ModelSessions Sessions { get; }

    public ModelFilters Filters { get; }

    public ModelRetained Retained { get; }

    public ModelRecipients Recipients => field ??= new(this);

    public ModelTrash Trash => field ??= new(this);

    /// <summary>The entries of the trash for which the engine has found no room in the current log entry.</summary>
    public List<uint> EvictedTrash => _results.EvictedTrash;

    public ClusterFeatures Features
    {
        get;
        set
        {
            bool hasNewDefaults = value.KeepsSessionMessages && !field.KeepsSessionMessages;
            bool opensSessions = value.HasOpenEndedSessions && !field.HasOpenEndedSessions;
            field = value;
            if (opensSessions)
            {
                Sessions.OpenThoseOfOneDay();
            }

            foreach (ModelQueue queue in hasNewDefaults ? Queues : [])
            {
                bool isOfMqtt = queue.Role is QueueRole.Session or QueueRole.SharedSubscription;
                queue.Layers = queue.Layers with
                {
                    Declaration = isOfMqtt && queue.Layers.Declaration.Settings.MaxMessages is { } limit
                        ? MqttQueues.DeclarationOfStored(limit, value) : queue.Layers.Declaration,
                };
            }
        }
    } = ClusterFeatures.Newest;

    public EngineLimits Limits { get; private set; } = new();

    /// <summary>The model shares this class with the engine.</summary>
    public LogCalendar Calendar { get; set; } = LogCalendar.Initial;

    /// <summary>The queues, in order of id.</summary>
    public List<ModelQueue> Queues { get; } = [];

    /// <summary>The last run of each node.</summary>
    public List<NodeRunInfo> Runs => _runs.All;

    public ModelResults Results { get; private set; } = new();

    /// <summary>The id of the run that sent the current batch; 0 if the batch belongs to no run.</summary>
    public uint Run { get; private set; }

    /// <summary>The sender of the current request.</summary>
    internal Utf8Text User { get; private set; }

    public ulong Index => _entry.Index;

    public long NowMs => _entry.TimeMs;

    /// <summary>The index of the request in its batch.</summary>
    public int Place => _request.Place;

    /// <summary>
    /// The work budget for serving the queues that the current request has changed. One unit is one message that is delivered,
    /// returned or removed.
    /// </summary>
    public int Work { get; set; }

    /// <param name="results">
    /// The engine's results for the same entry. The model counts neither work steps nor memory. So the model copies the engine's
    /// decisions that depend on work or memory: where the engine stops applying an entry, which requests are refused, and which
    /// dead letters are postponed. For idempotency keys, see <see cref="ModelKeys"/>.
    /// </param>
    public ModelResults Apply(in CommittedEntry entry, EngineResults results)
    {
        bool isEntry = Batch.TryRead(entry.Payload, out Batch batch);
        Consensus.Invariant.Require(isEntry, "the engine could read the entry");
        (_entry, Run, _results, Results) = (entry, batch.Run, results, new ModelResults());
        if (Run != 0 && !_runs.TryAdvance(Run, batch.Number))
        {
            Results.IsSkipped = true;
            return Results;
        }

        for (var requests = batch.GetEnumerator(); requests.MoveNext();)
        {
            Request request = requests.Current;
            User = requests.Sender.User.Copy();
            if (results.IsCut && request.Place == results.Requests.Count)
            {
                Record("is followed by a cut");
                _runs.Cut(Run);
                break;
            }

            Results.Requests.Add(Apply(request));
            foreach ((_, MessageHandle handle) in results.Unshared.Where(each => each.Place == request.Place))
            {
                List<ModelMessage> messages = Queues.Find(queue => queue.Id == handle.QueueId)?.Messages ?? [];
                if (messages.FindIndex(message => message.Position == handle.Position) is >= 0 and var at)
                {
                    messages[at] = messages[at] with { IsShared = false };
                }
            }
        }

        return Results;
    }

    public ModelQueue? Find(QueueName name) => Queues.Find(queue => queue.Name == name);

    /// <summary>The queue with this name, and the refusal if the session may not use the queue.</summary>
    public (ModelQueue? Queue, Refusal Refusal) Find(QueueName name, uint session)
    {
        ModelQueue? queue = Find(name);
        return (queue, queue is null ? Refusal.NoSuchQueue
            : !MayUse(queue, session) ? Refusal.Locked
            : Refusal.None);
    }

    /// <summary>The queue with this name, unless it is a queue of MQTT.</summary>
    public ModelQueue? FindOrdinary(QueueName name) => Find(name) is { Role: QueueRole.Ordinary } queue ? queue : null;

    public bool MayUse(ModelQueue queue, uint session) =>
        queue.Role == QueueRole.Ordinary && (queue.Owner == 0 || queue.Owner == SessionOf(session));

    public ulong SessionOf(uint id) => id == 0 ? 0 : Holder.Of(Run, id);

    /// <summary>Marks a queue as changed, so that its pending work is executed after the current request.</summary>
    public void MarkChanged(ModelQueue queue) => _changed.Add(queue);

    /// <summary>The engine's refusal of this request for lack of a resource, or null.</summary>
    /// <param name="place">The index of the refused operation in its transaction.</param>
    public RequestResult? RefusalOfEngine(Resource resource, int place) =>
        _results.Requests[Place] is { Refusal: Refusal.LimitReached } completion
        && (completion.Resource, completion.RefusedOperation) == (resource, place)
            ? completion with { RetryAfterMs = 0, RefusedOperation = 0 }
            : null;

    /// <summary>Whether the engine may have lacked the memory to copy the retained message of this topic.</summary>
    public bool MayLackMemoryFor(string topic) => HasMemoryLimit && _results.Requests[Place].NextTopic == topic;

    /// <summary>Whether the engine has stopped a scan after so many visits, perhaps for lack of memory or time.</summary>
    public bool MayHaveStoppedScanAfter(int visits) => (HasMemoryLimit || _results.WorkOf(Place, 1) >= Limits.MaxWorkPerEntry)
        && _results.Requests[Place].Scanned.Visits == visits;

    /// <summary>Whether the engine has stopped an import after so many messages, perhaps for lack of memory.</summary>
    public bool MayLackMemoryAfter(int imported) =>
        HasMemoryLimit && imported > 0 && _results.Requests[Place].Imported.Messages == imported;

    /// <summary>Whether the engine has stopped after so many imported filters, perhaps for lack of memory.</summary>
    public bool MayLackMemoryAfterFilters(int added) =>
        HasMemoryLimit && added > 0 && _results.Requests[Place].SessionImported.Filters == added;

    /// <summary>The engine's outcome of the next attempt to send a dead letter.</summary>
    public DeadLetterOutcome NextDeadLetter() => _results.DeadLetters.ElementAtOrDefault(Results.DeadLetters++);

    /// <summary>Whether the engine has had room for the next entry of routine drops.</summary>
    public bool NextTrashRoom() => _results.TrashRoom.ElementAtOrDefault(Results.RoutineEntries++);

    /// <summary>
    /// The bytes that the notes of the next message may have. Only a lack of memory or work allows fewer. A virtual host that is
    /// being deleted gets no more memory.
    /// </summary>
    public int NextNoteLimit(uint virtualHost)
    {
        int ofEngine = _results.NoteLimits.ElementAtOrDefault(Results.Noted++);
        bool mayLack = HasMemoryLimit || !Exchanges.HasVirtualHost(virtualHost)
            || _results.WorkOf(Place, 1) > Limits.MaxWorkPerRequest;
        return mayLack ? ofEngine : RaftMQ.Queues.Properties.MessageNotes.MaxBytes;
    }

    /// <summary>Whether a virtual host can run out of memory at all.</summary>
    public bool HasMemoryLimit => Limits.MaxMemoryBytes < EngineLimits.Highest
        || Exchanges.VirtualHosts.Exists(host => host.Limits[Resource.MemoryBytes] is not null);

    /// <summary>Records an event that the results do not show.</summary>
    public void Record(string what) => Results.Events.UnionWith([what, $"{_request.Kind} {what}"]);

    public RequestResult Do(IOperation operation) => operation switch
    {
        Publish publish => Publishing.Do(publish),
        Receive receive => _consuming.Do(receive),
        Settle settle => _consuming.Do(settle),
        Transaction transaction => _transactions.Do(transaction),
        Subscribe subscribe => _consuming.Do(subscribe),
        SetPrefetch prefetch => _consuming.Do(prefetch),
        SharePrefetch share => _consuming.Do(share),
        Cancel cancel => _consuming.Do(cancel),
        DeclareQueue declare => QueueChanges.Do(declare),
        ChangeQueue change => QueueChanges.Do(change),
        DeleteQueue delete => QueueChanges.Do(delete),
        StoreOffset store => QueueChanges.Do(store),
        PauseQueue pause => QueueChanges.Do(pause),
        MuteWarnings mute => QueueChanges.Do(mute),
        ChangeMessage change => QueueChanges.Do(change),
        PurgeQueue purge => QueueChanges.Do(purge),
        RedriveQueue redrive => QueueChanges.Do(redrive),
        CreateVirtualHost create => Exchanges.Do(create),
        DeleteVirtualHost delete => Exchanges.Do(delete),
        ChangeVirtualHostLimits change => Shared.Do(change),
        DeclareExchange declare => Exchanges.Do(declare),
        DeleteExchange delete => Exchanges.Do(delete),
        Bind bind => Exchanges.Do(bind),
        SetPolicy set => Policies.Do(set),
        DeletePolicy delete => Policies.Do(delete),
        ClaimQueue claim => Sessions.Do(claim),
        SettlePackets settle => Sessions.Do(settle),
        ChangeFilter change => Filters.Do(change),
        CopyRetained copy => Retained.Do(copy),
        ScanRetained scan => Retained.Do(scan),
        SetUser set => Recipients.Do(set),
        SetPermission set => Recipients.Do(set),
        SetTopicPermission set => Recipients.Do(set),
        ImportMessages import => new ModelImports(this).Do(import),
        RemoveExported removal => new ModelImports(this).Do(removal),
        LeaseMessages lease => new ModelImports(this).Do(lease),
        ImportSession import => new ModelSessionMoves(this).Do(import),
        RemoveSession removal => new ModelSessionMoves(this).Do(removal),
        ReportLostResults => default,
        RestoreTrash restore => ModelRestore.Do(this, restore),
        EraseTrash erase => Trash.Do(erase),
        EndSession end => _runs.Do(end),
        OpenRun open => _runs.Do(open),
        EndRun end => _runs.Do(end),
        AdvanceTime advance => _time.Advance(advance),
        ForwardDeadLetters forward => DeadLetters.Do(forward),
        ChangeLimits change => Do(change),
        _ => throw new ArgumentOutOfRangeException(nameof(operation), operation, "the model does not know it"),
    };

    private RequestResult Do(ChangeLimits change)
    {
        Limits = change.Changes.ApplyTo(Limits);
        return default;
    }

    private RequestResult Apply(Request request)
    {
        _request = request;
        _changed.Clear();
        Work = Limits.WorkPerRequest;
        IOperation operation = request.ReadOperation();
        Results.Operations.Add(operation);
        uint? hostId = operation switch
        {
            Publish publish => publish.VirtualHost,
            Settle settle => Queues.Find(queue => queue.Id == settle.Queue)?.Name.VirtualHost,
            _ => null,
        };
        int host = Exchanges.VirtualHosts.FindIndex(each => request.Epoch is not null && each.Id == hostId);
        if (host < 0)
        {
            return Apply(request, operation);
        }

        VirtualHostInfo before = Exchanges.VirtualHosts[host];
        RequestResult result = before.Epoch == request.Epoch && !before.BrokenFences.Contains(request.Fence)
            ? Apply(request, operation)
            : new RequestResult { Refusal = Refusal.StaleEpoch, NextEpoch = before.Epoch };
        if (result.LacksSpace)
        {
            Exchanges.VirtualHosts[host] = before with { Epoch = before.Epoch + 1 };
            return result with { NextEpoch = before.Epoch + 1 };
        }

        if (request.Fence != 0 && result.IsInvalidMessage)
        {
            Exchanges.VirtualHosts[host] = before.BrokenFences.Count == FenceSet.MaxCount
                ? before with { Epoch = before.Epoch + 1, BrokenFences = default }
                : before with { BrokenFences = before.BrokenFences.With(request.Fence) };
        }

        return result;
    }

    private RequestResult Apply(Request request, IOperation operation)
    {
        RequestResult completion = _results.Requests[Place];
        if (completion.Refusal == Refusal.TooMuchWork || (completion.Resource == Resource.MemoryBytes && HasMemoryLimit))
        {
            return completion;
        }

        // A virtual host that is being deleted may not grow, and only the engine knows whether new settings need more memory.
        if (completion.Refusal == Refusal.NoSuchVirtualHost && operation is ChangeQueue change
            && !Exchanges.HasVirtualHost(change.Queue.VirtualHost))
        {
            return completion;
        }

        RequestResult result = request.Key.IsEmpty ? Do(operation) : Keys.DoOnce(request, operation);
        int work = Work;
        Pools.MarkCalledQueues();
        while (_changed.MinBy(queue => queue.Id) is { } queue)
        {
            _changed.Remove(queue);
            queue.DeleteIfAbandoned();
            Pools.MarkCalledQueues();
            for (; work > 0 && queue.HasWork; work--)
            {
                queue.Serve();
            }
        }

        Delays.DeleteUnused();
        Trash.EndRequest();
        return result;
    }
}
