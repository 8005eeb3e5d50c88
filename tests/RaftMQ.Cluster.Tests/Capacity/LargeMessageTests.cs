using System.Net;
using System.Text.Json;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Capacity;

/// <summary>The largest messages go through real processes like all others.</summary>
[Collection(QuietMachine.Name)]
public sealed class LargeMessageTests
{
    private const string Queue = "/v1/queues/films";
    private const int FilmBytes = 16 * 1024 * 1024;

    private static readonly HttpClient Client = new();

    [Fact, Slow(Tier.Full)]
    public async Task A_message_of_16_MiB_survives_a_new_leader_and_a_restart_from_a_snapshot()
    {
        using var cluster = new ServeCluster(3, wal: new { snapshotAfterBytes = 1024 * 1024 });
        NodeClient leader = await cluster.StartAllAsync();
        await Eventually.TrueAsync(
            async () => (await leader.SendAsync(HttpMethod.Put, Queue, null, null)).IsDone, cluster.Outputs);
        byte[][] films = [FilmOf(1), FilmOf(2)];
        NodeClient follower = cluster.Nodes.First(node => node != leader);
        await Eventually.TrueAsync(async () => (await PublishAsync(leader, films[0], "first")).IsDone, cluster.Outputs);
        await Eventually.TrueAsync(async () => (await PublishAsync(follower, films[1], "second")).IsDone, cluster.Outputs);
        NodeResponse refused = await PublishAsync(follower, [.. films[0], 0], "third");
        (refused.Status, refused.Reason).ShouldBe((HttpStatusCode.RequestEntityTooLarge, "body-too-large"));

        cluster.Kill(leader.Id);
        NodeClient next = await cluster.LeaderAsync();
        await ShouldReceiveAsync(next, films[0], cluster);
        cluster.Start(leader.Id);
        await cluster.UntilCaughtUpAsync(leader.Id);
        await Eventually.TrueAsync(
            () => cluster.Nodes.All(node => Directory.GetFiles(cluster.DataOf(node.Id), "*.snapshot").Length > 0),
            () => "no snapshot\n" + cluster.Outputs());
        cluster.Nodes.ToList().ForEach(node => cluster.Kill(node.Id));

        await ShouldReceiveAsync(await cluster.StartAllAsync(), films[1], cluster);
        await cluster.UntilEqualAsync();
    }

    private static byte[] FilmOf(int seed)
    {
        byte[] film = new byte[FilmBytes];
        new Random(seed).NextBytes(film);
        return film;
    }

    private static async Task<NodeResponse> PublishAsync(NodeClient node, byte[] film, string key)
    {
        using var content = new ByteArrayContent(film);
        content.Headers.ContentType = new("video/mp4");
        return await node.SendAsync(HttpMethod.Post, Queue + "/messages", content, key);
    }

    /// <summary>Receives and accepts the next message.</summary>
    private static async Task ShouldReceiveAsync(NodeClient node, byte[] film, ServeCluster cluster)
    {
        string receipt = "";
        await Eventually.TrueAsync(
            async () =>
            {
                using HttpResponseMessage received = await Client.PostAsync(new Uri(node.Url, Queue + "/receive?raw=true"), null);
                byte[] body = await received.Content.ReadAsByteArrayAsync();
                receipt = received.Headers.TryGetValues("RaftMQ-Receipt", out IEnumerable<string>? values) ? values.Single() : "";
                return receipt.Length > 0 && body.AsSpan().SequenceEqual(film);
            },
            cluster.Outputs);
        string accept = JsonSerializer.Serialize(new { outcome = "accept", receipts = new[] { receipt } });
        await Eventually.TrueAsync(
            async () =>
            {
                using var content = new StringContent(accept, null, "application/json");
                return (await node.SendAsync(HttpMethod.Post, Queue + "/settle", content, null)).IsDone;
            },
            cluster.Outputs);
    }
}
