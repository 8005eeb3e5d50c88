using RaftMQ.Queues.Properties;

namespace RaftMQ.Queues.Tests.Properties;

public class MessagePropertiesTests
{
    private static readonly MessageProperties All = new()
    {
        ContentType = "text/plain",
        ContentEncoding = "gzip",
        DeliveryMode = 2,
        Priority = 5,
        CorrelationId = "c",
        ReplyTo = "answers",
        Expiration = "60000",
        MessageId = "m",
        TimestampSeconds = 1_800_000_000,
        Type = "order",
        UserId = "guest",
        AppId = "shop",
        ClusterId = "",
    };

    [Fact]
    public void All_properties_are_read_as_they_were_written()
    {
        MessageProperties.TryRead(All.Encode(), out MessageProperties read).ShouldBeTrue();
        read.ShouldBe(All);
    }

    /// <summary>The bytes that RabbitMQ.Client 7 sends for a content type and delivery mode 2.</summary>
    [Fact]
    public void The_bytes_are_those_of_AMQP() =>
        Convert.ToHexString(new MessageProperties { ContentType = "a/b", DeliveryMode = 2 }.Encode()).ShouldBe("900003612F6202");

    [Fact]
    public void Empty_properties_take_no_bytes()
    {
        new MessageProperties().Encode().ShouldBeEmpty();
        MessageProperties.TryRead(default, out MessageProperties read).ShouldBeTrue();
        read.ShouldBe(new MessageProperties());
    }

    [Fact]
    public void Headers_keep_their_types_and_order()
    {
        var headers = new Dictionary<string, object?>
        {
            ["text"] = "é",
            ["number"] = -5L,
            ["part"] = 0.5,
            ["flag"] = true,
            ["nothing"] = null,
            ["bytes"] = new byte[] { 1, 2 },
            ["list"] = new List<object?> { "a", 1L },
        };
        byte[] encoded = new MessageProperties { Headers = FieldTable.Of(headers) }.Encode();
        MessageProperties.TryRead(encoded, out MessageProperties read).ShouldBeTrue();
        var found = new Dictionary<string, object?>();
        foreach (Field field in read.Headers!.Value)
        {
            found.Add(System.Text.Encoding.UTF8.GetString(field.Name.Span), field.ToObject());
        }

        found.Keys.ShouldBe(headers.Keys);
        foreach ((string name, object? value) in headers)
        {
            found[name].ShouldBeEquivalentTo(value);
        }
    }

    [Fact]
    public void Damaged_properties_are_recognised_at_each_length()
    {
        byte[] encoded = All.Encode();
        for (int length = 1; length < encoded.Length; length++)
        {
            MessageProperties.TryRead(encoded.AsMemory(0, length), out _).ShouldBeFalse();
        }

        MessageProperties.TryRead((byte[])[.. encoded, 0], out _).ShouldBeFalse();
    }
}
