namespace RaftMQ.Node;

public enum NodeEndReason
{
    Stopped,

    /// <summary>
    /// The data folder cannot be used: it is locked or damaged, or belongs to another node or cluster. An operator must fix the
    /// cause; a restart does not help.
    /// </summary>
    DataRefused,

    /// <summary>The disk failed. A restart recovers the data that is durable.</summary>
    DiskFailed,

    /// <summary>An internal error: an invariant did not hold.</summary>
    InternalError,

    /// <summary>Applying a committed entry threw an exception. <see cref="NodeEnd.FailedEntry"/> names the entry.</summary>
    EntryFailed,
}

/// <param name="Message">One line for a person: what happened, why, what to do.</param>
public sealed record NodeEnd(NodeEndReason Reason, string Message)
{
    /// <summary>The exception if the reason is <see cref="NodeEndReason.EntryFailed"/>; otherwise null.</summary>
    public EntryFailedException? FailedEntry { get; init; }

    /// <summary>
    /// Whether the damage hides the members, and <see cref="NodeOptions.Members"/> lists too few for a repair. A new start with
    /// all members may repair the node.
    /// </summary>
    public bool LacksMembers { get; init; }

    /// <summary>
    /// Describes a node that ends because its operating system user may not access the data folder or a file in it. This happens,
    /// for example, after the node was once started as root.
    /// </summary>
    /// <param name="denied">The refused access.</param>
    public static NodeEnd AccessDenied(string folder, UnauthorizedAccessException denied)
    {
        // A user in a container often has only a numeric id.
        string user = Environment.UserName is { Length: > 0 } name ? name : "USER";
        string cure = Directory.Exists(folder)
            ? $"make the user that runs this node its owner: chown -R {user} {folder}"
            : $"create it as root: install -d -o {user} -m 700 {folder}";
        return new NodeEnd(
            NodeEndReason.DataRefused, $"the data folder {folder} cannot be used: {denied.Message.TrimEnd('.')}; {cure}");
    }
}
