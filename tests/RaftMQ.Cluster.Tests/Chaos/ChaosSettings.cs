using System.Globalization;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// The length of the chaos tests. The default is a short form. <c>scripts/chaos</c> sets these variables for the long form.
/// </summary>
internal static class ChaosSettings
{
    public static int Seed { get; } = int.Parse(Variable("SEED") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>The plan of the faults.</summary>
    public static Plan Plan { get; } = Variable("MINUTES") is { } minutes
        ? Plan.Long(
            Seed, TimeSpan.FromMinutes(double.Parse(minutes, CultureInfo.InvariantCulture)),
            int.Parse(Variable("NODES") ?? "3", CultureInfo.InvariantCulture), Variable("ONLY"))
        : Effort.Of(gate: Plan.Sample(), full: Plan.Short());

    public static bool IsLong { get; } = Variable("MINUTES") is not null;

    /// <summary>How long the links are bad before the cluster counts as adapted.</summary>
    public static TimeSpan Adaptation { get; } = TimeSpan.FromSeconds(IsLong ? 30 : 15);

    /// <summary>How long there must be no election after the adaptation.</summary>
    public static TimeSpan QuietPeriod { get; } = Variable("MINUTES") is { } minutes
        ? TimeSpan.FromMinutes(double.Parse(minutes, CultureInfo.InvariantCulture)) : TimeSpan.FromSeconds(15);

    /// <summary>
    /// Whether the time limits and the request rate must hold. CI only prints these figures, because they also depend on the CI
    /// machine. In CI the simulator checks the time of a fail-over (<c>PartialFailureTests</c>).
    /// </summary>
    public static bool JudgesSpeed => IsLong;

    /// <summary>The lowest accepted number of operations per second.</summary>
    public static int MinOperationsPerSecond => 250;

    /// <summary>If set, the plan is written to this file and not executed.</summary>
    public static string? PlanFile { get; } = Variable("PLAN");

    /// <summary>The file for the report as JSON.</summary>
    public static string? ReportFile { get; } = Variable("REPORT");

    /// <summary>The file for the output of the nodes.</summary>
    public static string? LogFile { get; } = Variable("LOG");

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable("CHAOS_" + name) is { Length: > 0 } text ? text : null;
}
