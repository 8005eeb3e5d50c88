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
            _ = Membership.In(kind, payload);
            return null;
        }
        catch (FormatException wrong)
        {
            return $"entry {index} contains no valid configuration: {wrong.Message}";
        }
    }
}
