namespace RaftMQ.Queues.Snapshots;

internal static class RunFormat
{
    public static void Write(PayloadWriter writer, NodeRunInfo run)
    {
        writer.Number(run.Node);
        writer.Number(run.Id);
        writer.UInt64(run.Nonce);
        writer.UInt64(run.LastBatch);
        writer.Flag(run.HasEnded);
        writer.Number(run.LostAfterMs);
    }

    public static NodeRunInfo Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.SmallNumber(), reader.UInt64(), reader.UInt64(), reader.Flag())
        {
            LostAfterMs = reader.SmallNumber(),
        };
}
