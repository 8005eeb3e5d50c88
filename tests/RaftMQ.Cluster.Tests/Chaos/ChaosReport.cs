using System.Globalization;
using System.Text.Json;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>The effects of an episode on the cluster.</summary>
/// <param name="StopsTheMajority">Whether a majority was unavailable, so that nothing could be acknowledged.</param>
/// <param name="Seen">The observed effect of each fault, with its node.</param>
/// <param name="From">The start, relative to the start of the load.</param>
/// <param name="To">The end of the last fault, relative to the start of the load.</param>
/// <param name="Silence">The longest time without an acknowledged publish.</param>
/// <param name="Again">The time from the end of the faults to the next acknowledged publish.</param>
/// <param name="Well">The time from the end of the faults until all nodes were stable and up to date.</param>
/// <param name="ElectionTimeout">The longest election timeout of the nodes.</param>
/// <param name="Leader">The leader before and after the episode.</param>
/// <param name="IsAnotherTerm">Whether the term changed.</param>
/// <param name="Refused">The number of refused requests.</param>
/// <param name="Unknown">The number of requests with an unknown outcome.</param>
/// <param name="Failures">The failed requests by reason and node.</param>
internal sealed record EpisodeReport(
    string Episode,
    bool StopsTheMajority,
    IReadOnlyList<string> Seen,
    TimeSpan From,
    TimeSpan To,
    TimeSpan Silence,
    TimeSpan Again,
    TimeSpan Well,
    TimeSpan ElectionTimeout,
    string Leader,
    bool IsAnotherTerm,
    int Refused,
    int Unknown,
    string Failures)
{
    /// <summary>The exceeded bounds. If there are any, the episode is repeated.</summary>
    public IReadOnlyList<string> Violations { get; init; } = [];

    /// <summary>Whether this is the repetition of an episode.</summary>
    public bool IsRepeated { get; init; }

    public override string ToString()
    {
        string recovery = string.Create(
            CultureInfo.InvariantCulture,
            $"interrupted for {Silence.TotalSeconds,5:0.00} s, acknowledged again after {Again.TotalSeconds,5:0.00} s, stable "
            + $"after {Well.TotalSeconds,5:0.00} s, {Refused,4} refused, {Unknown,3} unknown");
        string violations = string.Concat(Violations.Select(violation => $"; OVER THE LIMIT: {violation}"));
        return string.Create(
            CultureInfo.InvariantCulture,
            $@"{From:mm\:ss}-{To:mm\:ss}{(IsRepeated ? ", repeated" : "")}  {recovery} "
            + $"(election timeout {ElectionTimeout.TotalMilliseconds,4:0} ms), "
            + $"leader {Leader}: {string.Join("; ", Seen)}{violations}");
    }
}

/// <summary>The result of a chaos test.</summary>
/// <param name="Plan">The name of the plan.</param>
/// <param name="Verdict">The result of the final comparison of all messages.</param>
/// <param name="ClocksJumped">Whether clock faults were applied. They are skipped without libfaketime.</param>
/// <param name="Episodes">The episodes with their effects.</param>
/// <param name="Seconds">The duration of the test.</param>
/// <param name="SecondsSilent">The total duration of all interruptions longer than half a second.</param>
/// <param name="OperationsPerSecond">The rate of completed publishes and pops outside the interruptions.</param>
/// <param name="Acknowledged">The number of acknowledged publishes.</param>
/// <param name="Refused">The number of refused publishes.</param>
/// <param name="Unknown">The number of publishes with an unknown outcome.</param>
/// <param name="Delivered">The number of popped messages.</param>
internal sealed record ChaosReport(
    string Plan,
    int Seed,
    string Verdict,
    bool ClocksJumped,
    IReadOnlyList<EpisodeReport> Episodes,
    double Seconds,
    double SecondsSilent,
    double OperationsPerSecond,
    int Acknowledged,
    int Refused,
    int Unknown,
    int Delivered)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        WriteIndented = true,
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
    };

    public string ToJson() => JsonSerializer.Serialize(this, Json);
}
