namespace RaftMQ.Broker.Streams;

/// <summary>Where a reader begins in a stream. The default value begins with the next published message.</summary>
public readonly record struct StreamStart
{
    private readonly Kind _kind;
    private readonly long _value;

    private StreamStart(Kind kind, long value) => (_kind, _value) = (kind, value);

    private enum Kind
    {
        Next,
        Last,
        Offset,
        Time,
        Age,
    }

    /// <summary>The oldest message.</summary>
    public static StreamStart First => new(Kind.Age, Message.MaxTimeMs);

    /// <summary>The next message that is published.</summary>
    public static StreamStart Next => new(Kind.Next, 0);

    public static StreamStart AtOffset(long offset) => new(Kind.Offset, offset);

    /// <summary>The first message that was published at or after this date, in milliseconds since 1970.</summary>
    public static StreamStart AtTime(long timeMs) => new(Kind.Time, timeMs);

    /// <summary>Reads <c>first</c>, <c>last</c>, <c>next</c> or an <see cref="Interval"/>; null for any other text.</summary>
    public static StreamStart? Parse(string text) => text switch
    {
        "first" => First,
        "last" => new StreamStart(Kind.Last, 0),
        "next" => Next,
        _ => Interval.ParseMs(text) is { } ageMs ? new StreamStart(Kind.Age, ageMs) : null,
    };

    /// <summary>The offset of the first message to read. Only <see cref="AtOffset"/> may be outside of the stream.</summary>
    /// <param name="end">The next offset of the stream when the reader arrived.</param>
    internal long OffsetIn(StreamView stream, long end, long nowMs, LogCalendar calendar) => _kind switch
    {
        Kind.Next => Math.Max(end, stream.FirstOffset),
        Kind.Last => Math.Max(stream.Gaps.Before(end), stream.FirstOffset),
        Kind.Offset => _value,
        Kind.Time => stream.OffsetAt(calendar.LogTimeOf(_value)),
        Kind.Age => stream.OffsetAt(nowMs - _value),
        _ => throw new UnreachableException(),
    };
}
