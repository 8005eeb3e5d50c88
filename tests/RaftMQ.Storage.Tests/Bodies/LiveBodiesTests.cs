using RaftMQ.Consensus;
using RaftMQ.Simulation;
using RaftMQ.Storage.Bodies;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Bodies;

/// <summary>The list of bodies that a snapshot needs contains every message, for any order and number.</summary>
[Collection("memory")]
public sealed class LiveBodiesTests
{
    /// <summary>A smaller gap between two parts is copied with them.</summary>
    private const int SmallestGap = 256;

    [Theory]
    [InlineData(0)]
    [InlineData(70_001)]
    public void A_list_shares_only_equal_pages_with_an_older_one(int changedEntry)
    {
        const int Entries = 200_000;
        LiveBodies older = ListOf(changed: 0);
        long before = GC.GetTotalMemory(forceFullCollection: true);
        LiveBodies newer = ListOf(changedEntry);
        long alone = GC.GetTotalMemory(forceFullCollection: true) - before;

        newer.ShareWith(older);

        (GC.GetTotalMemory(forceFullCollection: true) - before).ShouldBeLessThan(alone / 4);
        newer.In(LogIndex.Zero, new LogIndex(Entries)).ShouldBe(ListOf(changedEntry).In(LogIndex.Zero, new LogIndex(Entries)));
        older.Count.ShouldBe(Entries);

        static LiveBodies ListOf(int changed)
        {
            var live = new LiveBodies();
            for (int entry = 1; entry <= Entries; entry++)
            {
                live.Add(new LogIndex((ulong)entry), offset: 10, length: entry == changed ? 200 : 100);
            }

            return live;
        }
    }

    [Theory]
    [InlineData(1, 50, 200_000, 2_000)]
    [InlineData(2, 5_000, 300, 200_000)]
    [InlineData(3, 5_000, 1, 8_000_000)]
    [InlineData(4, 30_000, 100_000, 2_000)]
    [InlineData(5, 60_000, 20, 5_000_000)]
    [InlineData(6, 5_000, 10_000_000, 10)]
    public void The_list_is_that_of_a_naive_set_for_any_range(ulong seed, int count, int entries, int payloadBytes)
    {
        var random = new RandomSource(seed);
        var live = new LiveBodies();
        var messages = new List<EntryPart>();
        for (int i = 0; i < count; i++)
        {
            int offset = random.Below(payloadBytes);
            int length = random.Below(random.Percent(1) ? payloadBytes - offset : Math.Min(600, payloadBytes - offset));
            messages.Add(new EntryPart(new LogIndex(1 + (ulong)random.Below(entries)), offset, length));
            live.Add(messages[i].Entry, offset, length);
            if (random.Percent(10))
            {
                live.Add(messages[i].Entry, offset, length);
            }
        }

        EntryPart[] expected = [.. messages.GroupBy(message => message.Entry).OrderBy(entry => entry.Key).SelectMany(PartsOf)];
        live.Count.ShouldBe(expected.Length);
        live.Last.ShouldBe(expected[^1]);
        for (int i = 0; i < 20; i++)
        {
            var first = new LogIndex(i == 0 ? 0 : (ulong)random.Below(entries + 10));
            var last = new LogIndex(i == 0 ? ulong.MaxValue : first.Value + (ulong)random.Below(entries));
            EntryPart[] within = [.. expected.Where(part => part.Entry >= first && part.Entry <= last)];
            live.In(first, last).SequenceEqual(within).ShouldBeTrue($"{first} to {last}");
            live.BytesIn(first, last).ShouldBe(within.Sum(part => (long)WriteAheadLog.SpaceFor(part.Length)));
        }
    }

    [Fact]
    public void Messages_that_are_close_together_become_one_part()
    {
        var live = new LiveBodies();
        Add(live, 7, 1_000, 100);
        Add(live, 7, 2_000, 50);
        Add(live, 7, 1_300, 0);
        Add(live, 8, 0, 10);
        live.In(new LogIndex(7), new LogIndex(7)).ShouldBe([Part(7, 768, 532), Part(7, 1_792, 258)]);

        Add(live, 7, 1_400, 300);

        live.In(new LogIndex(7), new LogIndex(7)).ShouldBe([Part(7, 768, 1_282)]);
    }

