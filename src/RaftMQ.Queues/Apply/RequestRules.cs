namespace RaftMQ.Queues.Apply;

/// <summary>
/// Executes requests. Each operation calls its own rule. A rule first checks the request without changing anything, and then
/// makes the change, which cannot fail. Afterwards the changed queues are served.
/// </summary>
internal sealed class RequestRules
{
    private readonly EngineState _state;
    private readonly RequestScope _scope;
    private readonly KeyedRequests _keys;
    private readonly Dispatcher _dispatcher;
    private readonly Packing _packing;
    private readonly Router _router;
    private readonly DeadLettering _deadLetters;

    public RequestRules(EngineState state, RequestScope scope)
    {
        (_state, _scope) = (state, scope);
        _packing = new Packing(state, scope);
        var unpacking = new Unpacking(state, scope);
        var grouping = new Grouping(state, scope);
        var waiting = new WaitingLists(state, scope);
        (_router, var space, var arrivals) = (new Router(state), new Space(state), new Arrivals(state, scope, grouping, waiting));
        var deduplication = new Deduplication(state, scope);
        var lastValues = new LastValues(state, scope);
        var recipients = new Recipients(state, scope, arrivals);
        _deadLetters = new DeadLettering(state, scope, _router, space, arrivals, deduplication, waiting, lastValues, recipients);
        var sharing = new PrefetchSharing(state, scope);
        Trashing = new Trashing(state, scope);
        var routineDrops = new RoutineDrops(state, scope, Trashing);
        var definitions = new DefinitionTrashing(state, Trashing);
        Restoring = new Restoring(state, scope, arrivals, grouping, lastValues, Trashing);
        Moves = new MessageMoves(state, scope, _deadLetters, grouping, sharing, waiting, Trashing, routineDrops, unpacking);
        lastValues.Moves = Moves;
        var wills = new Wills(state, scope, arrivals, Moves);
        var removal = new QueueRemoval(state, scope, sharing, wills, Trashing, routineDrops);
        var cleanup = new Cleanup(state, scope, removal, waiting, Trashing, definitions);
        _dispatcher = new Dispatcher(state, scope, Moves, removal, sharing, Trashing, unpacking);
        _keys = new KeyedRequests(state, scope);
        var replacements = new Replacements(state, scope, _router, lastValues);
        RetainedCopies = new RetainedCopies(state, scope, arrivals, Moves, recipients);
        Publishing = new Publishing(
            state, scope, _router, space, arrivals, deduplication, replacements, recipients, RetainedCopies, routineDrops);
        Receiving = new Receiving(state, scope, Moves, grouping, unpacking);
        Subscribing = new Subscribing(state, scope, Moves, sharing, _dispatcher);
        Settling = new Settling(
            state, scope, Moves, Subscribing, recipients, new Noting(state, scope, space), unpacking, grouping, _dispatcher);
        Queues = new QueueChanges(state, scope, removal, Trashing);
        Topology = new TopologyChanges(state, scope, removal, arrivals, definitions);
        state.Topology.OnDeleted = Topology.OnDeleted;
        Accounts = new AccountChanges(state, scope);
        Hosts = new HostChanges(state, scope, Accounts, cleanup, definitions);
        Policies = new PolicyChanges(state, scope, Trashing);
        Transactions = new Transactions(state, scope, Settling, Publishing, space);
        Purging = new Purging(state, scope, Moves, _deadLetters, Queues, Trashing, unpacking);
        Claims = new Claims(state, scope, Subscribing, Settling, removal, wills);
        Filters = new Filters(state, scope, RetainedCopies);
        Imports = new Imports(state, scope, space, arrivals, grouping, lastValues, Moves, unpacking);
        SessionMoves = new SessionMoves(state, scope, Claims, Filters, RetainedCopies, Imports, removal, wills);
        state.Topology.OnLastMemberLeft = Filters.OnLastMemberLeft;
        Runs = new Runs(state, scope, Subscribing, removal, Claims);
        Time = new TimeSteps(state, scope, Moves, _dispatcher, removal, cleanup, Trashing);
    }

