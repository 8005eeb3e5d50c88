using RaftMQ.Client;

namespace RaftMQ.Integration.Tests.Client.Streams;

public sealed class StreamCursorTests : ClientTest
{
    [Fact]
    public async Task A_reader_starts_where_it_asks_and_reads_all_pages()
    {
        string[] bodies = [.. Enumerable.Range(0, 250).Select(i => $"{i}")];
        await Client.CreateStreamAsync("log");
        await PublishAsync("log", bodies[..200]);
        await Eventually.PauseAsync();
        await PublishAsync("log", bodies[200..]);
        StreamMessage later = await Client.ReadStreamAsync("log", new() { From = StreamFrom.Offset(200) }).FirstAsync(Stop.Token);

        (await ReadAsync(new())).ShouldBe(bodies);
        (await ReadAsync(new() { From = StreamFrom.Last })).ShouldBe(["249"]);
        (await ReadAsync(new() { From = StreamFrom.Next })).ShouldBeEmpty();
        (await ReadAsync(new() { From = StreamFrom.Time(later.PublishedAt) })).ShouldBe(bodies[200..]);
        (later.Offset, later.Text).ShouldBe((200, "200"));
    }

    [Fact]
    public async Task A_follower_gets_each_new_message_once_also_after_an_outage()
    {
        await Client.CreateStreamAsync("log");
        await PublishAsync("log", "old");
        using var client = new RaftMQClient(new() { Nodes = Cluster.Urls, RetryTimeout = TimeSpan.Zero, LoggerFactory = this });
        await using IAsyncEnumerator<StreamMessage> loop = client.ReadStreamAsync("log").GetAsyncEnumerator(Stop.Token);
        await loop.MoveNextAsync();
        LoseNextResponse("/read");

        Task<bool> waiting = loop.MoveNextAsync().AsTask();
        await Client.PublishAsync("log", "new");

        (await waiting).ShouldBeTrue();
        (loop.Current.Offset, loop.Current.Text).ShouldBe((1, "new"));
        await Log.UntilLine("Warning", "Cannot receive");
    }

    [Fact]
    public async Task A_named_reader_continues_after_its_stored_message()
    {
        var named = new StreamReadOptions { Reader = "billing" };
        await Client.CreateStreamAsync("log");
        await PublishAsync("log", "a", "b", "c");
        StreamMessage first = await Client.ReadStreamAsync("log", named).FirstAsync(Stop.Token);

        await Client.StoreOffsetAsync("billing", first);

        (await ReadAsync(named)).ShouldBe(["b", "c"]);
        (await Client.GetQueueAsync("log")).Readers.ShouldBe([new ReaderOffset("billing", Offset: 1, Lag: 2)]);
        await Client.ResetOffsetAsync("log", "billing", 2);
        (await ReadAsync(named)).ShouldBe(["c"]);
        await Client.ResetOffsetAsync("log", "billing", null);
        (await Client.GetQueueAsync("log")).Readers.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_new_named_reader_keeps_its_start_although_it_has_stored_nothing()
    {
        var named = new StreamReadOptions { Reader = "billing", From = StreamFrom.Next };
        await Client.CreateStreamAsync("log");
        await PublishAsync("log", "before");
        (await ReadAsync(named)).ShouldBeEmpty();

        await PublishAsync("log", "while it was down");

        (await ReadAsync(named)).ShouldBe(["while it was down"]);
        (await ReadAsync(named)).ShouldBe(["while it was down"]);
    }

    [Fact]
    public async Task A_reader_notices_removed_messages_and_a_replaced_stream()
    {
        await Client.CreateStreamAsync("log", new() { MaxMessages = 1 });
        await Client.PublishAsync("log", "removed");
        await Client.PublishAsync("log", "kept");

        StreamMessage kept = await Client.ReadStreamAsync("log", new() { From = StreamFrom.Offset(0) }).FirstAsync(Stop.Token);
        await Client.DeleteQueueAsync("log");
        await Client.CreateStreamAsync("log");
        await PublishAsync("log", "a", "b", "c");

        await Log.UntilLine("Warning", "1 messages of log were removed");
        (await RefusalAsync(Client.StoreOffsetAsync("billing", kept))).ShouldBe("stream-replaced");
    }

    private async Task<string[]> ReadAsync(StreamReadOptions options) =>
        await Client.ReadStreamAsync("log", options with { Follow = false }).Select(message => message.Text)
            .ToArrayAsync(Stop.Token);
}
