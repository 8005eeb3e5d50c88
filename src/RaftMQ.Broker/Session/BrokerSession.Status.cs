using System.Net.ServerSentEvents;

namespace RaftMQ.Broker;

// The status of the node and the cluster. No method is linearizable, so none needs a leader.
public sealed partial class BrokerSession
{
    /// <summary>The state of this node. Needs the role monitor.</summary>
    public async ValueTask<NodeReport> GetNodeAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return StatusReports.OfNode(Node.Status, _broker.Monitor);
    }

    /// <summary>The members and the leader, as this node knows them. Needs the role monitor.</summary>
    public async ValueTask<ClusterReport> GetClusterAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return StatusReports.OfCluster(Node.Status);
    }

    /// <summary>The part of the overview that the client may see. The overview is at most about a second old.</summary>
    public async Task<Overview> GetOverviewAsync() => (await _broker.Overviews.GetAsync()).For(Caller);

    /// <summary>
    /// Lists an alarm for each virtual host that has used up its share of a shared limit. Includes only the virtual hosts that
    /// the client may see.
    /// </summary>
    public async Task<IReadOnlyList<LimitAlarm>> GetAlarmsAsync() => (await _broker.Overviews.GetAsync()).AlarmsFor(Caller);

    /// <summary>Streams the overview each second, until the client loses its rights or the node stops.</summary>
    /// <param name="queue">The name of a queue whose counts are also sent; null for none.</param>
    /// <param name="virtualHost">The name of the queue's virtual host.</param>
    /// <param name="hasHistory">Whether the first event has the samples of the last hour.</param>
    /// <param name="send">Sends the events to the client. The data of each event is a record of RaftMQ.Contracts. Not called if
    /// the stream is refused.</param>
    public Task WatchAsync(
        string? queue, string virtualHost, bool hasHistory, Func<IAsyncEnumerable<SseItem<object>>, Task> send) =>
        _broker.Streams.WatchAsync(Caller, queue, virtualHost, hasHistory, send, Aborted);

    /// <summary>All metrics except those of single queues, in the text format of Prometheus. Needs the role monitor.</summary>
    public async Task<ReadOnlyMemory<byte>> GetMetricsAsync()
    {
        var text = new ArrayBufferWriter<byte>();
        await (await RequireMetricsAsync()).WriteAsync(text);
        return text.WrittenMemory;
    }

    /// <summary>Writes the metrics of single queues, in the text format of Prometheus. Needs the role monitor.</summary>
    /// <param name="beginResponse">Returns the writer of the response. Called once the memory for the response is
    /// reserved.</param>
    public async Task WriteQueueMetricsAsync(QueueSelection selection, Func<PipeWriter> beginResponse)
    {
        NodeMetrics metrics = await RequireMetricsAsync();
        await _connection.ReserveResponseAsync();
        await metrics.WriteAsync(selection, beginResponse(), Aborted);
    }

    /// <summary>Writes metrics with the names of RabbitMQ for each queue. Needs the role monitor.</summary>
    /// <param name="isDetailed">False for RabbitMQ's <c>/metrics/per-object</c>, true for its <c>/metrics/detailed</c>.</param>
    /// <param name="virtualHosts">The names of virtual hosts; empty for all.</param>
    /// <param name="beginResponse">As for <see cref="WriteQueueMetricsAsync"/>.</param>
    public async Task WriteRabbitMqMetricsAsync(bool isDetailed, string[] virtualHosts, Func<PipeWriter> beginResponse)
    {
        RabbitMqMetrics metrics = (await RequireMetricsAsync()).RabbitMq ?? throw new ProblemException(
            Problem.Of(Reason.NotFound, "this node has no metrics with the names of RabbitMQ", "set metrics.rabbitmq to true"));
        await _connection.ReserveResponseAsync();
        await metrics.WriteQueuesAsync(isDetailed, new QueueSelection([], virtualHosts), beginResponse(), Aborted);
    }

    /// <summary>One page of the AMQP connections of all nodes. Needs the role monitor.</summary>
    /// <param name="search">A substring of the id, the names, the user or the virtual host; empty for all connections.</param>
    /// <param name="limit">Offset plus limit must not exceed <see cref="ConnectionList.MaxListed"/>.</param>
    public async Task<ConnectionList> ListConnectionsAsync(string search, int offset, int limit)
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return await _broker.AllConnections.ListAsync(search, offset, limit, Aborted);
    }

    /// <summary>Closes an AMQP connection on any node, or one of its channels. Needs the role operator.</summary>
    /// <param name="id">The connection's id, or the id of its session.</param>
    /// <param name="reason">The text that the client of the closed connection receives.</param>
    public Task CloseConnectionAsync(string id, string reason, int? channel = null) => AuditAsync(UserRole.Operator, async () =>
    {
        await _broker.AllConnections.CloseAsync(new ConnectionClose(id, reason, channel));
        return Done;
    });

    private async ValueTask<NodeMetrics> RequireMetricsAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return _broker.Metrics ?? throw new ProblemException(
            Problem.Of(Reason.NotFound, "the metrics of this node are off", "set metrics.enabled to true"));
    }
}
