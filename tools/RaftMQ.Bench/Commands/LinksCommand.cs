using System.CommandLine;
using System.Diagnostics;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Bench.Commands;

/// <summary>
/// <c>links</c>: measures round trip and throughput of the peer protocol, compared with a raw loopback round trip.
/// </summary>
internal static class LinksCommand
{
    private const int Window = 4_096;
    private const int PayloadBytes = 100;
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(10);

    public static Command Build()
    {
        Option<int> seconds = SharedOptions.Bounded("--seconds", "How long each run is measured.", 3, 1, 600);
        Option<string?> json = SharedOptions.Json();
        var command = new Command("links", "Measure two peer networks over loopback.") { seconds, json };
        command.SetAction(
            async (arguments, _) =>
            {
                var report = new Report("links");
                var duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
                RawRoundTrip.Measure(TimeSpan.FromSeconds(1));
                LatencyHistogram floor = RawRoundTrip.Measure(duration);
                report.Add("loopback, there and back", "loopback", floor);
                LatencyHistogram link = await MeasureRoundTripAsync(duration);
                report.Add("a message there and back", "roundTrip", link);
                report.Add("  p50 / loopback", "ratio", link.Percentile(0.5) / floor.Percentile(0.5), "times", "0.00");
                report.Add(
                    "one way",
                    "messagesPerSecond",
                    await MeasureThroughputAsync(duration),
                    $"messages/s of {PayloadBytes} bytes, each echoed",
                    "#,0");
                report.Save(arguments.GetValue(json));
            });
        return command;
    }

    private static async Task<LatencyHistogram> MeasureRoundTripAsync(TimeSpan duration)
    {
        using var back = new SemaphoreSlim(0);
        await using LinkPair pair = await LinkPair.ConnectAsync(_ => back.Release());
        RoundTrips(pair, back, TimeSpan.FromSeconds(1));
        return RoundTrips(pair, back, duration);
    }

    private static LatencyHistogram RoundTrips(LinkPair pair, SemaphoreSlim back, TimeSpan duration)
    {
        var latency = new LatencyHistogram();
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < duration)
        {
            long started = Stopwatch.GetTimestamp();
            pair.TrySend(new StatusReport(LinkPair.Near, LinkPair.Far, 0));
            if (!back.Wait(ResponseTimeout))
            {
                throw new BenchFailedException("a message did not come back");
            }

            latency.Record(started, Stopwatch.GetTimestamp());
        }

        return latency;
    }

    private static async Task<double> MeasureThroughputAsync(TimeSpan duration)
    {
        using var room = new SemaphoreSlim(Window);
        long returned = 0;
        await using LinkPair pair = await LinkPair.ConnectAsync(_ =>
        {
            returned++;
            room.Release();
        });
        byte[] payload = new byte[PayloadBytes];
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < duration)
        {
            if (!room.Wait(ResponseTimeout) || !pair.TrySend(new BatchMessage(LinkPair.Near, LinkPair.Far, payload)))
            {
                throw new BenchFailedException("a message was dropped or did not come back");
            }
        }

        return Volatile.Read(ref returned) / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
