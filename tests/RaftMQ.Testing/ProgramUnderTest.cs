namespace RaftMQ.Testing;

/// <summary>The program that tests start as a process.</summary>
public static class ProgramUnderTest
{
    /// <summary>
    /// The folder in PUBLISHED_RAFTMQ, otherwise the folder of the tests. A published program is compiled ahead of time, and
    /// starts much faster. In the full run, it is the native program.
    /// </summary>
    private static readonly string Folder = Environment.GetEnvironmentVariable("PUBLISHED_RAFTMQ") ?? AppContext.BaseDirectory;

    static ProgramUnderTest() => InheritedSignals.Reset();

    public static string Executable { get; } = In(Folder);

    /// <summary>The program beside the tests. It is never native, so a test can change its code, or see what it loads.</summary>
    public static string Managed { get; } = In(AppContext.BaseDirectory);

    public static string In(string folder) => Path.Combine(folder, OperatingSystem.IsWindows() ? "raftmq.exe" : "raftmq");
}
