namespace RaftMQ.Queues.State;

/// <summary>
/// Hash seeds for collections and records. With different seeds, the same item has a different hash in each collection.
/// </summary>
internal static class HashSeeds
{
    public const int Ready = 1;
    public const int Held = 2;
    public const int Ids = 3;
    public const int RequestKeys = 4;
    public const int Queue = 5;
    public const int Consumer = 6;
    public const int Run = 7;
    public const int Engine = 8;
    public const int RetryDelay = 9;
    public const int Origin = 10;
    public const int VirtualHost = 11;
    public const int Exchange = 12;
    public const int Binding = 13;
    public const int Policy = 14;
    public const int User = 15;
    public const int Permission = 16;
    public const int Token = 17;
    public const int TopicPermission = 18;
    public const int Groups = 19;
    public const int Offset = 20;
    public const int Version = 21;
    public const int Pool = 22;
    public const int WaitingList = 23;
    public const int PacketId = 24;
    public const int RetainedScan = 25;
    public const int Trash = 26;
    public const int Import = 27;
    public const int Block = 28;
    public const int Packing = 29;

    private const int KindBits = 8;

    /// <summary>The seed for a kind of collection or record. Never 0.</summary>
    public static long Of(int kind, uint queue) => ((long)queue << KindBits) | (uint)kind;
}
