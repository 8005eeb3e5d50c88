namespace RaftMQ.Storage.Inspection;

/// <summary>Reads the entries that contain configurations.</summary>
internal static class ConfigurationReader
{
    /// <summary>
    /// Returns why the configuration in an entry is invalid, or null. The checksums have already shown that the bytes are exactly
    /// as they were written, so an error here is not disk damage.
    /// </summary>
    public static string? Validate(LogIndex index, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        try
        {
            _ = MembersOf(kind, payload);
            return null;
        }
        catch (FormatException wrong)
        {
            return $"entry {index} contains no valid configuration: {wrong.Message}";
        }
    }

    public static Membership MembersOf(EntryKind kind, ReadOnlyMemory<byte> payload) =>
        kind == EntryKind.Bootstrap ? BootstrapEntry.Decode(payload).Members : Membership.Decode(payload.Span, out _);

    /// <summary>
    /// Returns the cluster id from the bootstrap entry, or none if the list does not begin with a bootstrap entry.
    /// </summary>
    public static ClusterId ClusterOf(IReadOnlyList<LogEntry> configurations) =>
        configurations is [{ Kind: EntryKind.Bootstrap } bootstrap, ..]
            ? BootstrapEntry.Decode(bootstrap.Payload).Cluster
            : ClusterId.None;

    public static bool AreEqual(in LogEntry a, in LogEntry b) =>
        a.Position == b.Position && a.Kind == b.Kind && a.Time == b.Time && a.Payload.Span.SequenceEqual(b.Payload.Span);
}
