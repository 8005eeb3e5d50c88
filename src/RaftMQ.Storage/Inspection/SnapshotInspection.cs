namespace RaftMQ.Storage.Inspection;

/// <summary>Reads all snapshots of a folder completely, and checks their states.</summary>
internal sealed class SnapshotInspection(IFileSystem files, StateCheckFactory? checkState)
{
    private readonly List<InspectedSnapshot> _snapshots = [];
    private readonly List<Finding> _findings = [];

    /// <summary>The snapshots, oldest first.</summary>
    public IReadOnlyList<InspectedSnapshot> Snapshots => _snapshots;

    public IReadOnlyList<Finding> Findings => _findings;

    /// <summary>The newest complete snapshot, which a node loads at startup. Null if there is none.</summary>
    public SnapshotMetadata? Newest { get; private set; }

    /// <summary>
    /// The oldest snapshot that has a valid header and is not newer than <see cref="Newest"/>; null if there is none. At startup,
    /// the log must contain all entries after this snapshot.
    /// </summary>
    public SnapshotMetadata? Oldest { get; private set; }

    /// <summary>Reads all snapshots, newest first, like a node at startup.</summary>
    /// <exception cref="StorageRefusedException">A snapshot has another format.</exception>
    public void Read()
    {
        foreach (string name in files.List().Where(SnapshotName.IsSnapshot).Reverse())
        {
            Read(name);
        }
    }

    /// <summary>Checks that the oldest and the newest snapshot match the log.</summary>
    /// <param name="log">The undamaged log, after <see cref="LogState.StartAfter"/> was called.</param>
    public void CompareWith(LogState log)
    {
        foreach (SnapshotMetadata snapshot in new[] { Oldest, Newest }.OfType<SnapshotMetadata>().Distinct())
        {
            if (SnapshotRules.Validate(snapshot, log) is { } error)
            {
                Report(FindingKind.Damage, SnapshotName.Of(snapshot.Last.Index.Value), error);
            }
        }

        IReadOnlyList<LogEntry> known = SnapshotRules.Configurations(log.Configurations, Oldest);
        bool isKnown = Newest is null
            || Newest.Configurations.All(entry => known.Any(other => other.IsSameAs(entry)));
        if (!isKnown)
        {
            string name = SnapshotName.Of(Newest!.Last.Index.Value);
            Report(
                FindingKind.Damage, name,
                "it contains a configuration that is neither in the log nor in the oldest snapshot: "
                + "the files come from different folders");
        }
    }

    private void Read(string name)
    {
        long bytes = 0;
        try
        {
            using (IFile file = files.Open(name))
            {
                bytes = file.Length;
                file.Evict();
            }

            using var reader = new SnapshotFileReader(files, name);
            Oldest = Newest is null ? null : reader.Metadata;
            ValidateConfigurations(name, reader.Metadata);
            IStateCheck? check = checkState?.Invoke(reader.Metadata);
            foreach (ReadOnlyMemory<byte> chunk in reader.Chunks())
            {
                check?.Add(chunk);
            }

            check?.Complete();
            Newest ??= reader.Metadata;
            Oldest = reader.Metadata;
            _snapshots.Insert(0, new InspectedSnapshot(name, bytes, reader.Metadata.Last, reader.Metadata.StateHash));
        }
        catch (FormatException error)
        {
            Report(FindingKind.UndecodableState, name, SnapshotRules.Undecodable(error));
            _snapshots.Insert(0, new InspectedSnapshot(name, bytes, null, 0));
        }
        catch (Exception error) when (error is StorageDamagedException or IOException)
        {
            Report(
                FindingKind.IgnoredDamage, name,
                $"the snapshot is damaged ({error.Message}); "
                + "a start uses another one, or only the log if that begins with the first entry");
            _snapshots.Insert(0, new InspectedSnapshot(name, bytes, null, 0));
        }
    }

    private void ValidateConfigurations(string name, SnapshotMetadata metadata)
    {
        foreach (LogEntry entry in metadata.Configurations)
        {
            if (ConfigurationReader.Validate(entry.Index, entry.Kind, entry.Payload) is { } error)
            {
                Report(FindingKind.Damage, name, error);
            }
        }
    }

    private void Report(FindingKind kind, string name, string what) => _findings.Add(new Finding(kind, name, 0, what));
}
