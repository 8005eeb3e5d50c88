namespace RaftMQ.Storage.Transfer;

/// <summary>The format of a backup: a short header, then a snapshot with its bodies in the transfer format (FORMAT.md).</summary>
public static class BackupFile
{
    public const int HeadBytes = 12;

    public const uint Version = 4;

    private static ReadOnlySpan<byte> Magic => "RAFTMQBK"u8;

    public static byte[] Head()
    {
        byte[] bytes = new byte[HeadBytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Version);
        return bytes;
    }

    /// <summary>Checks the header of a backup.</summary>
    /// <param name="head">The first <see cref="HeadBytes"/> bytes of the file.</param>
    /// <exception cref="FormatException">The file is not a backup, or has another format.</exception>
    public static void RequireHead(ReadOnlySpan<byte> head)
    {
        if (head.Length < HeadBytes || !head.StartsWith(Magic))
        {
            throw new FormatException("it is not a backup of RaftMQ");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(head[8..]);
        if (version != Version)
        {
            throw new FormatException($"it is a backup in format {version}, and this program supports format {Version}");
        }
    }
}
