using System.Net.ServerSentEvents;
using RaftMQ.Node.Scheduling;

namespace RaftMQ.Monitoring;

/// <summary>
/// What a logged-in client can see of the nodes and the cluster. Each method checks the client's role, or leaves out what the
/// client may not see, except the two for health checks, which every user may call. Only <see cref="TailAsync"/> needs a leader:
/// no other method of this class is linearizable.
/// </summary>
public sealed class MonitorSession
{
    /// <summary>Ports rarely change, so a list of ports may be this old.</summary>
    private static readonly TimeSpan MaxAgeOfPorts = TimeSpan.FromSeconds(5);

    /// <summary>A node that has just started or joined may need a moment to catch up.</summary>
    private const int RemovalChecks = 4;

    private readonly BrokerSession _session;
    private readonly NodeMonitor _monitor;

    public MonitorSession(BrokerSession session, NodeMonitor monitor) => (_session, _monitor) = (session, monitor);

    public StatisticsSession Statistics => new(_session, _monitor);

    public DiagnosisSession Diagnosis => new(_session, _monitor);

    public JournalSession Journal => new(_session, _monitor);

    public ClientsSession Clients => new(_session, _monitor);

    public MapSession Map => new(_session, _monitor);

    private Caller Caller => _session.Caller;

    private CancellationToken Aborted => _session.Aborted;

