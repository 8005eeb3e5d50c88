using System.Runtime.InteropServices;

namespace RaftMQ.Bench;

/// <summary>
/// Cleans up when the benchmark is interrupted: stops the started processes and deletes the temporary folders. Each resource is
/// disposed once, in the reverse order of creation.
/// </summary>
internal static class Interruption
{
    private static readonly Lock Gate = new();
    private static readonly Stack<IDisposable> Pending = [];
    private static readonly List<PosixSignalRegistration> Signals = [];
    private static volatile bool _hasHappened;

    /// <summary>
    /// Whether the benchmark was interrupted. Failures after an interruption are expected, and are not reported.
    /// </summary>
    public static bool HasHappened => _hasHappened;

    /// <summary>Listens for Ctrl-C and termination. Call this once.</summary>
    public static void Listen()
    {
        foreach (PosixSignal signal in (PosixSignal[])[PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP])
        {
            Signals.Add(PosixSignalRegistration.Create(signal, context =>
            {
                context.Cancel = true;
                _hasHappened = true;
                Console.Error.WriteLine("bench: interrupted; ending what was started");
                UndoAll();
                Environment.Exit(1);
            }));
        }
    }

    /// <summary>
    /// Creates a resource and registers it for clean-up, as one atomic step. The resource is disposed at the latest when the
    /// benchmark ends or is interrupted.
    /// </summary>
    public static T Undo<T>(Func<T> make)
        where T : IDisposable
    {
        lock (Gate)
        {
            if (_hasHappened)
            {
                throw new BenchFailedException("interrupted");
            }

            T disposable = make();
            Pending.Push(disposable);
            return disposable;
        }
    }

    /// <summary>Disposes all resources that are still registered.</summary>
    public static void UndoAll()
    {
        lock (Gate)
        {
            while (Pending.TryPop(out IDisposable? disposable))
            {
                disposable.Dispose();
            }
        }
    }
}
