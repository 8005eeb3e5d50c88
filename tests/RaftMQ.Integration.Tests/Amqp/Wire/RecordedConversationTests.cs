namespace RaftMQ.Integration.Tests.Amqp.Wire;

/// <summary>The codec against a recorded conversation of pika with RabbitMQ.</summary>
public sealed class RecordedConversationTests
{
    [Fact]
    public async Task The_recorded_frames_of_a_client_get_the_same_bytes_as_from_RabbitMQ()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        string[] lines = await File.ReadAllLinesAsync(Path.Combine(AppContext.BaseDirectory, "pika-and-rabbitmq.txt"));
        lines[^1].ShouldStartWith("< Connection.CloseOk");

        foreach (string line in lines)
        {
            switch (line.Split(' '))
            {
                case [">", _, string sent]:
                    await client.SendAsync(Convert.FromHexString(sent));
                    break;
                case ["<", string name, string expected]:
                    Convert.ToHexStringLower(await client.ReadFrameAsync()).ShouldBe(expected, name);
                    break;
                case ["<", _]:
                    await client.ReadFrameAsync();
                    break;
            }
        }
    }
}
