namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// The maximum sizes of the records that <see cref="SnapshotEncoder"/> writes, in bytes. A number takes one byte for each 7 bits.
/// Each collection counts its records in <see cref="VirtualHostState.SnapshotBytes"/>. A node reserves the sum on its disk, so
/// all that a virtual host makes the node reserve is charged to that virtual host (src/RaftMQ.Queues/README.md#shared-limits).
/// </summary>
internal static class SnapshotSize
{
    public const int Message = MessageDelta.MaxBytes;

    /// <summary>The holder and the deadline of a held message.</summary>
    public const int Hold = 20;

    /// <summary>The position and the length before an origin. The origin itself is written once for a group.</summary>
    public const int OriginReference = 12;

    /// <summary>What precedes the blocks of a holder.</summary>
    public const int Blocks = 2 + 9 + 9;

    /// <summary>Without its encoding.</summary>
    public const int Block = 8 + 16 + 4;

    public const int GroupMember = 10 + 8;

    /// <summary>Without the name of the reader.</summary>
    public const int Offset = 1 + 9;

    /// <summary>With the header of a generation and the count of a virtual host, because any key may be the first.</summary>
    public const int Key = 32 + 16 + 8;

    public const int Consumer = 64;

    /// <summary>With the counts of the extended format, because any pool may be the first.</summary>
    public const int Pool = 8 + 3 + 8 + 4;

    /// <summary>A message on a waiting list. Like <see cref="Pool"/>, the size includes the counts.</summary>
    public const int Waiter = 5 + 8 + 5 + 6;

    /// <summary>Without its name, its arguments, and the names in its overrides and of its policies.</summary>
    public const int Queue = 481 + OffsetGaps.MaxEncodedBytes;

    /// <summary>What a queue of MQTT has beyond <see cref="Queue"/>: its role, its claim, and two counts.</summary>
    public const int Role = 1 + 35 + 3 + 3;

    /// <summary>Without its filter and its topic.</summary>
    public const int RetainedScan = 2 + 5 + 24;

    public const int PacketId = 3;

    /// <summary>Without its name, its pattern and its definition.</summary>
    public const int Policy = 24;

    /// <summary>The counts of the extended format, the next id of the trash, and the number of its entries.</summary>
    public const int TrashCounts = 2 + 5 + 5;

    private const int Head = 309 + 20 + LogCalendar.MaxEncodedBytes;
    private const int AccountHead = 24;
    private const int Run = 42;

    /// <summary>Without its description and its tags, but with the longest name and all limits.</summary>
    private static readonly int VirtualHost = 5 + 256 + 3 + 5 + 5 + 5 + (9 * ResourceRow.All.Count) + 4;

    /// <summary>An upper bound for a whole snapshot: the contents of the virtual hosts, and what administrators create.</summary>
    public static long Of(EngineState state) => Head
        + (state.Runs.InOrder.Count * Run)
        + (state.VirtualHosts.All.Count * VirtualHost) + state.VirtualHosts.TextBytes
        + state.VirtualHosts.FenceBytes
        + (state.Accounts.Version == 0 ? 0 : AccountHead + state.Accounts.EncodedBytes)
        + state.ImportHistory.Bytes
        + state.VirtualHosts.SnapshotBytes + state.Trash.SnapshotBytes;
}
