using System.Buffers;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Wire;

/// <summary>The decoder of frames gets valid frames with errors in them, and random bytes.</summary>
public sealed class FrameFuzzTests
{
    private const int MaxFrameBytes = 4_096;
    private const int MaxAllocatedBytes = 256 * 1024;

    /// <summary>Where the properties begin in a content header.</summary>
    private const int PropertiesAt = 12;

    private static readonly Origin DeadLetter = Origin.Of(Utf8Text.Of("shop"), Utf8Text.Of("key"), hasMoreKeys: true).Delayed()
        .After(Utf8Text.Of("work"), DeathReason.Rejected, dateMs: 0, DeadLetterTarget.Queue("dead"));

    private readonly byte[] _valid = ValidFrames();

    [Fact, Slow]
    public void Each_input_is_read_or_refused_and_takes_little_memory() => Decode(inputs: 50_000, seed: 1);

    [Fact(Explicit = true)]
    public void Ten_million_inputs_are_read_or_refused_and_take_little_memory() => Decode(10_000_000, Random.Shared.Next());

    private void Decode(int inputs, int seed)
    {
        var random = new Random(seed);
        Decode(_valid, random).ShouldBe(3, "the frames are valid before they are changed");
        int refused = 0;
        for (int i = 0; i < inputs; i++)
        {
            byte[] input = i % 10 == 0 ? RandomBytes(random) : Changed(random);
            long allocated = GC.GetAllocatedBytesForCurrentThread();
            try
            {
                Decode(input, random);
            }
            catch (AmqpException)
            {
                refused++;
            }
            catch (Exception damage)
            {
                Assert.Fail($"input {i} of seed {seed}, {Convert.ToHexString(input)}: {damage}");
            }

            allocated = GC.GetAllocatedBytesForCurrentThread() - allocated;
            if (allocated > MaxAllocatedBytes)
            {
                Assert.Fail($"input {i} of seed {seed}, {Convert.ToHexString(input)}, takes {allocated} bytes");
            }
        }

        refused.ShouldBeInRange(inputs / 10, inputs);
    }

    /// <summary>Decodes the whole input. Returns the number of frames.</summary>
    private static int Decode(byte[] input, Random random)
    {
        int frames = 0;
        var rest = new ReadOnlySequence<byte>(input);
        for (; Frame.TryRead(ref rest, MaxFrameBytes, out Frame frame); frames++)
        {
            if (frame.Type == FrameType.Header && frame.Payload.Length > PropertiesAt)
            {
                ReadProperties(frame.Payload[PropertiesAt..]);
            }
            else if (frame.Type == FrameType.Method)
            {
                ReadArguments(frame, random);
            }
        }

        return frames;
    }

    /// <summary>Changes properties as the node does. Valid properties must stay valid.</summary>
    private static void ReadProperties(ReadOnlyMemory<byte> encoded)
    {
        bool isValid = MessageProperties.TryRead(encoded, out MessageProperties properties);
        ReadAll(properties.Headers ?? default);
        try
        {
            ReadOnlyMemory<byte> addressed = isValid ? PropertyBytes.WithText(encoded, PropertyBytes.ReplyTo, "me") : encoded;
            var received = new ReceivedMessage(
                new() { Origin = DeadLetter, Message = default(Message).WithFailures(1) },
                default(MessageContent) with { Properties = addressed });
            Assert.Equal(isValid, MessageProperties.TryRead(received.PropertiesWithHistory, out _));
        }
        catch (AmqpException refused)
        {
            Assert.Fail($"a stored message cannot be refused: {refused}");
        }
    }

    /// <summary>Reads values of any types, as a method with these arguments would.</summary>
    private static void ReadArguments(in Frame frame, Random random)
    {
        var reader = new ArgumentReader(frame.Payload);
        reader.Long();
        reader.Short();
        reader.ShortText();
        reader.Octet();
        ReadAll(reader.Table());
        switch (random.Next(5))
        {
            case 0:
                reader.LongLong();
                break;
            case 1:
                reader.LongBytes();
                break;
            case 2:
                reader.ShortBytes();
                break;
            default:
                break;
        }
    }

    private static void ReadAll(FieldTable table)
    {
        foreach (Field field in table)
        {
            if (field.ToObject() is FieldTable inner)
            {
                ReadAll(inner);
            }
        }
    }

    private static byte[] ValidFrames()
    {
        FieldTable table = FieldTable.Of(
        [
            new("a", 1L), new("list", new object?[] { "x", true, null }),
            new("outer", FieldTable.Of([new("inner", FieldTable.Of([new("b", 0.5)]))])),
            new("x-delay", 5L),
            new("x-death", new object?[] { FieldTable.Of([new("queue", "work"), new("reason", "rejected"), new("count", 1L)]) }),
        ]);
        byte[] properties = new MessageProperties { ContentType = "text/plain", Expiration = "60000", Headers = table }.Encode();
        var frames = new FrameWriter();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "work", (byte)0, table, 0UL, 0UL);
        frames.Content(1, properties, "hello"u8, MaxFrameBytes);
        return frames.Written.ToArray();
    }

    private byte[] Changed(Random random)
    {
        byte[] changed = [.. _valid];
        for (int i = random.Next(1, 8); i > 0; i--)
        {
            changed[random.Next(changed.Length)] = random.Next(3) == 0 ? (byte)255 : (byte)random.Next(256);
        }

        return random.Next(4) == 0 ? changed[..random.Next(changed.Length)] : changed;
    }

    private static byte[] RandomBytes(Random random)
    {
        byte[] bytes = new byte[random.Next(200)];
        random.NextBytes(bytes);
        return bytes;
    }
}
