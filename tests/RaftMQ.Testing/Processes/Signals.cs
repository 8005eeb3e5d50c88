using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftMQ.Testing.Processes;

/// <summary>Sends signals to a process by its id.</summary>
public static partial class Signals
{
    private const int Interrupt = 2;
    private const int Terminate = 15;
    private const int Continue = 18;
    private const int Stop = 19;

    public static void Term(Process process) => Send(process, Terminate);

    public static void Int(Process process) => Send(process, Interrupt);

    public static void Pause(Process process) => Send(process, Stop);

    public static void Resume(Process process) => Send(process, Continue);

    /// <summary>Under <c>scripts/coverage</c>, asks a process to end. A killed process does not write its coverage.</summary>
    public static void SaveCoverage(Process process)
    {
        if (Environment.GetEnvironmentVariable("MEASURING_COVERAGE") is not null
            && !process.HasExited
            && kill(process.Id, Terminate) == 0)
        {
            _ = kill(process.Id, Continue);
            process.WaitForExit(TimeSpan.FromSeconds(10));
        }
    }

    /// <summary>
    /// Whether every thread of the process is stopped (proc_pid_stat(5)). Stopping takes a moment on a busy machine.
    /// </summary>
    public static bool IsPaused(Process process)
    {
        try
        {
            return Array.TrueForAll(
                Directory.GetDirectories($"/proc/{process.Id}/task"), thread =>
                    File.ReadAllText(Path.Combine(thread, "stat")).Split(") ")[^1][0] == 'T');
        }
        catch (IOException)
        {
            // A thread has ended meanwhile, so not all threads were stopped.
            return false;
        }
    }

    private static void Send(Process process, int signal)
    {
        if (!process.HasExited && kill(process.Id, signal) != 0)
        {
            throw new InvalidOperationException(
                $"signal {signal} to process {process.Id}: error {Marshal.GetLastPInvokeError()}");
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int kill(int process, int signal);
}
