namespace RaftMQ.Queues.Streams;

/// <summary>
/// The ranges of offsets that a stream has skipped because of a restore (<see cref="SkipIds"/>) or an import. They
/// are needed only to count messages, so only the last four gaps are kept. Immutable.
/// </summary>
public sealed class OffsetGaps
{
    internal const int MaxEncodedBytes = 1 + (MaxGaps * 16);

    private const int MaxGaps = 4;

    /// <summary>In ascending order. The end is the first offset after a gap.</summary>
    private readonly ImmutableArray<(long Start, long End)> _gaps;

    private OffsetGaps(ImmutableArray<(long Start, long End)> gaps) => _gaps = gaps;

    internal static OffsetGaps None { get; } = new([]);

    /// <summary>How many messages were published with an offset from <paramref name="start"/> to before the end.</summary>
    public long CountBetween(long start, long end)
    {
        long count = Math.Max(0, end - start);
        foreach ((long Start, long End) gap in _gaps)
        {
            count -= Math.Max(0, Math.Min(end, gap.End) - Math.Max(start, gap.Start));
        }

        return count;
    }

    /// <summary>The offset of the last message that was published before an offset; -1 if there is none.</summary>
    public long Before(long offset) =>
        _gaps.Reverse().Aggregate(offset, (next, gap) => next > gap.Start && next <= gap.End ? gap.Start : next) - 1;

    /// <summary>Whether another gap would replace one that lies after an offset.</summary>
    internal bool IsFullFrom(long offset) => _gaps.Length == MaxGaps && _gaps[0].Start > offset;

    internal OffsetGaps With(long start, long end) => new([.. _gaps.TakeLast(MaxGaps - 1), (start, end)]);

    internal void Write(PayloadWriter writer)
    {
        writer.Number(_gaps.Length);
        foreach ((long start, long end) in _gaps)
        {
            writer.Number(start);
            writer.Number(end);
        }
    }

    internal static OffsetGaps Read(ref PayloadReader reader)
    {
        OffsetGaps gaps = None;
        for (long left = reader.Number(MaxGaps); left > 0; left--)
        {
            gaps = gaps.With(reader.Number(long.MaxValue), reader.Number(long.MaxValue));
        }

        return gaps;
    }
}
