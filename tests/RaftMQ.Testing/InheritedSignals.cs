using System.Globalization;
using System.Runtime.InteropServices;

namespace RaftMQ.Testing;

/// <summary>
/// Restores the default action of inherited signals. A background job of a script ignores SIGINT and SIGQUIT, and <c>nohup</c>
/// ignores SIGHUP. Every node that a test starts would ignore these signals, too.
/// </summary>
internal static class InheritedSignals
{
    private const int Hangup = 1;
    private const int Interrupt = 2;
    private const int Quit = 3;
    private const nint DefaultAction = 0;

    public static void Reset()
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // proc_pid_status(5): a bit for each ignored signal.
        string line = File.ReadLines("/proc/self/status").Single(line => line.StartsWith("SigIgn:", StringComparison.Ordinal));
        ulong ignored = ulong.Parse(line.AsSpan("SigIgn:".Length).Trim(), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        foreach (int number in new[] { Hangup, Interrupt, Quit }.Where(number => (ignored & (1ul << (number - 1))) != 0))
        {
            signal(number, DefaultAction);
        }
    }

    [DllImport("libc")]
    private static extern nint signal(int number, nint action);
}
