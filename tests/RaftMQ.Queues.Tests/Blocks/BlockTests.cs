using RaftMQ.Queues.Blocks;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.State;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Queues.Tests.Blocks;

public sealed class BlockTests
{
    private static readonly ulong Start = Position.Of(3, 1_280);

    private readonly BlockWriter _writer = new();
    private readonly EngineState _state = new() { LastIndex = 1_000_000 };

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 30)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_block_gives_back_the_messages_that_have_not_left_and_lists_their_bodies(int seed)
    {
        var random = new Random(seed);
        BlockItem[] items = RandomItems(random);
        Block block = _writer.Write(Start, items, entry: 7);
        BlockItem[] left = [.. items.Where((_, at) => seed % 2 == 0 || at == 0 || random.Next(3) > 0)];
        block = block with { Present = left.Aggregate(UInt128.Zero, (bits, item) => bits | Block.BitOf(Start, item.Position)) };

        BlockItem[] unpacked = [.. block.Items(Start)];

        unpacked.ShouldBe(left);
        BlockRecords.Verify(Start, block, isScrubbed: false, _state);
        Message[] parts = [.. block.Contents(Start)];
        left.ShouldAllBe(item => parts.Any(part => Covers(part, item.Message)));
        parts.Sum(part => (long)part.Length).ShouldBeLessThanOrEqualTo(left.Sum(item => item.Message.Length + 255L));
        parts.Length.ShouldBeLessThanOrEqualTo(left.Length);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_changed_byte_behind_the_index_of_the_entry_fails_the_check(int seed)
    {
        var random = new Random(seed);
        Block block = _writer.Write(Start, RandomItems(random), entry: 7);
        byte[] changed = [.. block.Encoded];
        changed[random.Next(1, changed.Length)] ^= (byte)random.Next(1, 256);

        Exception refusal = Should.Throw<Exception>(
            () => BlockRecords.Verify(Start, Block.Of(changed, block.Present), isScrubbed: false, _state));

        refusal.ShouldBeAssignableTo<SystemException>("the decoder reports these as a damaged snapshot");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_scrubbed_block_has_only_the_keys_of_its_present_messages_and_stands_for_the_same_hash(int seed)
    {
        var random = new Random(seed);
        BlockItem[] items =
        [
            .. RandomItems(random).Select((item, at) => item.Origin is null ? item
                : item with { Origin = OriginOf(Marks.Of(at / (1 + (seed % 3))), random.Next(3), random.Next(3) * 100_000L) }),
        ];
        Block block = _writer.Write(Start, items, entry: 7);
        Block restored = block;
        for (int round = 0; round < 3; round++)
        {
            items = [.. items.Where(item => item == items[^1] || random.Next(3) > 0)];
            UInt128 present = items.Aggregate(UInt128.Zero, (bits, item) => bits | Block.BitOf(Start, item.Position));

            byte[] bytes = BlockScrubber.Scrub(Start, restored with { Present = present }, _writer).Encoded;
            restored = BlockScrubber.Read(bytes, present);

            restored.Items(Start).ShouldBe(items);
            (restored.EncodedHash, restored.MemoryBytes).ShouldBe((block.EncodedHash, block.MemoryBytes));
            Marks.In(bytes).Except(items.SelectMany(item => Marks.In((item.Origin?.Encoded ?? default).Span))).ShouldBeEmpty();
            bytes.ShouldBe(BlockScrubber.Scrub(Start, block with { Present = present }, _writer).Encoded, "on every node");
        }
    }

    [Theory]
    [InlineData(false, 13)]
    [InlineData(true, 22)]
    public void Messages_that_arrive_slowly_take_few_bytes(bool areDeadLetters, int maxBytesOfEach)
    {
        var random = new Random(1);
        BlockItem[] items =
        [
            .. Enumerable.Range(0, Block.MaxPositions).Select(at => new BlockItem(
                Start + (ulong)at,
                new Message(9_000 + (ulong)(at * 30), 40, 140, 100, null, at * 1_000L).Returned(Message.Flag.HasOrigin),
                OriginOf($"order.step{random.Next(8)}", deaths: areDeadLetters ? 1 : 0, 1_800_000_000_000 + (at * 1_000)))),
        ];

        _writer.Write(Start, items, entry: 20_000).Encoded.Length
            .ShouldBeInRange(9 * items.Length, maxBytesOfEach * items.Length);
    }

    private static bool Covers(Message part, Message message) =>
        part.Entry == message.Entry && part.Offset <= message.Offset
        && part.Offset + part.Length >= message.Offset + message.Length;

    private static Origin OriginOf(string key, int deaths, long dateMs)
    {
        Origin origin = Origin.Of(Utf8Text.Of("events"), Utf8Text.Of(key));
        for (int i = 0; i < deaths; i++)
        {
            origin =
                origin.After(Utf8Text.Of($"q{i}"), DeathReason.Expired, dateMs, new DeadLetterTarget(Utf8Text.Of("dlx"), null));
        }

        return origin;
    }

    private static BlockItem[] RandomItems(Random random)
    {
        List<BlockItem> items = [];
        int neighbours = random.GetItems<int>([1, 3, 200], 1)[0];
        int keys = random.GetItems<int>([1, 8, 1_000], 1)[0];
        ulong entry = 500_000;
        uint offset = 0;
        foreach (int at in Enumerable.Range(0, Block.MaxPositions).Where(at => at == 127 || random.Next(5) > 0))
        {
            bool isNewEntry = random.Next(neighbours) == 0;
            entry += isNewEntry ? (ulong)random.Next(-1_000, 1_000) : 0;
            offset = isNewEntry ? (uint)random.Next(1_000_000) : offset + (uint)random.Next(random.Next(50) == 0 ? 600 : 20);
            uint body = (uint)random.Next(5_000);
            Origin? origin = random.Next(6) == 0 ? null
                : OriginOf(new string('k', random.Next(2)) + random.Next(keys), random.Next(3), random.Next(3) * 100_000L);
            Message message = new Message(entry, offset, body + 30, body, (byte?)random.Next(3), random.Next())
                .ExpiringWithin(random.Next(3) == 0 ? random.Next() : null).WithFailures(random.Next(3))
                .Returned((origin is null ? 0 : Message.Flag.HasOrigin) | (random.Next(4) == 0 ? Message.Flag.Shared : 0));
            items.Add(new BlockItem(Start + (ulong)at, message, origin));
            offset += message.Length;
        }

        return [.. items];
    }
}
