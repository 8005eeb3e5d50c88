using System.Text;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Overviews;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// The overview, once or as a stream (<c>docs/reference/overview.md</c>). It needs no leader.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class OverviewEndpoints(HttpService service)
{
    private const int MaxStreams = 64;
    private const int MaxStreamsOfUser = 16;

    /// <summary>Users without a role cannot take the last streams from the operators.</summary>
    private const int ReservedStreams = 16;

    private readonly OverviewSampler _sampler = service.Overviews;
    private readonly Lock _gate = new();

    /// <summary>The user of each open stream.</summary>
    private readonly List<string> _streams = [];

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/overview", async context =>
        {
            QueryFields.Read(context.Request);
            await JsonAnswer.Write(context, (await _sampler.GetAsync()).For(context.Caller()), OverviewJson.Default.Overview);
        }).Requires(Requirement.User with { NeedsNoLeader = true });
        routes.MapGet("/v1/events", StreamAsync).Requires(Requirement.User with { NeedsNoLeader = true });
    }

    private async Task StreamAsync(HttpContext context)
    {
        var query = QueryFields.Read(context.Request, "queue", RoutePaths.VirtualHost);
        string host = query.Text(RoutePaths.VirtualHost) is { } named ? Encoding.UTF8.GetString(named) : "/";
        QueueName? queue = query.Text("queue") is { } name ? await FindAsync(context, Encoding.UTF8.GetString(name), host) : null;
        string user = context.Caller().Login.User;
        Open(user, context.Caller().Role >= UserRole.Monitor ? MaxStreams : MaxStreams - ReservedStreams);
        try
        {
            await new EventStream(service, context, queue, host).RunAsync(_sampler);
        }
        finally
        {
            lock (_gate)
            {
                _streams.Remove(user);
            }
        }
    }

    /// <summary>This needs no leader.</summary>
    private async Task<QueueName> FindAsync(HttpContext context, string queue, string hostName)
    {
        uint host = hostName == "/" ? 0
            : service.Queues.Status.VirtualHosts.Where(each => each.Name.ToString() == hostName)
                .Select(each => (uint?)each.Number).FirstOrDefault()
                ?? throw new ProblemException(Outcomes.NoSuchVirtualHost(hostName));
        Caller caller = context.Caller();
        if (!caller.MaySee(host))
        {
            await caller.RequireVirtualHostAsync(host, context.RequestAborted);
        }

        return QueueNames.CheckExisting(queue) is { } problem ? throw new ProblemException(problem) : QueueName.Of(queue, host);
    }

    private void Open(string user, int maxStreams)
    {
        lock (_gate)
        {
            string? full = _streams.Count >= maxStreams ? $"{_streams.Count} event streams are open on this node"
                : _streams.Count(each => each == user) >= MaxStreamsOfUser ? $"{user} has {MaxStreamsOfUser} event streams"
                : null;
            if (full is not null)
            {
                throw new ProblemException(new Problem(Reason.Overloaded, full) { Advice = "close one, or ask another node" });
            }

            _streams.Add(user);
        }
    }
}
