using System.Globalization;

namespace RaftMQ.Cluster.Tests.Support;

/// <summary>
/// The length of the tests on real disks. The default is a short form. <c>scripts/long-disk-tests</c> sets these variables for
/// the long form.
/// </summary>
internal static class TestLength
{
    /// <summary>The number of kills during snapshots, compaction and all operations.</summary>
    public static int Kills { get; } = Number("DISK_TESTS_KILLS", 30);

    /// <summary>The amount of data that is written while a follower is stopped, in MiB.</summary>
    public static int AwayMebibytes { get; } = Number("DISK_TESTS_AWAY_MIB", 64);

    /// <summary>How many times a minority is damaged while it is stopped.</summary>
    public static int DamageRounds { get; } = Number("DISK_TESTS_DAMAGE_ROUNDS", 3);

    /// <summary>How many times a disk is filled and emptied.</summary>
    public static int Fillings { get; } = Number("DISK_TESTS_FILLINGS", 1);

    /// <summary>The seed of the random numbers. Only <c>scripts/long-disk-tests</c> chooses a new one.</summary>
    public static int Seed { get; } = Number("DISK_TESTS_SEED", 1);

    /// <summary>Prints a line to the output of the test.</summary>
    public static void Print(string text) => TestContext.Current.TestOutputHelper!.WriteLine(text);

    private static int Number(string variable, int defaultValue) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture)
        : defaultValue;
}
