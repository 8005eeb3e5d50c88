namespace RaftMQ.Consensus;

/// <summary>
/// The index and the term of an entry. By the Log Matching Property (§5.3), the pair identifies the entry and all entries before
/// it.
/// </summary>
public readonly record struct LogPosition(LogIndex Index, Term Term)
{
    /// <summary>The position before the first entry.</summary>
    public static readonly LogPosition Zero = new(LogIndex.Zero, Term.Zero);

    /// <summary>
    /// Whether a log that ends here is at least as up-to-date as a log that ends at <paramref name="other"/> (§5.4.1).
    /// </summary>
    public bool IsAtLeastAsUpToDateAs(LogPosition other) =>
        Term > other.Term || (Term == other.Term && Index >= other.Index);

    /// <summary>Returns <c>index@term</c>.</summary>
    public override string ToString() => $"{Index}@{Term}";
}
