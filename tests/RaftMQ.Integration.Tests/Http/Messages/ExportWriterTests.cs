using System.Text;
using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Contract;
using RaftMQ.Queues.Migration;

namespace RaftMQ.Integration.Tests.Http.Messages;

public sealed class ExportWriterTests
{
    [Fact]
    public async Task Each_message_arrives_whole_wherever_its_parts_and_pieces_end()
    {
        string[] bodies = [.. ((int[])[0, 1, 2, 3, 8_191, 8_192, 8_193, 20_000]).Select(length => new string('b', length))];
        await using Scene scene = await Scene.StartAsync();
        await scene.AdminAsync(
            HttpMethod.Post, $"/v1/queues/{Scene.Sink}/messages",
            new { messages = bodies.Select((body, at) => new { body, messageId = new string('i', 1 + at) }) });

        Reply reply = await scene.AdminAsync(HttpMethod.Get, $"/v1/migration/{Scene.Sink}/export?state=ready");

        ExportResponse page = JsonSerializer.Deserialize<ExportResponse>(reply.Body, JsonSerializerOptions.Web)!;
        byte[][] data = [.. page.Messages.Select(each => Convert.FromBase64String($"{each.Data}"))];
        ExportedMessage[] messages = Array.ConvertAll(data, bytes => ExportedMessage.Decode(bytes)!.Value);
        messages.Select(message => Encoding.UTF8.GetString(message.Content.Body.Span)).ShouldBe(bodies);
        messages.Select(message => message.Encode().ToArray()).ShouldBe(data);
        page.Messages.Select(each => each.Handle).Distinct().Count().ShouldBe(bodies.Length);
    }
}
