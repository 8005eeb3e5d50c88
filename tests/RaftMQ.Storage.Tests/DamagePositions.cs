namespace RaftMQ.Storage.Tests;

/// <summary>
/// Selects the places at which a test damages a file. Most of a write unit is zeros, so only some zeros are tested.
/// </summary>
internal static class DamagePositions
{
    /// <summary>Returns every byte of a record, the bytes after it, and some of the zeros between records.</summary>
    public static int[] In(ReadOnlyMemory<byte> file, int from, int to) =>
        [.. Enumerable.Range(from, to - from).Where(
            at => at % 61 == 0 || file.Span[Math.Max(0, at - 8)..(at + 1)].ContainsAnyExcept((byte)0))];

    /// <summary>Returns the positions from the beginning of the file to shortly after the last record.</summary>
    public static int[] In(ReadOnlyMemory<byte> file) =>
        In(file, 0, Math.Min(file.Length, file.Span.LastIndexOfAnyExcept((byte)0) + 9));

    /// <summary>Returns every third bit of a byte, starting with a different one in each byte.</summary>
    public static IEnumerable<int> SomeBits(int offset)
    {
        for (int bit = offset % 3; bit < 8; bit += 3)
        {
            yield return bit;
        }
    }
}
