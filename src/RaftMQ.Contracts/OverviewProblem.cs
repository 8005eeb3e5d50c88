namespace RaftMQ.Contracts;

/// <summary>Something that is wrong, in an <see cref="Overview"/>.</summary>
/// <param name="Severity"><see cref="Critical"/> or <see cref="Warning"/>.</param>
/// <param name="Code">Its kind, for programs.</param>
/// <param name="Text">What is wrong.</param>
/// <param name="Advice">What to do.</param>
/// <param name="Node">The node that it is about, if it is one.</param>
/// <param name="Vhost">The virtual host of the queue, or the one that uses a limit.</param>
/// <param name="Queue">The queue that it is about, if it is one.</param>
public sealed record OverviewProblem(
    string Severity, string Code, string Text, string Advice, uint? Node = null, string? Vhost = null, string? Queue = null)
{
    /// <summary>Clients are refused now, or soon will be.</summary>
    public const string Critical = "critical";

    /// <summary>The cluster works, but somebody should look at it.</summary>
    public const string Warning = "warning";
}
