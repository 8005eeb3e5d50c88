namespace RaftMQ.Queues.Snapshots;

internal static class RunFormat
{
    public static void Write(PayloadWriter writer, NodeRunInfo run)
    {
        writer.Number(run.Node);
        writer.Number(run.Id);
        writer.UInt64(run.Nonce);
        writer.UInt64(run.LastBatch);
        writer.Flags(run.HasEnded, run.Watermark != default);
        writer.Number(run.LostAfterMs);
        if (run.Watermark != default)
        {
            writer.UInt64(run.Watermark.Entry);
            writer.Number(run.Watermark.TimeMs);
        }
    }

    public static NodeRunInfo Read(ref PayloadReader reader)
    {
        var run = new NodeRunInfo(reader.SmallNumber(), reader.SmallNumber(), reader.UInt64(), reader.UInt64(), HasEnded: false);
        (bool hasEnded, bool hasWatermark) = reader.Flags();
        return run with
        {
            HasEnded = hasEnded,
            LostAfterMs = reader.SmallNumber(),
            Watermark = hasWatermark ? new RedeliveryWatermark(reader.UInt64(), reader.Number(Message.MaxTimeMs)) : default,
        };
    }
}
