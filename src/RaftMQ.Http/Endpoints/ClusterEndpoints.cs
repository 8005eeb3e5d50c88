using System.Globalization;
using System.Text;
using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Peers;
using RaftMQ.Http.Reports;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// The members of the cluster and its limits (<c>docs/reference/cluster.md</c>). Every change may
/// be sent again. Only the leader changes members; another node redirects to it, or
/// passes the change on.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class ClusterEndpoints(HttpService service)
{
    /// <summary>A member and its addresses take far less.</summary>
    private const int MaxChangeBytes = 4 * 1024;

    /// <summary>
    /// How often the node's status is read, at most, until it shows a change that was carried out.
    /// </summary>
    private const int MaxStatusReads = 1_000;

    private const int ExampleClientPort = 8080;
    private const int ExamplePeerPort = 7001;
    private const string MemberExample = """{"client": "10.0.0.4:8080", "peer": "10.0.0.4:7001"}""";
    private const string LeaderExample = """{"node": 2}""";

    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder cluster = routes.MapGroup("/v1/cluster");
        cluster.MapRead("", context =>
            JsonAnswer.Write(context, ClusterReports.Of(service.Queues.Status), ClusterReportJson.Default.ClusterReport))
            .Requires(Requirement.Monitor with { NeedsNoLeader = true });
        cluster.MapRead("/limits", GetLimitsAsync).Requires(Requirement.User);
        cluster.MapPatch("/limits", ChangeLimitsAsync).Requires(Requirement.Operator);
        cluster.MapPut("/leader", PutLeaderAsync).Requires(Requirement.Operator with { IsAudited = true });
        cluster.MapPut("/members/{node}", AddAsync).Requires(Requirement.Admin with { IsAudited = true });
        cluster.MapPatch("/members/{node}", MoveAsync).Requires(Requirement.Admin with { IsAudited = true });
        cluster.MapDelete("/members/{node}", context => ChangeAsync(context, new MemberRemoval(MemberOf(context))))
            .Requires(Requirement.Admin with { IsAudited = true });
    }

    /// <summary>The limits in force, as far as this node has applied the log.</summary>
    private Task GetLimitsAsync(HttpContext context)
    {
        if (service.Queues.Status.Limits is { } limits)
        {
            return JsonAnswer.Write(context, LimitFields.Of(limits), ChangeFieldsJson.Default.DictionaryStringInt64);
        }

        ProblemAnswer.Write(context, Outcomes.NoLeader(service.Queues.Status));
        return Task.CompletedTask;
    }

    /// <summary>
    /// The limits that the body names change, the others stay. The answer has all that are in force
    /// then.
    /// </summary>
    private async Task ChangeLimitsAsync(HttpContext context)
    {
        LimitChanges changes = await ReadAsync(context, body => LimitFields.Read(body, service.Limits));
        OperationResult result = await context.SubmitAsync(QueueRequest.Of(new ChangeLimits(changes)));
        if (!_results.TryAccept(context, result, string.Empty))
        {
            return;
        }

        // The node publishes its status a moment after it answers the request.
        for (int reads = 0; service.Queues.Status.AppliedIndex.Value < result.Index && reads < MaxStatusReads; reads++)
        {
            await Task.Delay(1, context.RequestAborted);
        }

        await JsonAnswer.Write(context, LimitFields.Of(service.Limits), ChangeFieldsJson.Default.DictionaryStringInt64);
    }

    /// <summary>
    /// Leadership goes to the node of the body, or to the one with the most complete log.
    /// </summary>
    private async Task PutLeaderAsync(HttpContext context)
    {
        uint? successor = await ReadAsync(context, body => NodeOf(JsonFields.Read(body, LeaderExample, "node"), "node"));
        await ChangeAsync(context, new LeadershipTransfer(successor is { } node ? new NodeId(node) : null));
    }

    /// <summary>Adds a member, or lets it replace another.</summary>
    private async Task AddAsync(HttpContext context)
    {
        NodeId node = MemberOf(context);
        ClusterChange change = await ReadAsync<ClusterChange>(context, body =>
        {
            JsonFields fields = JsonFields.Read(body, MemberExample, "client", "peer", "replaces");
            uint? replaces = NodeOf(fields, "replaces");
            (string client, string peer) = AddressesOf(fields);
            var member = new Member(node, 0, peer, client);
            return replaces is { } leaves ? new MemberReplacement(new NodeId(leaves), member) : new MemberAddition(member);
        });
        await ChangeAsync(context, change);
    }

    /// <summary>Changes the addresses of a member.</summary>
    private async Task MoveAsync(HttpContext context)
    {
        NodeId node = MemberOf(context);
        (string client, string peer) =
            await ReadAsync(context, body => AddressesOf(JsonFields.Read(body, MemberExample, "client", "peer")));
        await ChangeAsync(context, new MemberMove(node, peer, client));
    }

    private async Task ChangeAsync(HttpContext context, ClusterChange change)
    {
        bool forwards = QueryFields.Read(context.Request, "forward").Flag("forward");
        ChangeResult result = await service.Queues.ChangeAsync(change, context.RequestAborted);
        string? leader = result.Outcome == ChangeOutcome.NotLeader ? ClientAddressOf(result.Leader) : null;
        ChangeVerdict verdict =
            forwards && leader is not null ? await ForwardAsync(change, result.Leader!.Value) : ChangeVerdict.Of(result);
        Problem? problem = verdict.Outcome switch
        {
            ChangeOutcome.Done => null,
            ChangeOutcome.Refused when verdict.IsTargetNotReady => Problem.Of(Reason.TargetNotReady, verdict.Why!),
            ChangeOutcome.Refused => Problem.Of(Reason.ChangeRefused, verdict.Why!),
            ChangeOutcome.Busy => new Problem(Reason.ChangeUnderWay),
            ChangeOutcome.TooFewVoters => Problem.Of(Reason.TooFewVoters, verdict.Why!),
            ChangeOutcome.NotLeader => Outcomes.NoLeader(service.Queues.Status),
            _ => new Problem(Reason.OutcomeUnknown),
        };
        if (problem is null)
        {
            JsonAnswer.Write(context.Response, StatusCodes.Status200OK, "{}"u8);
        }
        else if (!forwards && leader is not null)
        {
            context.Response.Headers.Location = $"{service.Scheme}://{leader}{context.Request.Path}";
            context.Response.StatusCode = StatusCodes.Status307TemporaryRedirect;
        }
        else
        {
            ProblemAnswer.Write(context, problem);
        }
    }

    /// <summary>For clients that cannot follow a redirect, such as a page in a browser.</summary>
    private async Task<ChangeVerdict> ForwardAsync(ClusterChange change, NodeId leader)
    {
        // The leader answers within its own request timeout.
        var timeout = TimeSpan.FromMilliseconds(service.Options.Replica.RequestTimeoutMilliseconds + 1_000);
        var question = new PeerQuestion { Change = ForwardedChange.Of(change) };
        PeerAnswer answer = await service.Peers.AskAsync(leader, question, timeout);
        return answer.Change
            ?? new ChangeVerdict(answer.IsUnasked ? ChangeOutcome.NotLeader : ChangeOutcome.OutcomeUnknown, null);
    }

    private async ValueTask<T> ReadAsync<T>(HttpContext context, Func<ReadOnlySpan<byte>, T> read)
    {
        MediaType.RequireJson(context.Request);
        using RequestBody body = await service.Bodies.ReadAsync(context.Request, MaxChangeBytes);
        return read(body.Bytes);
    }

    private static NodeId MemberOf(HttpContext context)
    {
        string text = context.RouteText("node");
        return uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number) && number >= 1
            ? new NodeId(number) : throw Refused($"{text} is not a node number");
    }

    private static uint? NodeOf(JsonFields fields, string name) => (uint?)fields.Number(name, 1, uint.MaxValue);

    private static (string Client, string Peer) AddressesOf(JsonFields fields)
    {
        string client = Encoding.UTF8.GetString(fields.Text("client") ?? throw fields.Missing("client"));
        string peer = Encoding.UTF8.GetString(fields.Text("peer") ?? throw fields.Missing("peer"));
        try
        {
            return HostPort.ParseReachable(client, ExampleClientPort) == HostPort.ParseReachable(peer, ExamplePeerPort)
                ? throw Refused($"{client} cannot be both addresses") : (client, peer);
        }
        catch (FormatException wrong)
        {
            throw Refused(wrong.Message);
        }
    }

    private static ProblemException Refused(string what) => new(new Problem(Reason.BadMember, what));

    private string? ClientAddressOf(NodeId? leader) => leader is { } known && known != service.Options.Node
        ? service.Queues.Status.Membership?.Find(known)?.ClientAddress : null;
}
