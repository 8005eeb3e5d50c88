using RaftMQ.Consensus;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Wal;

/// <summary>A message is read and verified without the other messages of its entry.</summary>
public sealed class PartSearchTests
{
    private const string Segment = "0000000001.wal";
    private const int MessageBytes = 1_050;

    private static readonly WalOptions Sizes = new() { SegmentBytes = 1024 * 1024, MaxPayloadBytes = 256 * 1024 };

    [Theory]
    [InlineData(50, false, 1.5)]
    [InlineData(50, true, 1.5)]
    [InlineData(1, false, 1.05)]
    [InlineData(1, true, 1.05)]
    public void One_of_many_interleaved_queues_reads_little_more_than_its_own_messages(int queues, bool isCompacted, double ratio)
    {
        var folder = new CompactedLog(new SimulatedDisk(1), Sizes);
        folder.Publish(count: 40, MessageBytes, messages: 100);
        if (isCompacted)
        {
            folder.Snapshot();
            folder.Snapshot();
            folder.Reopen();
            folder.FileNames(".bodies").Length.ShouldBeGreaterThan(2);
        }

        long before = folder.Disk.BytesRead;
        long delivered = folder.ReadAll(message => message.Offset / MessageBytes % queues == queues / 2);

        delivered.ShouldBe(4_000L / queues * MessageBytes);
        (folder.Disk.BytesRead - before).ShouldBeLessThan((long)(ratio * delivered));
    }

    [Fact]
    public void Neighbouring_messages_share_a_read()
    {
        var folder = new CompactedLog(new SimulatedDisk(2), Sizes);
        folder.Publish(count: 1, MessageBytes, messages: 100);
        int before = folder.Disk.Reads;

        folder.ReadAll(_ => true);

        (folder.Disk.Reads - before).ShouldBeLessThan(8);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(10)]
    public void Nearby_messages_share_the_read_of_their_checksums(int queues)
    {
        const int Messages = 200;
        var folder = new CompactedLog(new SimulatedDisk(6), Sizes);
        folder.Publish(count: 1, MessageBytes, Messages);
        int before = folder.Disk.Reads;

        long delivered = folder.ReadAll(message => message.Offset / MessageBytes % queues == 0);

        delivered.ShouldBe(Messages / queues * MessageBytes);
        (folder.Disk.Reads - before).ShouldBeInRange(Messages / queues, (Messages / queues) + 8);
    }

    [Fact]
    public void No_flipped_bit_of_a_record_is_delivered_and_damage_to_a_neighbour_does_not_matter()
    {
        var folder = new CompactedLog(new SimulatedDisk(3), Sizes);
        folder.Publish(count: 1, bytes: 700, messages: 5);
        var message = new EntryPart(new LogIndex(1), 1_400, 700);
        int record = 3 * Page.Bytes;
        var noticed = new List<int>();

        for (int offset = 0; offset < RecordHeader.RecordBytesOf(3_500); offset++)
        {
            folder.Disk.FlipBit(Segment, record + offset, offset % 8);
            try
            {
                folder.IsAsWritten(message, folder.Read(message)).ShouldBeTrue($"offset {offset}");
            }
            catch (StorageDamagedException)
            {
                noticed.Add(offset);
            }

            folder.Disk.FlipBit(Segment, record + offset, offset % 8);
        }

        // The header after the record's own checksum, the blocks 5 to 8, and their four checksums.
        noticed.ShouldBe(
            [.. Enumerable.Range(4, 52), .. Enumerable.Range(56 + 1_280, 1_024), .. Enumerable.Range(56 + 3_500 + 20, 16)]);
    }

    /// <summary>A lost or misdirected write leaves data that is whole in itself, but belongs to another record.</summary>
    [Fact]
    public void The_blocks_and_checksums_of_another_record_are_not_delivered()
    {
        var folder = new CompactedLog(new SimulatedDisk(4), Sizes);
        folder.Publish(count: 1, bytes: 700, messages: 5);
        folder.Publish(count: 1, bytes: 700, messages: 5);
        var message = new EntryPart(new LogIndex(2), 1_400, 700);
        folder.IsAsWritten(message, folder.Read(message)).ShouldBeTrue();

        using IFile file = folder.Disk.Open(Segment);
        file.Write(
            (4 * Page.Bytes) + RecordHeader.Size,
            folder.Disk.Contents(Segment)[((3 * Page.Bytes) + RecordHeader.Size)..(4 * Page.Bytes)].ToArray());

        Should.Throw<StorageDamagedException>(() => folder.Read(message));
    }

    [Fact]
    public void A_message_that_is_wanted_twice_and_an_empty_one_are_found()
    {
        var log = new TestLog(new SimulatedDisk(5));
        LogEntry entry = TestLog.Entry(1, 1, 1_024);
        log.WriteAndSync(new HardState(new Term(1), null), null, entry);
        EntryPart[] wanted =
            [new(entry.Index, 0, 0), new(entry.Index, 300, 500), new(entry.Index, 300, 500), new(entry.Index, 1_024, 0)];
        var found = new List<ReadOnlyMemory<byte>>();

        log.Log.ReadParts(wanted, found, int.MaxValue);

        found.Select(bytes => bytes.ToArray()).ShouldBe(wanted.Select(part => entry.Payload[part.Offset..part.End].ToArray()));
    }
}
