namespace RaftMQ.Server.Processes;

/// <summary>
/// Handles signals until the process has ended. A signal during the last steps of the process must not change the exit code.
/// </summary>
internal static class ProcessSignals
{
    /// <summary>Keeps the registrations alive. The garbage collector would remove a registration without a reference.</summary>
    private static readonly List<PosixSignalRegistration> Registrations = [];

    /// <summary>Replaces the default action of a signal. The handler runs on another thread.</summary>
    public static void Handle(PosixSignal signal, Action handler) =>
        Registrations.Add(PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            handler();
        }));
}
