namespace RaftMQ.Replica.Disk;

/// <summary>The log entries whose requests a <see cref="MinorityRecovery"/> does not execute. Empty by default.</summary>
public sealed record RecoveryCuts
{
    /// <summary>The indexes of single entries to drop. The entries after them are still applied.</summary>
    public IReadOnlyCollection<ulong> Skip { get; init; } = [];

    /// <summary>The index of an entry that is dropped with all later ones; null for none.</summary>
    public ulong? StopBefore { get; init; }

    /// <summary>Called for each entry whose requests are dropped.</summary>
    public Action<CommittedEntry>? OnDropped { get; init; }

    /// <summary>
    /// Called for each entry that is applied after a dropped entry. Its results may differ from the original results.
    /// </summary>
    public Action<CommittedEntry, EngineResults>? OnAppliedAfterGap { get; init; }

    internal bool Drops(ulong index) => index >= StopBefore || Skip.Contains(index);
}
