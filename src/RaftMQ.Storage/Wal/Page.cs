namespace RaftMQ.Storage.Wal;

/// <summary>
/// A page of the operating system's cache, which is also the physical sector size of most disks. A page is written as a whole,
/// and a failed write may damage the whole page. So every write unit (the records of one sync) begins on a new page, and durable
/// data never shares a page with data that is written later.
/// </summary>
internal static class Page
{
    public const int Bytes = 4096;

    /// <summary>Records begin at multiples of this many bytes.</summary>
    public const int RecordAlignment = 8;

    public static int AlignUp(int offset) => (offset + Bytes - 1) & ~(Bytes - 1);

    public static int AlignRecord(int offset) => (offset + RecordAlignment - 1) & ~(RecordAlignment - 1);
}
