using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary>A span that a collector has received, with its string attributes.</summary>
internal sealed record ReceivedSpan(
    string Name, string Trace, string Id, string Parent, string State, Dictionary<string, string> Attributes);

/// <summary>A collector for OTLP. The field numbers come from the OTLP schema.</summary>
internal sealed class OtlpReceiver : IAsyncDisposable
{
    private const string Grpc = "/opentelemetry.proto.collector";
    private const int GrpcHeadBytes = 5;

    private readonly WebApplication _app;

    public OtlpReceiver(bool isGrpc = false)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, 0, listen => listen.Protocols = isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
        _app = builder.Build();
        _app.Run(ReceiveAsync);
    }

    public string Address => _app.Urls.Single();

    public ConcurrentQueue<ReceivedSpan> Spans { get; } = new();

    /// <summary>The attributes of the sender of each metric, by the name of the metric.</summary>
    public ConcurrentDictionary<string, Dictionary<string, string>> Metrics { get; } = [];

    public Task StartAsync() => _app.StartAsync();

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private static Dictionary<string, string> Attributes(IEnumerable<Protobuf> pairs) =>
        pairs.ToDictionary(pair => pair.Text(1), pair => pair[2].First().Text(1));

    private async Task ReceiveAsync(HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        bool isGrpc = context.Request.ContentType == "application/grpc";
        foreach (Protobuf sender in new Protobuf(body.ToArray().AsMemory(isGrpc ? GrpcHeadBytes : 0))[1])
        {
            foreach (Protobuf item in sender[2].SelectMany(scope => scope[2]))
            {
                if (context.Request.Path.Value is "/v1/traces" or $"{Grpc}.trace.v1.TraceService/Export")
                {
                    Spans.Enqueue(new(item.Text(5), item.Hex(1), item.Hex(2), item.Hex(4), item.Text(3), Attributes(item[9])));
                }
                else if (context.Request.Path.Value is "/v1/metrics" or $"{Grpc}.metrics.v1.MetricsService/Export")
                {
                    Metrics[item.Text(1)] = Attributes(sender[1].First()[1]);
                }
            }
        }

        if (isGrpc)
        {
            context.Response.ContentType = context.Request.ContentType;
            await context.Response.Body.WriteAsync(new byte[GrpcHeadBytes]);
            context.Response.AppendTrailer("grpc-status", "0");
        }
    }
}
