namespace RaftMQ.Contracts;

/// <summary>A virtual host.</summary>
/// <param name="Queues">How many queues the virtual host has.</param>
/// <param name="DefaultQueueType">The type of a queue that is created without one.</param>
/// <param name="Protected">Whether the virtual host cannot be deleted.</param>
public sealed record VirtualHostResponse(string Vhost, int Queues, string DefaultQueueType, bool Protected);

/// <summary>The virtual hosts that the user may see. The default virtual host comes first.</summary>
public sealed record VirtualHostListResponse(IReadOnlyList<VirtualHostResponse> Vhosts);

/// <summary>The virtual host exists.</summary>
/// <param name="Created">False if the virtual host existed before.</param>
public sealed record CreateVirtualHostResponse(string Vhost, bool Created);

/// <summary>The virtual host is deleted.</summary>
/// <param name="Queues">How many queues the virtual host had.</param>
public sealed record DeleteVirtualHostResponse(long Queues)
{
    /// <summary>The id of the entry in the trash of the virtual host / that can undo the request; missing for none.</summary>
    public uint? Trash { get; init; }
}
