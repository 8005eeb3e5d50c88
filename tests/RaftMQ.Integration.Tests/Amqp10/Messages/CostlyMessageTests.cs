using RaftMQ.Amqp10.Messages;
using RaftMQ.Amqp10.Wire;
using RaftMQ.Integration.Tests.Amqp10.Wire;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10.Messages;

/// <summary>The work and the memory for a message grow with its size, and no faster.</summary>
public sealed class CostlyMessageTests : Amqp10Test
{
    [Theory]
    [InlineData(31, "accepted")]
    [InlineData(32, "rejected")]
    [InlineData(100_000, "rejected")]
    public async Task A_value_with_too_many_descriptors_is_rejected_and_its_link_stays(int descriptors, string outcome)
    {
        RawLink sender = await Session.SenderAsync(Queue);
        byte[] value = [.. Repeat([0x00, 0xA3, 0x00], descriptors), 0x40];

        (await sender.PublishAsync(RawMessage.Of(RawMessage.ValueSection(new Encoded(value))))).Name.ShouldBe(outcome);

        (await sender.PublishAsync("next")).Name.ShouldBe("accepted");
    }

    [Theory]
    [InlineData(10, "accepted")]
    [InlineData(300, "rejected")]
    public async Task Arrays_that_grow_too_much_in_the_conversion_are_rejected_and_their_link_stays(int arrays, string outcome)
    {
        RawLink sender = await Session.SenderAsync(Queue);

        (await sender.PublishAsync(WithAnnotation(ArraysOfZeros(arrays)))).Name.ShouldBe(outcome);

        (await sender.PublishAsync("next")).Name.ShouldBe("accepted");
    }

    [Fact]
    public async Task A_message_of_many_sections_arrives_unchanged_in_small_frames()
    {
        var random = new Random(1);
        object[] sections = [.. Enumerable.Range(0, 2_000).Select(_ => RawMessage.Data(RandomValues.Bytes(random)))];
        var sent = RawMessage.Of([RawMessage.ApplicationPropertiesSection(("text", new string('x', 2_000))), .. sections]);
        await (await Session.SenderAsync(Queue)).PublishAsync(sent);
        RawSession small = await (await OpenAsync(("max-frame-size", 512))).BeginAsync();

        RawDelivery received = await (await small.ReceiverAsync(Queue, 1)).ReceiveAsync();

        received.Message.Bytes[^sent.Bytes.Length..].ShouldBe(sent.Bytes);
    }

    [Fact]
    public void Random_and_damaged_messages_cost_no_more_than_a_multiple_of_their_size()
    {
        var random = new Random(2);
        int converted = 0;
        for (int round = 0; round < 3_000; round++)
        {
            object? value = random.Next(4) == 0 ? ArraysOfZeros(random.Next(1, 30)) : RandomValues.Any(random, depth: 4);
            byte[] valid = WithAnnotation(value).Bytes;
            byte[] bytes = round % 2 == 0 ? valid : RandomValues.Damage(random, valid);

            converted += ParserCost.Require(bytes, allocatedPerByte: 256, TryConvertBothWays) ? 1 : 0;
        }

        converted.ShouldBeInRange(1_000, 2_900);
    }

    [Fact]
    public void Thousands_of_a_random_value_cost_no_more_than_a_multiple_of_their_size()
    {
        var random = new Random(3);
        int converted = 0;
        for (int round = 0; round < 120; round++)
        {
            var value = new Encoded(Amqp10Codec.Encode(RandomValues.Any(random, depth: round % 3)));
            int[] many = [.. Enumerable.Range(0, 60_000 / (8 + Amqp10Codec.Encode(value).Length))];
            List<object?> list = [.. many.Select(_ => value)];
            RawMessage message = random.Next(5) switch
            {
                0 => WithAnnotation(list),
                1 => RawMessage.Of(RawMessage.ValueSection(list)),
                2 => RawMessage.Of(RawMessage.AnnotationsSection([.. many.Select(Named)]), RawMessage.Data("m")),
                3 => RawMessage.Of(RawMessage.ApplicationPropertiesSection([.. many.Select(Named)]), RawMessage.Data("m")),
                _ => RawMessage.Of([.. many.Select(_ => new Described(0x76UL, new List<object?> { value }))]),
            };
            byte[] bytes = round % 4 == 0 ? RandomValues.Damage(random, message.Bytes) : message.Bytes;

            converted += ParserCost.Require(bytes, allocatedPerByte: 256, TryConvertBothWays) ? 1 : 0;

            (string, object?) Named(int number) => ($"x-{number}", value);
        }

        converted.ShouldBeInRange(50, 119);
    }

    private static bool TryConvertBothWays(byte[] bytes)
    {
        try
        {
            var inbound = new InboundMessage();
            inbound.Read(bytes);
            MessageContent content = inbound.ToContent(default, default);
            new OutboundMessage().Encode(new ReceivedMessage(default, content));
            return true;
        }
        catch (Amqp10Exception)
        {
            return false;
        }
    }

    private static IEnumerable<byte> Repeat(byte[] bytes, int times) => Enumerable.Repeat(bytes, times).SelectMany(each => each);

    /// <summary>Each inner array has three bytes, and stands for 32 numbers.</summary>
    private static Encoded ArraysOfZeros(int arrays)
    {
        byte[] count = [.. BitConverter.GetBytes(arrays).AsEnumerable().Reverse()];
        byte[] size = [.. BitConverter.GetBytes(5 + (3 * arrays)).AsEnumerable().Reverse()];
        return new Encoded([0xF0, .. size, .. count, 0xE0, .. Repeat([0x02, 0x20, 0x44], arrays)]);
    }

    private static RawMessage WithAnnotation(object? value) =>
        RawMessage.Of(RawMessage.AnnotationsSection(("x-value", value)), RawMessage.Data("m"));
}
