using System.Buffers;
using System.Diagnostics.Metrics;
using System.IO.Pipelines;
using RaftMQ.Broker;
using RaftMQ.Node.Telemetry;

namespace RaftMQ.Http.Metrics;

/// <summary>
/// The metrics of a node (<c>docs/reference/metrics.md</c>). They are recorded until it is
/// disposed.
/// </summary>
internal sealed class NodeMetrics : IDisposable
{
    private readonly MetricStore _store;
    private readonly Meter _meter;
    private readonly MessageTotals _totals;

    public NodeMetrics(HttpService service)
    {
        _store = new MetricStore(scope: this);
        _meter = new Meter(new MeterOptions(Signals.Name) { Scope = this });
        _totals = new MessageTotals(service.Queues);
        _totals.AddTo(_meter);
        new StatusMetrics(service, _meter).Add();
        ReplicaCounters.Begin();
        RefusalCounters.Begin();
    }

    /// <summary>Writes all metrics but those of single queues.</summary>
    public async Task WriteAsync(IBufferWriter<byte> output)
    {
        await _totals.RefreshAsync();
        _store.Write(output);
    }

    /// <summary>Writes the metrics of single queues.</summary>
    /// <exception cref="ProblemException">The queues cannot be read now.</exception>
    public Task WriteAsync(QueueSelection selection, PipeWriter output, CancellationToken clientGone) =>
        QueueMetrics.WriteAsync(_totals, selection, output, clientGone);

    public void Dispose()
    {
        _meter.Dispose();
        _store.Dispose();
    }
}
