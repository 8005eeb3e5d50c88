namespace RaftMQ.Testing;

/// <summary>The program that tests start as a process.</summary>
public static class ProgramUnderTest
{
    /// <summary>
    /// The folder in PUBLISHED_RAFTMQ, otherwise the folder of the tests. A published program is compiled ahead of time, and
    /// starts much faster.
    /// </summary>
    private static readonly string Folder = Environment.GetEnvironmentVariable("PUBLISHED_RAFTMQ") ?? AppContext.BaseDirectory;

    static ProgramUnderTest() => InheritedSignals.Reset();

    public static string Executable { get; } = Path.Combine(Folder, OperatingSystem.IsWindows() ? "raftmq.exe" : "raftmq");

    /// <summary>The file to start with <c>dotnet</c>.</summary>
    public static string Assembly { get; } = Path.Combine(Folder, "raftmq.dll");
}
