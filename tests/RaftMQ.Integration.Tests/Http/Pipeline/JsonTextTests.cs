using System.Buffers;
using System.Text;
using System.Text.Json;
using RaftMQ.Http.Pipeline;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

public sealed class JsonTextTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(1_000)]
    public void A_text_is_read_back_and_has_its_announced_length(int charactersPerEscape)
    {
        const string Special = "\0\u0001\u001f\n\r\t\b\f\"\\", Plain = "a /é\u007f€";
        var random = new Random(charactersPerEscape);
        for (int length = 0; length < 3_000; length += 17)
        {
            string text = string.Concat(Enumerable.Range(0, length).Select(_ =>
                random.GetString(random.Next(charactersPerEscape) == 0 ? Special : Plain, 1)));
            byte[] bytes = Encoding.UTF8.GetBytes(text);
            var escaped = new ArrayBufferWriter<byte>();

            JsonText.WriteEscaped(escaped, bytes);

            escaped.WrittenCount.ShouldBe(JsonText.EscapedLength(bytes));
            JsonSerializer.Deserialize<string>([(byte)'"', .. escaped.WrittenSpan, (byte)'"']).ShouldBe(text);
        }
    }
}
