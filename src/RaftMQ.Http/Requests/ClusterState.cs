using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Requests;

/// <summary>
/// Reads and changes the replicated state for a request: queues, virtual hosts, users and tokens.
/// What cannot be carried out ends with a <see cref="ProblemException"/>.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class ClusterState(HttpService service)
{
    private const int RemovalPollMs = 20;

    public HttpService Service => service;

    /// <summary>Whether the guest may log in on this node, from wherever.</summary>
    public bool HasGuest => service.Access.Options.Guest != GuestAccess.Off;

    /// <summary>The problem of something that does not exist.</summary>
    public static ProblemException NotFound(string what) => new(Problem.Of(Reason.NotFound, what));

    /// <summary>Reads a small part of the state, in a time that does not grow with it.</summary>
    public async Task<TValue> ReadAsync<TValue>(HttpContext context, Func<QueueEngine, TValue> read) =>
        ValueOf(context, await service.Queues.ReadAsync(read, context.RequestAborted));

    /// <inheritdoc cref="ListGate.ListAsync"/>
    public async Task<TValue> ListAsync<TValue>(HttpContext context, Func<QueueEngine, TValue> read) =>
        ValueOf(context, await service.Lists.ListAsync(context, read));

    /// <inheritdoc cref="ListGate.SearchAsync"/>
    public async Task<TValue> SearchAsync<TValue>(HttpContext context, Func<QueueEngine, TValue> read) =>
        ValueOf(context, await service.Lists.SearchAsync(context, read));

    /// <summary>Carries out an operation.</summary>
    /// <param name="context">The request.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="queue">The queue that it names.</param>
    /// <param name="explain">Has other words than the usual ones for some refusals.</param>
    public async Task<OperationResult> DoAsync<T>(
        HttpContext context, T operation, string queue, Func<RequestResult, Problem?>? explain = null)
        where T : IOperation
    {
        OperationResult result = await context.SubmitAsync(RequestOf(operation));
        context.RequestAborted.ThrowIfCancellationRequested();
        if (result.Reply.Refusal != Refusal.None && explain?.Invoke(result.Reply) is { } problem)
        {
            throw new ProblemException(problem);
        }

        Require(result, queue);
        return result;
    }

    /// <summary>As the other method, for an operation that names an exchange.</summary>
    public async Task<OperationResult> DoWithExchangeAsync<T>(HttpContext context, T operation, string exchange)
        where T : IOperation
    {
        OperationResult result = await context.SubmitAsync(RequestOf(operation));
        context.RequestAborted.ThrowIfCancellationRequested();
        return Outcomes.ProblemOfExchange(result, exchange, service.Queues.Status) is { } problem
            ? throw new ProblemException(problem) : result;
    }

    /// <summary>As <see cref="DoAsync"/>, for an operation on a user or its tokens.</summary>
    public async Task<OperationResult> ChangeUserAsync<T>(HttpContext context, T operation, string user)
        where T : IOperation
    {
        // This creates the first administrator, if nobody has logged in with a password yet.
        await service.Access.ReadAccountsAsync(context.RequestAborted);
        return await DoAsync(context, operation, user);
    }

    /// <summary>All users, and the names of the virtual hosts at the same moment.</summary>
    public async Task<(Accounts Accounts, Dictionary<uint, string> Hosts)> AccountsAsync(HttpContext context)
    {
        await service.Access.ReadAccountsAsync(context.RequestAborted);
        return await SearchAsync(context, state =>
            (state.Accounts, state.VirtualHosts().ToDictionary(host => host.Number, host => host.Name.ToString())));
    }

    /// <summary>The virtual host in the path.</summary>
    public Task<VirtualHostInfo> HostAsync(HttpContext context) => HostAsync(context, context.RouteText("vhost"));

    /// <summary>A virtual host that must exist.</summary>
    public async Task<VirtualHostInfo> HostAsync(HttpContext context, string name)
    {
        var text = Utf8Text.Of(name);
        return await ReadAsync(context, queues => queues.FindVirtualHost(text)) ?? throw NotFound($"no vhost '{name}'");
    }

    /// <summary>The virtual host in the path, or all that the user may see.</summary>
    public async Task<VirtualHostInfo[]> HostsAsync(HttpContext context)
    {
        VirtualHostInfo[] hosts = context.Request.RouteValues.ContainsKey("vhost") ? [await HostAsync(context)]
            : await ListAsync<VirtualHostInfo[]>(context, queues => [.. queues.VirtualHosts()]);
        return [.. hosts.Where(host => context.Caller().MaySee(host.Number))];
    }

    /// <summary>Waits until a deleted virtual host is gone with all its contents. The deletion does not need this.</summary>
    public async Task WhenRemovedAsync(HttpContext context, uint virtualHost)
    {
        while (await ReadAsync(context, state => state.VirtualHosts().Any(host => host.Number == virtualHost)))
        {
            await Task.Delay(RemovalPollMs, context.RequestAborted);
        }
    }

    /// <summary>The encoding checks the limits of all fields.</summary>
    private static QueueRequest RequestOf<T>(T operation)
        where T : IOperation
    {
        try
        {
            return QueueRequest.Of(operation);
        }
        catch (ArgumentException)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "a field is outside its limits", "names, routing keys and patterns have at most 255 bytes"));
        }
    }

    private TValue ValueOf<TValue>(HttpContext context, in ReadResult<TValue> result)
    {
        context.RequestAborted.ThrowIfCancellationRequested();
        Require(new OperationResult(result.Outcome, result.Leader) { Limit = result.Limit }, "");
        return result.Value!;
    }

    private void Require(in OperationResult result, string queue)
    {
        if (result is { Outcome: RequestOutcome.Replied, Reply.Refusal: Refusal.NoSuchVirtualHost })
        {
            throw NotFound("the vhost does not exist any more");
        }

        if (Outcomes.ProblemOf(result, queue, service.Queues.Status) is { } problem)
        {
            throw new ProblemException(problem);
        }
    }
}
