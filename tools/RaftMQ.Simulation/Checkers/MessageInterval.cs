namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// The known bounds of the time that a message spent in its topic. The message was added during the publish interval, and removed
/// during the pop interval.
/// </summary>
internal sealed class MessageInterval(string value)
{
    public string Value { get; } = value;

    public long PublishBegins { get; set; }

    public long PublishEnds { get; set; } = long.MaxValue;

    public long PopBegins { get; set; } = long.MaxValue;

    /// <summary>The end of the pop; <see cref="long.MaxValue"/> if no client is known to have received the message.</summary>
    public long PopEnds { get; set; } = long.MaxValue;

    public bool IsPopped => PopEnds < long.MaxValue;

    public override string ToString() =>
        $"{Value} [published {Moment(PublishBegins)}..{Moment(PublishEnds)}, popped {Moment(PopBegins)}..{Moment(PopEnds)}]";

    private static string Moment(long moment) =>
        moment == long.MaxValue ? string.Empty : moment.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
