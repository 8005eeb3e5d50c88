using System.Buffers.Binary;
using System.Numerics;
using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// Changes a snapshot that is sent in one piece, and computes its checksums again (FORMAT.md).
/// </summary>
internal static class ChangedSnapshot
{
    public const byte HeaderFrame = 1;
    public const byte BodyFrame = 3;

    /// <summary>Where the header has the index, the term and the time of the last entry.</summary>
    public const int IndexAt = 16, TermAt = 24, TimeAt = 32;

    private const int FrameHeaderBytes = 9;

    /// <summary>Returns the message with one changed frame. It announces the new header.</summary>
    /// <param name="whole">A real message with the whole snapshot.</param>
    /// <param name="choose">Chooses a frame, given the number of frames.</param>
    /// <param name="change">Changes the payload of a frame of a type.</param>
    public static InstallSnapshot Of(InstallSnapshot whole, Func<int, int> choose, Action<byte, byte[]> change)
    {
        List<(byte Type, byte[] Payload)> frames = [];
        for (ReadOnlySpan<byte> rest = whole.Data.Span; !rest.IsEmpty;)
        {
            int end = FrameHeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(rest);
            frames.Add((rest[FrameHeaderBytes - 1], rest[FrameHeaderBytes..end].ToArray()));
            rest = rest[end..];
        }

        (byte type, byte[] payload) = frames[choose(frames.Count)];
        change(type, payload);
        byte[] header = frames[0].Payload;
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(^4), Checksum(0, header.AsSpan(..^4)));
        var last = new LogPosition(
            new LogIndex(BitConverter.ToUInt64(header, IndexAt)), new Term(BitConverter.ToUInt64(header, TermAt)));
        return whole with { Snapshot = last, Data = Join(frames) };
    }

    private static byte[] Join(List<(byte Type, byte[] Payload)> frames)
    {
        List<byte> bytes = [];
        uint checksum = 0;
        foreach ((byte type, byte[] payload) in frames)
        {
            checksum = Checksum(checksum, [type, .. payload]);
            bytes.AddRange([.. BitConverter.GetBytes(payload.Length), .. BitConverter.GetBytes(checksum), type, .. payload]);
        }

        return [.. bytes];
    }

    private static uint Checksum(uint seed, ReadOnlySpan<byte> bytes)
    {
        uint crc = ~seed;
        foreach (byte next in bytes)
        {
            crc = BitOperations.Crc32C(crc, next);
        }

        return ~crc;
    }
}
