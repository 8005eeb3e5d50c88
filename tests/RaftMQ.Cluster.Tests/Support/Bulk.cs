namespace RaftMQ.Cluster.Tests.Support;

/// <summary>
/// Publishes large messages to a topic that drops its oldest ones. The log grows fast, so that snapshots, compaction and snapshot
/// transfers run most of the time. These messages are not verified.
/// </summary>
internal sealed class Bulk(ServeCluster cluster, int keptBytes)
{
    public const string Topic = "bulk";

    private const int MessageBytes = 300_000;

    private static readonly string Text = new('b', MessageBytes);

    private long _acknowledgedBytes;

    public long AcknowledgedBytes => Interlocked.Read(ref _acknowledgedBytes);

    public async Task CreateAsync(NodeClient node)
    {
        using var content = System.Net.Http.Json.JsonContent.Create(new
        {
            maxBytes = keptBytes,
            overflow = "drop-oldest",
        });
        (await node.SendAsync(HttpMethod.Put, $"/v1/queues/{Topic}", content, null)).IsDone.ShouldBeTrue();
    }

    /// <summary>Publishes to any running node until cancelled.</summary>
    public Task RunAsync(int clients, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(
        async () =>
        {
            for (int i = client; !stop.IsCancellationRequested; i++)
            {
                try
                {
                    bool isDone = (await cluster.Nodes[i % cluster.Nodes.Count].PublishAsync(Topic, Text)).IsDone;
                    Interlocked.Add(ref _acknowledgedBytes, isDone ? MessageBytes : 0);
                }
                catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
                {
                    // The next publish goes to another node.
                }
            }
        },
        CancellationToken.None)));
}
