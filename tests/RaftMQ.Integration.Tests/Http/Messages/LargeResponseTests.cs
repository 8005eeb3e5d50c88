using System.Net.Sockets;
using System.Text.Json;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Messages;

/// <summary>Large responses are streamed as the client reads them, and arrive complete.</summary>
public sealed class LargeResponseTests
{
    private static CancellationToken Limit => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(8_192)]
    [InlineData(8_193)]
    [InlineData(100_000)]
    public async Task A_message_comes_as_it_was_sent(int length)
    {
        string special = string.Concat(Enumerable.Repeat("\u0001\"é.", length / 5));
        string message = special.PadRight(length - (special.Length / 4), 'x');
        await using Service service = await ServiceWithAsync(message);

        (await service.Get("/message/orders")).Body.ShouldBe(JsonOf(message));
        await UntilReleasedAsync(service);
    }

    [Fact]
    public async Task A_half_closed_client_that_had_to_wait_gets_the_whole_message()
    {
        string message = new('m', 100_000);
        await using Service service = await ServiceWithAsync(message);
        var leader = new TaskCompletionSource();
        service.Node.Pause = leader.Task;
        using var client = new TcpClient();
        await client.ConnectAsync(service.Address, Limit);
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync("GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray(), Limit);
        client.Client.Shutdown(SocketShutdown.Send);

        // The first byte comes while the request still waits.
        await stream.ReadExactlyAsync(new byte[1], Limit);
        leader.SetResult();

        using var rest = new StreamReader(stream);
        RawRequest.Parse("H" + await rest.ReadToEndAsync(Limit)).Body.ShouldBe(JsonOf(message));
    }

    [Fact]
    public async Task Many_topics_are_all_listed()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        string[] topics = [.. Enumerable.Range(0, 100).Select(i => $"\"{i}\"" + new string('é', 100))];
        foreach (string topic in topics)
        {
            await service.PutTopic(JsonSerializer.Serialize(new { topic }));
        }

        JsonElement response = JsonElement.Parse((await service.Get("/topic")).Body);
        response.GetProperty("topics").Deserialize<string[]>().ShouldBe(topics);
    }

    [Fact]
    public async Task A_message_counts_until_its_client_has_read_it_or_has_gone()
    {
        const int Bytes = 8_000_000;
        await using Service service = await ServiceWithAsync(new string('m', Bytes));
        using (var client = new TcpClient { ReceiveBufferSize = 4_096 })
        {
            await client.ConnectAsync(service.Address, Limit);
            await client.GetStream().WriteAsync("GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray(), Limit);
            await client.GetStream().ReadExactlyAsync(new byte[1_000], Limit);

            // While the handler waits for the client, its 64 KiB and the piece that it has written count, too.
            service.ReceivedBytes.ShouldBeInRange(Bytes, Bytes + 100_000);
        }

        await UntilReleasedAsync(service);
    }

    /// <summary>The node releases a message after the write, so its client may be faster.</summary>
    private static async Task UntilReleasedAsync(Service service)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        using var look = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (service.ReceivedBytes != 0)
        {
            await look.WaitForNextTickAsync(patience.Token);
        }
    }

    private static async Task<Service> ServiceWithAsync(string message)
    {
        Service service = await Service.StartAsync(new EngineLimits { MaxMessageBytes = 8_001_000 });
        await service.PutTopic("""{"topic":"orders"}""");
        (await service.PutMessage(JsonSerializer.Serialize(new { topic = "orders", message }))).Status.ShouldBe(200);
        return service;
    }

    private static string JsonOf(string message)
    {
        string escaped = message.Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\u0001", "\\u0001", StringComparison.Ordinal);
        return $$"""{"success":true,"message":"{{escaped}}"}""";
    }
}
