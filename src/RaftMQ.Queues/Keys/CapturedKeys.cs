namespace RaftMQ.Queues.Keys;

/// <summary>A captured generation of a <see cref="KeyTable"/>. A generation is a group of keys of about the same age.</summary>
/// <param name="ExpiresMs">The log time at which all keys of the generation have expired, in milliseconds.</param>
/// <param name="Owners">How many keys each virtual host has in the generation, sorted by the id of the virtual host.</param>
internal readonly record struct CapturedKeys(
    long ExpiresMs, CapturedPages<ulong, KeyRecord> Records, (uint VirtualHost, long Keys)[] Owners)
{
    /// <summary>All generations, the oldest first.</summary>
    public static CapturedKeys[] Of(KeyTable table) => table.Generations.Count == 0 ? [] : [.. table.Generations.Select(Of)];

    private static CapturedKeys Of(KeyTable.Generation generation) => new(
        generation.ExpiresMs, generation.Records.Capture(), [.. generation.Owners.Select(each => (each.Key, each.Value.Keys))]);
}
