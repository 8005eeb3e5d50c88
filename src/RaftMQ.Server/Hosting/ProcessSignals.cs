using System.Runtime.InteropServices;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// Handles signals until the process has ended. A signal that comes during its last steps must not
/// change its exit code.
/// </summary>
internal static class ProcessSignals
{
    /// <summary>A registration that nobody refers to is removed by the garbage collector.</summary>
    private static readonly List<PosixSignalRegistration> Registrations = [];

    /// <summary>
    /// Replaces the default action of a signal. The handler runs on another thread.
    /// </summary>
    public static void Handle(PosixSignal signal, Action handler) =>
        Registrations.Add(PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            handler();
        }));
}
