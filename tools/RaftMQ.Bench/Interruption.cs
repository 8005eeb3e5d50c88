using System.Runtime.InteropServices;

namespace RaftMQ.Bench;

/// <summary>
/// Cleans up when the benchmark is interrupted: ends its processes and deletes its folders. Each step runs once, the latest
/// first.
/// </summary>
internal static class Interruption
{
    private static readonly Lock Gate = new();
    private static readonly Stack<IDisposable> Pending = [];
    private static readonly List<PosixSignalRegistration> Signals = [];
    private static volatile bool _hasHappened;

    /// <summary>Whether the benchmark was interrupted. The interruption is the cause of all later failures.</summary>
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
    /// Creates a resource and registers its clean-up in one step. The clean-up runs at the latest when the benchmark ends or is
    /// interrupted.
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

    /// <summary>Runs all remaining clean-up steps.</summary>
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
