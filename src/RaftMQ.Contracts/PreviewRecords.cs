namespace RaftMQ.Contracts;

/// <summary>What a change would do now. Nothing was changed.</summary>
/// <param name="Summary">The totals, in one sentence.</param>
/// <param name="Complete">False if the preview has reached a limit of time or memory. The change may then do more.</param>
/// <param name="Dropped">How many messages are dropped at once, from queues or from the trash.</param>
/// <param name="DeadLettered">How many messages go to a dead-letter target at once, or begin to wait for it.</param>
/// <param name="PasswordsReplaced">How many users get another password, or lose their password.</param>
/// <param name="RightsNarrowed">How many users may be allowed less than before.</param>
/// <param name="Changes">The objects that change, the most harmful change first. At most 200.</param>
/// <param name="Omitted">The number of changes that did not fit into the list. The totals include them.</param>
public sealed record PreviewResponse(
    string Summary,
    bool Complete,
    long Dropped,
    long DeadLettered,
    int PasswordsReplaced,
    int RightsNarrowed,
    IReadOnlyList<PreviewChange> Changes,
    int Omitted)
{
    /// <summary>The maximum length of <see cref="Changes"/>.</summary>
    public const int MaxChanges = 200;

    /// <summary>The media type of the response, which tells it apart from the response of the change itself.</summary>
    public const string MediaType = "application/vnd.raftmq.preview+json";

    /// <summary>
    /// How many messages are in unused queues that get an expiry, or a shorter one. They are dropped later, unless a client uses
    /// their queue. Missing if there are none.
    /// </summary>
    public long? Expiring { get; init; }

    /// <summary>How many of the dropped messages cannot be restored from the trash. Missing if there are none.</summary>
    public long? Permanent { get; init; }

    /// <summary>True if the trash cannot undo all of the removals; otherwise missing.</summary>
    public bool? Final { get; init; }

    /// <summary>How many queues and virtual hosts begin to refuse or block publishers. Missing if there are none.</summary>
    public int? Refusing { get; init; }

    /// <summary>
    /// How many queues get a time to live that is shorter than their messages wait now. Missing if there are none.
    /// </summary>
    public int? Overdue { get; init; }
}

/// <summary>What a change would do to one object.</summary>
/// <param name="Action">One of create, change and delete.</param>
/// <param name="Kind">The kind of the object in the singular, for example <c>queue</c>, <c>user</c> or <c>binding</c>.</param>
/// <param name="Name">The name of the object. For a permission, this is the name of the user.</param>
/// <param name="Text">The whole change, in one line.</param>
/// <param name="Fields">The values that differ. Empty for an object that is created or deleted.</param>
public sealed record PreviewChange(string Action, string Kind, string Name, string Text, IReadOnlyList<PreviewField> Fields)
{
    /// <summary>The virtual host of the object, if it belongs to one.</summary>
    public string? Vhost { get; init; }

    /// <summary>How many messages a queue has before the change.</summary>
    public long? Messages { get; init; }

    /// <summary>How many messages a queue drops.</summary>
    public long? Dropped { get; init; }

    /// <summary>How many messages a queue sends to its dead-letter target.</summary>
    public long? DeadLettered { get; init; }

    /// <summary>True if a user gets another password, or loses its password.</summary>
    public bool? ReplacesPassword { get; init; }

    /// <summary>True if a user may be allowed less than before.</summary>
    public bool? NarrowsRights { get; init; }
}

/// <summary>A value before and after a change, as text.</summary>
/// <param name="Name">For example <c>maxMessages</c>.</param>
/// <param name="Before">Missing if there is no value.</param>
/// <param name="After">Missing if there is no value.</param>
public sealed record PreviewField(string Name, string? Before = null, string? After = null);
