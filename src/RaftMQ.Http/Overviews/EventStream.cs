using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Text.Json;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Overviews;

/// <summary>Sends the overview to one client each second, as server-sent events.</summary>
/// <param name="service">The node.</param>
/// <param name="context">The request.</param>
/// <param name="queue">A queue to send, too; null for none.</param>
/// <param name="hostName">The name of its virtual host.</param>
internal sealed class EventStream(HttpService service, HttpContext context, QueueName? queue, string hostName)
{
    private readonly Caller _caller = context.Caller();
    private readonly PipeWriter _body = context.Response.BodyWriter;
    private readonly LocalReads _reads = new(service.Queues, TimeSpan.FromSeconds(0.8));
    private Reading? _earlier;

    /// <summary>Why the stream ends; null if it goes on.</summary>
    private Reason? End =>
        service.Connections.IsDraining ? Reason.Stopping
        : _caller.Role is null ? Reason.NotAuthenticated
        : queue is { } name && !_caller.MaySee(name.VirtualHost) ? Reason.NotPermitted
        : null;

    /// <summary>Ends when the client goes, loses its rights, or the node stops.</summary>
    public async Task RunAsync(OverviewSampler sampler)
    {
        context.Response.ContentType = "text/event-stream";
        context.Response.Headers.CacheControl = "no-store";

        // The client must not keep the connection of a node that stops, and nginx must not collect
        // the events.
        context.Response.Headers.Connection = "close";
        context.Response.Headers["X-Accel-Buffering"] = "no";
        await context.Response.StartAsync(context.RequestAborted);
        _body.Write("retry: 1000\n\n"u8);
        Reason reason = await SendUntilEndAsync(sampler);
        Write("end"u8, JsonAnswer.Encode(writer => writer.WriteString("reason", reason.Token)).Span);
    }

    private async Task<Reason> SendUntilEndAsync(OverviewSampler sampler)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, service.Connections.Draining);
        try
        {
            for (OverviewSample sample = await sampler.GetAsync(); ; sample = await sampler.NextAsync(sample, waiting.Token))
            {
                if (End is { } reason)
                {
                    return reason;
                }

                Write("overview"u8, JsonSerializer.SerializeToUtf8Bytes(sample.For(_caller), OverviewJson.Default.Overview));
                await _body.FlushAsync(context.RequestAborted);
                if (queue is { } name)
                {
                    await SendQueueAsync(name, sample.IsStale);
                }
            }
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            return Reason.Stopping;
        }
    }

    private async Task SendQueueAsync(QueueName name, bool isStale)
    {
        ReadResult<Reading?>? result = await _reads.ReadAsync(
            queues => queues.CountsOf(name) is { } counts ? new Reading(counts, Stopwatch.GetTimestamp()) : null);
        if (result is not { Outcome: RequestOutcome.Replied } read)
        {
            // An event without totals would say that the queue does not exist.
            _earlier = null;
            return;
        }

        OverviewRates? rates = isStale ? null : read.Value?.RatesSince(_earlier);
        _earlier = isStale ? null : read.Value;
        Write("queue"u8, JsonAnswer.Encode(writer =>
        {
            writer.WriteString("queue", name.ToString());
            writer.WriteString("vhost", hostName);
            writer.WriteNumber("timeMs", DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            writer.WritePropertyName("totals");
            JsonSerializer.Serialize(writer, read.Value?.Totals!, OverviewJson.Default.OverviewTotals);
            writer.WritePropertyName("rates");
            JsonSerializer.Serialize(writer, rates!, OverviewJson.Default.OverviewRates);
        }).Span);
        await _body.FlushAsync(context.RequestAborted);
    }

    private void Write(ReadOnlySpan<byte> name, ReadOnlySpan<byte> json)
    {
        _body.Write("event: "u8);
        _body.Write(name);
        _body.Write("\ndata: "u8);
        _body.Write(json);
        _body.Write("\n\n"u8);
    }
}