    public Publishing Publishing { get; }

    public Receiving Receiving { get; }

    public Settling Settling { get; }

    public Subscribing Subscribing { get; }

    public Transactions Transactions { get; }

    public MessageMoves Moves { get; }

    public QueueChanges Queues { get; }

    public Purging Purging { get; }

    public Trashing Trashing { get; }

    public Restoring Restoring { get; }

    public TopologyChanges Topology { get; }

    public HostChanges Hosts { get; }

    public PolicyChanges Policies { get; }

    public AccountChanges Accounts { get; }

    public Claims Claims { get; }

    public Filters Filters { get; }

    public RetainedCopies RetainedCopies { get; }

    public Imports Imports { get; }

    public SessionMoves SessionMoves { get; }

    public Runs Runs { get; }

    public TimeSteps Time { get; }

    /// <param name="work">The steps of <see cref="Work"/> that the request took.</param>
    public RequestResult Apply(in Request request, in Sender sender, out long work)
    {
        (_state.Events.Sender, _state.Events.Request) = (sender, request.Kind);
        _scope.Begin(request.Place, request.Epoch, request.Fence);
        _scope.AllowDeadLetters(Math.Max(1, _state.Limits.DeadLetterWork));
        _state.Topology.BeginRequest();
        _state.LastDefiningEntry = DefinesNothing(request.Kind) ? _state.LastDefiningEntry : _state.LastIndex;
        long topologyWork = _state.Topology.Work;
        RequestResult result = ApplyOnce(request);
        work = _scope.Work + _state.Topology.Work - topologyWork;

        // The sender is a slice of the entry, and would keep all of it in memory.
        _state.Events.Sender = default;

        // The last routes would keep thousands of deleted queues in memory, for which nobody pays.
        _router.DropStaleRoutes();
        Publishing.ForgetTargets();
        _deadLetters.ForgetTargets();
        return result;
    }

    private static bool DefinesNothing(OperationKind kind) => kind is OperationKind.Publish or OperationKind.Settle
        or OperationKind.Receive or OperationKind.Transaction or OperationKind.Subscribe or OperationKind.Cancel
        or OperationKind.SetPrefetch or OperationKind.StoreOffset or OperationKind.EndSession or OperationKind.AdvanceTime
        or OperationKind.SettlePackets or OperationKind.CopyRetained or OperationKind.ScanRetained;

    private RequestResult ApplyOnce(in Request request)
    {
        bool hasKey = _scope.HasKey = !request.Key.IsEmpty;
        int listed = _scope.Results.Deliveries.Count + _scope.Results.Settled.Count;
        if (hasKey && _keys.TryRespond(request, out RequestResult known))
        {
            // A duplicate request is not executed. Count work only for the deliveries and settle results that it repeats.
            _scope.Work += (_scope.Results.Deliveries.Count + _scope.Results.Settled.Count - listed) * Work.Message;
            return known;
        }

        // The rule that moves the messages asks the trash itself, because it knows what they free there.
        _state.IsRestoring = request.IsPartOfRestore && request.Kind != OperationKind.RestoreTrash;
        RequestResult result = request.Type.Execute(request.Reader, this);
        _state.IsRestoring = false;
        if (result.IsRefused)
        {
            return result;
        }

        if (hasKey)
        {
            _keys.Remember(request, result);
        }

        _state.Events.Sender = default;
        _dispatcher.ServeChanged(_scope.EndsSessions
            ? _state.Limits.WorkPerAdvance
            : int.CreateSaturating(_state.Limits.WorkPerRequest + ((long)_state.Limits.WorkPerMessage * _scope.Messages)));
        Trashing.EndRequest();
        _packing.Continue();
        return result;
    }
}
