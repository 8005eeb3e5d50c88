using System.Globalization;

namespace RaftMQ.Cluster.Tests.Soaks;

/// <summary>The variables that <c>scripts/soak</c> sets. Without them the test is short.</summary>
internal static class SoakSettings
{
    public static int Seed { get; } = Number("SEED") ?? 1;

    public static TimeSpan Length { get; } = Number("MINUTES") is { } minutes ? TimeSpan.FromMinutes(minutes)
        : TimeSpan.FromSeconds(90);

    /// <summary>
    /// Whether growth fails the test. The first third must be longer than the key window of four minutes, because the state grows
    /// until then.
    /// </summary>
    public static bool JudgesFlatness => Length >= TimeSpan.FromMinutes(15);

    /// <summary>The program that the nodes run before the upgrade.</summary>
    public static string FirstProgram { get; } =
        Variable("FROM") is { } folder ? ProgramUnderTest.In(folder) : ProgramUnderTest.Executable;

    /// <summary>The file for the output of the nodes.</summary>
    public static string? LogFile { get; } = Variable("LOG");

    private static int? Number(string name) => Variable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable("SOAK_" + name) is { Length: > 0 } text ? text : null;
}
