using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Routing;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>
/// Carries out requests: first a check that changes nothing, then the change, which cannot fail,
/// then the queues are served.
/// </summary>
internal sealed class RequestRules
{
    private readonly EngineState _state;
    private readonly RequestScope _scope;
    private readonly Publishing _publishing;
    private readonly Taking _taking;
    private readonly Settling _settling;
    private readonly Subscribing _subscribing;
    private readonly QueueChanges _changes;
    private readonly TopologyChanges _topology;
    private readonly HostAndPolicyChanges _hosts;
    private readonly AccountChanges _accounts;
    private readonly Transactions _transactions;
    private readonly Purging _purging;
    private readonly Runs _runs;
    private readonly TimeSteps _time;
    private readonly Cleanup _cleanup;
    private readonly KeyedRequests _keys;
    private readonly Assignment _assignment;
    private readonly MessageMoves _moves;

    public RequestRules(EngineState state, RequestScope scope)
    {
        (_state, _scope) = (state, scope);
        (var router, var space, var arrivals) = (new Router(state), new Space(state), new Arrivals(scope));
        var deadLetters = new DeadLetters(state, scope, router, space, arrivals);
        MessageMoves moves = _moves = new MessageMoves(state, scope, deadLetters);
        var removal = new QueueRemoval(state, scope);
        _assignment = new Assignment(state, scope, moves, removal);
        _publishing = new Publishing(state, scope, router, space, arrivals);
        _taking = new Taking(state, scope, moves);
        _subscribing = new Subscribing(state, scope, moves);
        _settling = new Settling(state, scope, moves, _subscribing);
        _changes = new QueueChanges(state, scope, removal);
        _topology = new TopologyChanges(state, scope);
        _accounts = new AccountChanges(state, scope);
        _cleanup = new Cleanup(state, scope, removal);
        _hosts = new HostAndPolicyChanges(state, scope, _accounts, _cleanup);
        _transactions = new Transactions(state, scope, _settling, _publishing, space);
        _purging = new Purging(state, scope, moves, deadLetters);
        _runs = new Runs(state, scope, _subscribing, removal);
        _time = new TimeSteps(state, scope, moves, _assignment, removal);
        _keys = new KeyedRequests(state, scope);
    }

    /// <param name="request">The next request of the entry.</param>
    /// <param name="work">The steps of <see cref="Work"/> that it took.</param>
    public RequestResult Apply(in Request request, out long work)
    {
        _scope.Begin(request.Place);
        _scope.AllowDeadLetters(Math.Max(1, _state.Limits.DeadLetterWork));
        _state.Topology.BeginRequest();
        long topologyWork = _state.Topology.Work;
        RequestResult result = ApplyOnce(request);
        work = _scope.Work + _state.Topology.Work - topologyWork;
        return result;
    }

    private RequestResult ApplyOnce(in Request request)
    {
        bool hasKey = !request.Key.IsEmpty;
        int listed = _scope.Results.Deliveries.Count + _scope.Results.Settled.Count;
        if (hasKey && _keys.TryAnswer(request, out RequestResult known))
        {
            // A repeated request does no more than list its messages again.
            _scope.Work += (_scope.Results.Deliveries.Count + _scope.Results.Settled.Count - listed) * Work.Message;
            return known;
        }

        RequestResult result = CarryOut(request);
        if (result.Refusal != Refusal.None)
        {
            return result;
        }

        if (hasKey)
        {
            _keys.Remember(request, result);
        }

        _assignment.ServeChanged(WorkFor(request.Kind));
        return result;
    }

    private int WorkFor(OperationKind kind) => kind is OperationKind.EndSession or OperationKind.EndRun or OperationKind.OpenRun
        ? _state.Limits.WorkPerAdvance
        : int.CreateSaturating(_state.Limits.WorkPerRequest + ((long)_state.Limits.WorkPerMessage * _scope.Messages));