    /// <summary>The state of this node. Needs the role monitor.</summary>
    public async ValueTask<NodeReport> GetNodeAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return StatusReports.OfNode(_monitor.Status, _monitor);
    }

    /// <summary>The members and the leader, as this node knows them. Needs the role monitor.</summary>
    public async ValueTask<ClusterReport> GetClusterAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return StatusReports.OfCluster(_monitor.Status);
    }

    /// <summary>Asks all members how they are now. Needs the role monitor, but no leader.</summary>
    public async Task<IReadOnlyList<NodeState>> ListNodesAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return (await _monitor.Poll.GetAsync(TimeSpan.Zero, Aborted)).States.ToList();
    }

    /// <summary>The open ports of this node, and then those of the other nodes if the client has the role monitor.</summary>
    public async Task<IEnumerable<(uint Node, OpenPort Port)>> ListPortsAsync()
    {
        uint self = _monitor.Node;
        IEnumerable<NodeState> nodes =
            Caller.Role >= UserRole.Monitor ? (await _monitor.Poll.GetAsync(MaxAgeOfPorts, Aborted)).States : [];
        return _monitor.OpenPorts().Select(port => (self, port)).Concat(nodes.Where(node => node.Node != self)
            .SelectMany(node => node.Process?.Ports ?? [], (node, port) => (node.Node, port)));
    }

    public async Task<uint[]> ListFullDisksAsync() =>
    [
        .. (await _monitor.Poll.GetAsync(TimeSpan.Zero, Aborted)).States
            .Where(node => node.Process?.IsDiskFull == true).Select(node => node.Node),
    ];

    /// <summary>
    /// Why this node should not be stopped now; null if it may be. Only a client with the role monitor learns the details,
    /// because they name addresses and files.
    /// </summary>
    public async Task<string?> WhyNotStopAsync() => (await _monitor.Poll.GetAsync(TimeSpan.Zero, Aborted)).Reserve.WhyNotStop()
        is not { } reason ? null
        : Caller.Role >= UserRole.Monitor ? reason
        : $"node {_monitor.Node} should not be stopped now; a user with the role monitor sees why";

    /// <exception cref="ProblemException">The cluster would have no leader after the removal of this member.</exception>
    public async Task RequireRemovableAsync(uint node)
    {
        for (int check = 1; (await _monitor.Poll.GetAsync(TimeSpan.Zero, Aborted)).Reserve.WhyNotRemove(node) is { } why; check++)
        {
            if (check == RemovalChecks)
            {
                throw new ProblemException(Problem.Of(
                    Reason.ChangeRefused, $"node {node} is not removed, because the cluster would stop: {why.Text}",
                    $"{why.Advice}; to remove it anyway, use raftmq cluster remove {node} --force"));
            }

            await Task.Delay(TimeSpan.FromSeconds(1), Scheduler.Current.Stopwatch, Aborted);
        }
    }

    /// <summary>The part of the overview that the client may see. The overview is at most about a second old.</summary>
    public async Task<Overview> GetOverviewAsync()
    {
        Overview overview = (await _monitor.Overviews.GetAsync()).For(Caller);
        _session.Connection.PayForResponse(
            overview.Problems.Concat(overview.Notices).Sum(each => sizeof(char) * (each.Text.Length + each.Advice.Length)));
        return overview;
    }

    /// <summary>
    /// Lists an alarm for each virtual host that has used up its share of a shared limit. Includes only the virtual hosts that
    /// the client may see.
    /// </summary>
    public async Task<IReadOnlyList<LimitAlarm>> GetAlarmsAsync() => (await _monitor.Overviews.GetAsync()).AlarmsFor(Caller);

    /// <summary>Streams the overview each second, until the client loses its rights or the node stops.</summary>
    /// <param name="queue">The name of a queue whose counts are also sent; null for none.</param>
    /// <param name="hasHistory">Whether the first event has the samples of the last hour.</param>
    /// <param name="send">Sends the events to the client. The data of each event is a record of RaftMQ.Contracts. Not called if
    /// the stream is refused.</param>
    public Task WatchAsync(
        string? queue, string virtualHost, bool hasHistory, Func<IAsyncEnumerable<SseItem<object>>, Task> send) =>
        _monitor.Streams.WatchAsync(Caller, queue, virtualHost, hasHistory, send, Aborted);

    /// <summary>Streams the messages that clients publish. Needs the read permission, and a leader when it begins.</summary>
    /// <param name="send">As in <see cref="WatchAsync"/>.</param>
    public Task TailAsync(TailFilter filter, Func<IAsyncEnumerable<SseItem<object>>, Task> send) =>
        _monitor.Tails.RunAsync(_session, filter, send);

    /// <summary>All metrics except those of single queues, in the text format of Prometheus. Needs the role monitor.</summary>
    public async Task<ReadOnlyMemory<byte>> GetMetricsAsync()
    {
        var text = new ArrayBufferWriter<byte>();
        await (await RequireMetricsAsync()).WriteAsync(text);
        return text.WrittenMemory;
    }

    /// <summary>Writes the metrics of single queues, in the text format of Prometheus. Needs the role monitor.</summary>
    public async Task WriteQueueMetricsAsync(QueueSelection selection, PipeWriter output)
    {
        NodeMetrics metrics = await RequireMetricsAsync();
        await metrics.WriteAsync(selection, output, _session.Connection);
    }

    /// <summary>Writes metrics with the names of RabbitMQ for each queue. Needs the role monitor.</summary>
    /// <param name="isDetailed">False for RabbitMQ's <c>/metrics/per-object</c>, true for its <c>/metrics/detailed</c>.</param>
    /// <param name="virtualHosts">The names of virtual hosts; empty for all.</param>
    public async Task WriteRabbitMqMetricsAsync(bool isDetailed, string[] virtualHosts, PipeWriter output)
    {
        RabbitMqMetrics metrics = (await RequireMetricsAsync()).RabbitMq ?? throw new ProblemException(
            Problem.Of(Reason.NotFound, "this node has no metrics with the names of RabbitMQ", "set metrics.rabbitmq to true"));
        await metrics.WriteQueuesAsync(isDetailed, new QueueSelection([], virtualHosts), output, _session.Connection);
    }

    private async ValueTask<NodeMetrics> RequireMetricsAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return _monitor.Metrics ?? throw new ProblemException(
            Problem.Of(Reason.NotFound, "the metrics of this node are off", "set metrics.enabled to true"));
    }
}
