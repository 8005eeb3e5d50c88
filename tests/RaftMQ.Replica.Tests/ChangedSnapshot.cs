using System.Buffers.Binary;
using System.Numerics;
using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;

namespace RaftMQ.Replica.Tests;

/// <summary>Changes a snapshot that is sent in one piece, and computes its checksums again (FORMAT.md).</summary>
internal static class ChangedSnapshot
{
    private const byte HeaderFrame = 1;
    private const byte BodyFrame = 3;
    private const int FrameHeaderBytes = 9;

    /// <summary>Where the header has the index, the term and the time of the last entry.</summary>
    private const int IndexAt = 16, TermAt = 24, TimeAt = 32;

    /// <summary>The fields of a message body before its content: entry and offset.</summary>
    private const int BodyFieldBytes = 12;

    /// <summary>Returns the message with one changed frame. The message announces the new header.</summary>
    /// <param name="whole">A real message with the whole snapshot.</param>
    public static InstallSnapshot Of(InstallSnapshot whole, Random random) => With(whole, frames =>
    {
        // The first two frames are the header and the state.
        (byte type, byte[] payload) = frames[random.Next(random.Next(4) == 0 ? frames.Count : 2)];
        Change(type, payload, random);
    });

    /// <summary>Returns the same snapshot with another index of its last entry.</summary>
    public static InstallSnapshot EndingAt(InstallSnapshot whole, ulong index) =>
        With(whole, frames => BitConverter.GetBytes(index).CopyTo(frames[0].Payload, IndexAt));

    private static InstallSnapshot With(InstallSnapshot whole, Action<List<(byte Type, byte[] Payload)>> change)
    {
        List<(byte Type, byte[] Payload)> frames = [];
        for (ReadOnlySpan<byte> rest = whole.Data.Span; !rest.IsEmpty;)
        {
            int end = FrameHeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(rest);
            frames.Add((rest[FrameHeaderBytes - 1], rest[FrameHeaderBytes..end].ToArray()));
            rest = rest[end..];
        }

        change(frames);
        byte[] header = frames[0].Payload;
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(^4), Checksum(0, header.AsSpan(..^4)));
        var last = new LogPosition(
            new LogIndex(BitConverter.ToUInt64(header, IndexAt)), new Term(BitConverter.ToUInt64(header, TermAt)));
        return whole with { Snapshot = last, Data = Join(frames) };
    }

    /// <summary>The contents of messages are not changed. A node checks them only by their checksums.</summary>
    private static void Change(byte type, byte[] payload, Random random)
    {
        var changes = new FieldChanges(random);
        if (type == HeaderFrame && random.Next(2) == 0)
        {
            int field = random.GetItems([IndexAt, TermAt, TimeAt], 1)[0];
            BitConverter.GetBytes(changes.Other(BitConverter.ToInt64(payload, field))).CopyTo(payload, field);
            return;
        }

        for (int i = random.Next(1, 4); i > 0; i--)
        {
            int at = random.Next(type == BodyFrame ? BodyFieldBytes : payload.Length);
            payload[at] = (byte)changes.Other((long)payload[at]);
        }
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
