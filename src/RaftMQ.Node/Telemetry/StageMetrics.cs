namespace RaftMQ.Node.Telemetry;

internal static class StageMetrics
{
    private static readonly InstrumentAdvice<double> Buckets = new()
    {
        HistogramBucketBoundaries =
            [0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly Histogram<double> Publishes = Signals.Meter.CreateHistogram(
        "messaging.client.operation.duration", "s", "Time from the arrival of a publish to its result, once for each batch",
        tags: null, Buckets);

    private static readonly Histogram<double> Stages = Signals.Meter.CreateHistogram(
        "raftmq.publish.stage.duration", "s", "Time of each stage of a publish, once for each batch or write of the log",
        tags: null, Buckets);

    private static readonly string[] Names = ["queue", "append", "sync", "replicate", "commit", "apply", "confirm"];
    private static readonly Stage[] OfBatches = [Stage.Queue, Stage.Append, Stage.Apply, Stage.Confirm];

    /// <summary>The attributes of a publish in the semantic conventions for messaging.</summary>
    private static readonly KeyValuePair<string, object?>[] PublishTags =
        [Signals.MessagingSystem, new("messaging.operation.name", "publish"), new("messaging.operation.type", "send")];

    /// <summary>Whether anybody listens to the histograms or the spans.</summary>
    public static bool IsWanted => Stages.Enabled || Signals.Spans.HasListeners();

    public static string NameOf(Stage stage) => Names[(int)stage];

    public static void Record(Stage stage, long begin, long end) =>
        Stages.Record(Seconds(begin, end), new KeyValuePair<string, object?>("stage", NameOf(stage)));

    /// <summary>
    /// Records the durations of a batch, from the times of its first publish. <see cref="StageTimer"/> records the other stages:
    /// sync, replicate and commit.
    /// </summary>
    public static void RecordBatch(in PublishTimes first, long confirmed)
    {
        Publishes.Record(Seconds(first.Arrived, confirmed), PublishTags.AsSpan());
        foreach (Stage stage in OfBatches)
        {
            if (first.Of(stage, confirmed) is var (begin, end))
            {
                Record(stage, begin, end);
            }
        }
    }

    private static double Seconds(long begin, long end) =>
        Math.Max(0, end - begin) / (double)TimeProvider.System.TimestampFrequency;
}
