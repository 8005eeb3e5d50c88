using System.Buffers.Binary;
using RaftMQ.Consensus;
using RaftMQ.Storage.Checksums;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Storage.Tests.Transfer;

public sealed class TransferCheckTests
{
    /// <summary>A backup job often keeps its old program after the cluster was upgraded.</summary>
    [Fact]
    public void Only_the_checksums_of_a_later_format_are_verified()
    {
        var check = new TransferCheck(_ => throw new InvalidOperationException("this program cannot decode the state"));

        check.Add(StreamOfLaterFormat(isIntact: true));

        (check.IsComplete, check.ChecksState).ShouldBe((true, false));
    }

    [Fact]
    public void A_damaged_header_does_not_pass_as_a_later_format() => Should.Throw<StorageRefusedException>(
        () => new TransferCheck(_ => null).Add(StreamOfLaterFormat(isIntact: false)));

    private static byte[] StreamOfLaterFormat(bool isIntact)
    {
        var last = new LogPosition(new LogIndex(42), new Term(1));
        byte[] header =
            SnapshotHeader.Write(new SnapshotMetadata(last, new LogTime(1), 0, [Inspection.Folder.FirstEntry]), out _);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(8), SnapshotHeader.Version + 1);
        if (isIntact)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(^4), Crc32C.Compute(0, header.AsSpan(..^4)));
        }

        uint crc = 0;
        return [.. TransferFrame.Of(FrameType.Header, header, ref crc), .. TransferFrame.Of(FrameType.End, new byte[8], ref crc)];
    }
}
