#pragma warning disable CA1050 // .NET looks for a type of this name outside of all namespaces.

/// <summary>
/// Runs in a process of the program before its own code, if the environment requests it. It throws an unhandled exception as soon
/// as a file exists.
/// </summary>
internal static class StartupHook
{
    /// <summary>The environment variable with the path of the file.</summary>
    public const string CrashFile = "CRASH_FILE";

    public static void Initialize() => new Thread(() =>
    {
        string path = Environment.GetEnvironmentVariable(CrashFile)!;
        SpinWait.SpinUntil(() => File.Exists(path));
        throw new InvalidOperationException("a test wants it");
    })
    { IsBackground = true }.Start();
}
