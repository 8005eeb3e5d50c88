namespace RaftMQ.Storage.Snapshots;

/// <summary>
/// Checks that the state in one snapshot can be restored. Checksums cannot show that: they also protect the bytes that a bug has
/// written. Storage does not know the format of the state, so the caller supplies this check.
/// </summary>
public interface IStateCheck
{
    /// <summary>Checks the next chunk. The chunk is valid only during the call.</summary>
    /// <exception cref="FormatException">The state cannot be restored.</exception>
    void Add(ReadOnlyMemory<byte> chunk);

    /// <summary>Called after the last chunk.</summary>
    /// <exception cref="FormatException">The state cannot be restored.</exception>
    void Complete();
}

/// <summary>Begins to check the state of a snapshot. Returns null if the state belongs to an unknown cluster version.</summary>
/// <exception cref="FormatException">The metadata is invalid.</exception>
public delegate IStateCheck? StateCheckFactory(SnapshotMetadata metadata);
