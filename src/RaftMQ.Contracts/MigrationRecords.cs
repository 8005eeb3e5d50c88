namespace RaftMQ.Contracts;

/// <summary>One page of the messages that can move to another cluster. They stay where they are.</summary>
/// <param name="Messages">At most 1,000 messages and 1 MiB, unless one message is larger.</param>
/// <param name="DueSoon">How many delayed messages were left out because they are due within five seconds.</param>
/// <param name="Next">The value of the parameter "after" for the next page; missing on the last page.</param>
/// <param name="Stream">Missing unless the queue is a stream.</param>
public sealed record ExportResponse(
    IReadOnlyList<ExportedMessageResponse> Messages, int DueSoon, string? Next = null, ExportedStream? Stream = null);

/// <summary>The stream of an export.</summary>
/// <param name="Bookmark">The name under which the other cluster remembers how much it has imported.</param>
/// <param name="Remaining">How many messages the stream has from the parameter "fromOffset" on.</param>
/// <param name="NextOffset">The offset that the next published message gets.</param>
public sealed record ExportedStream(string Bookmark, long Remaining, long NextOffset);

/// <summary>A message on its way to another cluster.</summary>
/// <param name="Handle">Names the message in the request that removes it.</param>
/// <param name="Data">The message with its state, in Base64. Only RaftMQ can read these bytes.</param>
public sealed record ExportedMessageResponse(string Handle, Utf8String Data);

/// <summary>Messages that another cluster has exported.</summary>
[Example("""{"messages": [{"data": "AAGM1AMAAAAAAAAABQABcQBt"}]}""")]
public sealed record ImportRequest
{
    /// <summary>The messages, in the order of the export. Empty only with "nextOffset".</summary>
    [ListLength(0, FieldBounds.MaxListLength)]
    public required IReadOnlyList<ImportedMessage> Messages { get; init; }

    /// <summary>For a stream: the bookmark of the export.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? Bookmark { get; init; }

    /// <summary>Instead of messages: the offset at which a stream continues, because the source has removed the rest.</summary>
    [Range(0d, StreamPosition.MaxOffset)]
    public long NextOffset { get; init; }
}

/// <summary>One message of an import.</summary>
public sealed record ImportedMessage
{
    /// <summary>The field "data" of the export, unchanged.</summary>
    public required Utf8String Data { get; init; }
}

/// <summary>Exported messages that another cluster has imported.</summary>
[Example("""{"handles": ["3.0.17"]}""")]
public sealed record RemoveExportedRequest
{
    /// <summary>The field "handle" of each message.</summary>
    [ListLength(1, FieldBounds.MaxListLength)]
    public required IReadOnlyList<string> Handles { get; init; }
}

/// <summary>The result of an import or a removal.</summary>
/// <param name="Messages">How many messages were imported or removed. An import stops at the first message that it cannot store;
/// send the rest again to learn why.</param>
public sealed record MigratedResponse(int Messages);
