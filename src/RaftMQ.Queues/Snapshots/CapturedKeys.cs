using RaftMQ.Queues.Pages;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Snapshots;

/// <summary>One generation of a <see cref="KeyTable"/> at one moment.</summary>
/// <param name="ExpiresMs">The log time at which all of them have expired, in milliseconds.</param>
/// <param name="Records">What is remembered.</param>
/// <param name="Owners">How many of the keys each virtual host has, in the order of the numbers.</param>
internal readonly record struct CapturedKeys(
    long ExpiresMs, CapturedPages<ulong, KeyRecord> Records, (uint VirtualHost, long Keys)[] Owners)
{
    /// <summary>All generations, the oldest first.</summary>
    public static CapturedKeys[] Of(KeyTable table) => table.Generations.Count == 0 ? [] : [.. table.Generations.Select(Of)];

    private static CapturedKeys Of(KeyTable.Generation generation) => new(
        generation.ExpiresMs, generation.Records.Capture(), [.. generation.Owners.Select(each => (each.Key, each.Value.Keys))]);
}