    [Fact]
    public void The_last_byte_of_the_largest_entry_can_be_needed()
    {
        var live = new LiveBodies();
        Add(live, 3, LogEntry.MaxPayloadBytes - 1, 1);

        live.Last.ShouldBe(Part(3, LogEntry.MaxPayloadBytes - 256, 256));
        Should.Throw<InvariantViolatedException>(() => Add(live, 3, LogEntry.MaxPayloadBytes, 1));
        Should.Throw<InvariantViolatedException>(() => Add(live, 3, int.MaxValue, int.MaxValue));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    public void A_message_needs_at_most_8_bytes_of_memory(int queues)
    {
        const int Messages = 2_000_000;
        var live = new LiveBodies();
        long before = GC.GetTotalMemory(forceFullCollection: true);
        for (int queue = 0; queue < queues; queue++)
        {
            for (int entry = queue + 1; entry <= Messages; entry += queues)
            {
                Add(live, (ulong)entry, 30, 100);
            }
        }

        long bytes = GC.GetTotalMemory(forceFullCollection: true) - before;
        live.Count.ShouldBe(Messages);
        bytes.ShouldBeLessThanOrEqualTo(8L * Messages);
    }

    [Fact]
    public void A_full_batch_is_one_part_whatever_its_number_of_messages()
    {
        var live = new LiveBodies();
        for (int offset = 20; offset < 250_000; offset += 120)
        {
            Add(live, 5, offset, 100);
        }

        live.In(LogIndex.Zero, new LogIndex(9)).ShouldHaveSingleItem().Offset.ShouldBe(0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5_000)]
    [InlineData(int.MaxValue)]
    public void Each_part_is_read_once_in_steps_of_any_size(int stepBytes)
    {
        var live = new LiveBodies();
        for (ulong entry = 1; entry <= 9_000; entry++)
        {
            Add(live, entry, 256, 100);
        }

        var read = new List<EntryPart>();
        foreach (IEnumerable<(EntryPart Part, ReadOnlyMemory<byte> Bytes)> step in live.Read(
            new LogIndex(1), new LogIndex(9_000), stepBytes, ReadSome))
        {
            foreach ((EntryPart part, ReadOnlyMemory<byte> bytes) in step)
            {
                BitConverter.ToUInt64(bytes.Span).ShouldBe(part.Entry.Value);
                read.Add(part);
            }
        }

        read.ShouldBe(live.In(new LogIndex(1), new LogIndex(9_000)));
    }

    private static void ReadSome(IReadOnlyList<EntryPart> wanted, List<ReadOnlyMemory<byte>> into, int maxBytes)
    {
        int count = Math.Clamp(maxBytes / 100, 1, wanted.Count);
        into.AddRange(wanted.Take(count).Select(part => new ReadOnlyMemory<byte>(BitConverter.GetBytes(part.Entry.Value))));
    }

    /// <summary>Returns the parts of an entry that has these messages.</summary>
    private static List<EntryPart> PartsOf(IGrouping<LogIndex, EntryPart> messages)
    {
        var parts = new List<EntryPart>();
        foreach (EntryPart message in messages.OrderBy(message => message.Offset))
        {
            int offset = message.Offset / SmallestGap * SmallestGap;
            bool isClose = parts.Count > 0 && offset - parts[^1].End < SmallestGap;
            int start = isClose ? parts[^1].Offset : offset;
            int end = isClose ? Math.Max(parts[^1].End, message.End) : message.End;
            parts.RemoveRange(parts.Count - (isClose ? 1 : 0), isClose ? 1 : 0);
            parts.Add(new EntryPart(messages.Key, start, end - start));
        }

        return parts;
    }

    private static EntryPart Part(ulong entry, int offset, int length) => new(new LogIndex(entry), offset, length);

    private static void Add(LiveBodies live, ulong entry, int offset, int length) =>
        live.Add(new LogIndex(entry), offset, length);
}
