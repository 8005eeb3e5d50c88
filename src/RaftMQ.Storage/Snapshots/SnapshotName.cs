namespace RaftMQ.Storage.Snapshots;

/// <summary>
/// Names snapshots by the index of their last entry, for example <c>00000000000000000042.snapshot</c>. So names sort by age.
/// </summary>
internal static class SnapshotName
{
    /// <summary>The name of a snapshot while it is being written. A file with this name is deleted at startup.</summary>
    public const string Temporary = "snapshot.tmp";

    private const string Ending = ".snapshot";
    private const int Digits = 20;

    public static string Of(ulong lastIndex) => lastIndex.ToString("D20", CultureInfo.InvariantCulture) + Ending;

    public static bool IsSnapshot(string name) =>
        name.Length == Digits + Ending.Length && name.EndsWith(Ending, StringComparison.Ordinal)
        && ulong.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out _);
}
