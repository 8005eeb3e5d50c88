namespace RaftMQ.Queues.Tests.Pages;

/// <summary>The orders in which a client can choose keys.</summary>
public enum KeyOrder
{
    Rising,
    Falling,

    /// <summary>One full leaf of low keys, and then falling keys behind it.</summary>
    FallingBehindFullLeaf,

    /// <summary>The lowest and the highest remaining key in turn.</summary>
    Alternating,

    /// <summary>Seven clusters in turn. Some clusters rise, and the others fall.</summary>
    Clustered,

    /// <summary>Runs of 65 keys that rise, each below the run before it.</summary>
    Sawtooth,
    Random,
}

internal static class KeyOrders
{
    /// <summary>Different keys from 0 to about <paramref name="count"/>.</summary>
    public static int[] Keys(this KeyOrder order, int count)
    {
        int cluster = (count / 7) + 1;
        int[] keys = [.. Enumerable.Range(0, count).Select(i => order switch
        {
            KeyOrder.Falling => count - i,
            KeyOrder.FallingBehindFullLeaf => i < 64 ? i : count + 64 - i,
            KeyOrder.Alternating => i % 2 == 0 ? i / 2 : count - (i / 2),
            KeyOrder.Clustered => (i % 7 * cluster) + (i % 7 % 2 == 0 ? i / 7 : cluster - 1 - (i / 7)),
            KeyOrder.Sawtooth => (((count / 65) - (i / 65)) * 65) + (i % 65),
            _ => i,
        })];
        new Random(count).Shuffle(order == KeyOrder.Random ? keys : []);
        return keys;
    }
}
