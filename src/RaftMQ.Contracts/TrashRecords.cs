namespace RaftMQ.Contracts;

/// <summary>The messages that one purge, deletion or change has removed from one queue, or that it has dropped.</summary>
/// <param name="Id">Names the entry in a request.</param>
/// <param name="Cause">What has removed the messages, for programs.</param>
/// <param name="Text">The same for people, with the name of the queue. Its words may change.</param>
/// <param name="TimeMs">When the messages were removed, in milliseconds since 1970.</param>
/// <param name="EndsMs">When the entry ends at the latest, in milliseconds since 1970.</param>
/// <param name="Kept">Whether the entry can be restored. False if the trash has had no room for it.</param>
/// <param name="Messages">How many messages the trash has.</param>
/// <param name="Bytes">The size of these messages.</param>
/// <param name="Lost">How many messages the trash could not keep.</param>
public sealed record TrashEntryResponse(
    uint Id,
    [property: AllowedValues(
        "purged", "queue-deleted", "queue-expired", "message-deleted", "settings-changed", "policy-changed", "undeliverable",
        "queue-ended", "refused", "virtual-host-deleted")]
    string Cause,
    string Text, long TimeMs, long EndsMs, bool Kept, long Messages, long Bytes, long Lost)
{
    /// <summary>The queue that had the messages; missing for an exchange or a virtual host.</summary>
    public string? Queue { get; init; }

    /// <summary>The deleted exchange, or the delayed exchange in which the messages waited.</summary>
    public string? Exchange { get; init; }

    /// <summary>The deleted virtual host, if the entry stands for all its contents.</summary>
    public string? Vhost { get; init; }

    /// <summary>The user who has removed the messages; missing if the broker has acted by itself.</summary>
    public string? User { get; init; }

    /// <summary>The IP address of that user's client.</summary>
    public string? Address { get; init; }

    /// <summary>The policy that was set or deleted.</summary>
    public string? Policy { get; init; }

    /// <summary>How many bindings of a deleted queue the entry has.</summary>
    public int Bindings { get; init; }
}

/// <summary>One page of the entries of the trash that the user may see.</summary>
/// <param name="Entries">The newest first.</param>
/// <param name="Next">The value of the parameter "after" for the next page; null on the last page.</param>
/// <param name="Total">How many entries match the search.</param>
/// <param name="KeepsMs">How long the trash keeps an entry; 0 if the trash is off.</param>
public sealed record TrashListResponse(
    IReadOnlyList<TrashEntryResponse> Entries, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] uint? Next,
    int Total, long KeepsMs);

/// <summary>The messages are back. The entry has ended, unless it still has bindings.</summary>
/// <param name="Queue">The queue, the exchange or the virtual host that has got the messages.</param>
/// <param name="Messages">How many messages this request has brought back.</param>
/// <param name="Created">Whether this request has created it again.</param>
/// <param name="Bindings">How many bindings this request has added.</param>
/// <param name="Notes">What has not come back, and why.</param>
public sealed record RestoreResponse(string Queue, long Messages, bool Created, int Bindings, IReadOnlyList<string> Notes);

/// <summary>Entries of the trash are erased permanently.</summary>
/// <param name="Entries">How many entries were erased.</param>
/// <param name="Messages">How many messages they had.</param>
public sealed record EraseResponse(int Entries, long Messages);

/// <summary>How far the nodes have removed erased messages from their disks.</summary>
/// <param name="UpTo">The log index of the first request. Send it with each further request.</param>
/// <param name="Complete">Whether no disk has a message any more that was gone at the first request.</param>
/// <param name="Working">The nodes that have not finished.</param>
/// <param name="Silent">The nodes that have not responded.</param>
public sealed record CompactionResponse(long UpTo, bool Complete, IReadOnlyList<uint> Working, IReadOnlyList<uint> Silent);

/// <summary>The result of a purge or a deletion.</summary>
/// <param name="Messages">How many messages were removed.</param>
public sealed record RemovalResponse(long Messages)
{
    /// <summary>The id of the entry of the trash that can undo the request; missing for none.</summary>
    public uint? Trash { get; init; }

    /// <summary>True if the messages are lost, because the trash has had no room for them; otherwise missing.</summary>
    public bool? TrashFull { get; init; }
}