    private RequestResult CarryOut(in Request request)
    {
        PayloadReader reader = request.Reader;
        switch (request.Kind)
        {
            case OperationKind.Publish:
                return Apply(Publish.Read(ref reader), request.Epoch);
            case OperationKind.Take:
                Take take = Take.Read(ref reader);
                return _taking.Check(take) is { Refusal: not Refusal.None } noTake ? noTake : _taking.Execute(take);
            case OperationKind.Settle:
                return _settling.Execute(Settle.Read(ref reader));
            case OperationKind.AdvanceTime:
                _cleanup.Continue();
                _time.Execute();
                return default;
            default:
                return CarryOut(request.ReadOperation());
        }
    }

    private RequestResult Apply(in Publish publish, uint? epoch)
    {
        VirtualHostState? host = epoch is null ? null : _state.VirtualHosts.Find(publish.VirtualHost);
        if (host is not null && host.Info.Epoch != epoch)
        {
            return new RequestResult { Refusal = Refusal.StaleEpoch, NextEpoch = host.Info.Epoch };
        }

        RequestResult refused = _publishing.Check(publish);
        if (host is not null && refused.LacksSpace)
        {
            _scope.Work += _state.VirtualHosts.All.Count;
            _state.VirtualHosts.Set(host.Info with { Epoch = host.Info.Epoch + 1 });
            return refused with { NextEpoch = host.Info.Epoch };
        }

        return refused.Refusal != Refusal.None ? refused : _publishing.Execute(publish, _state.LastIndex);
    }

    /// <summary>Operations that are rare enough to allocate.</summary>
    private RequestResult CarryOut(IOperation operation)
    {
        RequestResult refused = operation switch
        {
            Subscribe subscribe => _subscribing.Check(subscribe),
            Credit credit => _subscribing.Check(credit.Consumer),
            Cancel cancel => _subscribing.Check(cancel.Consumer),
            OpenRun open => _runs.Check(open),
            DeclareQueue declare => _changes.Check(declare),
            DeleteQueue delete => _changes.Check(delete),
            ChangeQueue change => _changes.Check(change.Queue, change.Session),
            PurgeQueue purge => _changes.Check(purge.Queue, purge.Session),
            RedriveQueue redrive => _changes.Check(redrive.Queue, redrive.Session),
            _ => default,
        };
        return refused.Refusal != Refusal.None ? refused : operation switch
        {
            Subscribe subscribe => _subscribing.Execute(subscribe),
            Credit credit => _subscribing.Execute(credit),
            Cancel cancel => _subscribing.Execute(cancel),
            OpenRun open => _runs.Execute(open),
            EndRun end => _runs.Execute(end),
            EndSession end => _runs.Execute(end),
            DeclareQueue declare => _changes.Execute(declare),
            DeleteQueue delete => _changes.Execute(delete),
            ChangeQueue change => _changes.Execute(change),
            PurgeQueue purge => _purging.Execute(purge),
            RedriveQueue redrive => _purging.Execute(redrive),
            RouteDeadLetters route => _moves.Execute(route),
            Transaction transaction => _transactions.Apply(transaction),
            DeclareExchange declare => _topology.Apply(declare),
            DeleteExchange delete => _topology.Apply(delete),
            Bind bind => _topology.Apply(bind),
            CreateVirtualHost create => _hosts.Apply(create),
            DeleteVirtualHost delete => _hosts.Apply(delete),
            ChangeVirtualHostLimits change => _hosts.Apply(change),
            SetPolicy set => _hosts.Apply(set),
            DeletePolicy delete => _hosts.Apply(delete),
            SetUser set => _accounts.Apply(set),
            DeleteUser delete => _accounts.Apply(delete),
            SetPermission set => _accounts.Apply(set),
            DeletePermission delete => _accounts.Apply(delete),
            AddToken add => _accounts.Apply(add),
            DeleteToken delete => _accounts.Apply(delete),
            ChangeLimits change => Change(change),
            _ => throw new InvalidOperationException($"{operation.Kind} has no rule in {nameof(RequestRules)}"),
        };
    }

    private RequestResult Change(ChangeLimits change)
    {
        _state.Limits = change.Changes.ApplyTo(_state.Limits);
        return default;
    }
}
