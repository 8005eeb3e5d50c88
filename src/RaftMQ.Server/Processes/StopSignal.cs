namespace RaftMQ.Server.Processes;

/// <summary>A request to stop the node.</summary>
/// <param name="HandsOver">Whether clients and leadership move to other nodes first.</param>
internal sealed record StopRequest(string Reason, bool HandsOver);

/// <summary>Turns signals and the end of standard input into a request to stop. Only the first request counts.</summary>
/// <remarks>
/// A signal that is ignored when the process starts stays ignored: SIGINT in the background of a script, SIGHUP under
/// <c>nohup</c>.
/// </remarks>
internal sealed partial class StopSignal
{
    /// <summary>
    /// Signals that end a process by default, with their numbers on Linux (signal(7)). .NET has no names for these signals.
    /// </summary>
    private static readonly (string Name, int Number)[] OtherLinuxSignals =
    [
        ("SIGUSR1", 10), ("SIGUSR2", 12), ("SIGALRM", 14), ("SIGXCPU", 24),
        ("SIGVTALRM", 26), ("SIGPROF", 27), ("SIGIO", 29), ("SIGPWR", 30),
    ];

    private readonly TaskCompletionSource<StopRequest> _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the process is asked to stop.</summary>
    public Task<StopRequest> Requested => _requested.Task;

    /// <summary>Listens to the signals of this process.</summary>
    /// <param name="supervised">
    /// Whether the supervisor handles Ctrl-C and the terminal. If true, the end of standard input stops the node.
    /// </param>
    public static StopSignal OfProcess(bool supervised, ILogger logger)
    {
        var signal = new StopSignal();
        signal.StopOn("SIGTERM", PosixSignal.SIGTERM);
        signal.StopOn("SIGQUIT", PosixSignal.SIGQUIT);
        if (OperatingSystem.IsLinux())
        {
            Array.ForEach(OtherLinuxSignals, other => signal.StopOn(other.Name, (PosixSignal)other.Number));
        }

        if (supervised)
        {
            var gone = new StopRequest("the parent process (raftmq dev) is stopping or has ended", HandsOver: false);
            SupervisedProcess.OnSupervisorGone(() => signal.Request(gone));
        }
        else
        {
            signal.StopOn("SIGINT", PosixSignal.SIGINT);
            signal.ListenForHangup(logger);
        }

        IgnoreFileSizeSignal();
        return signal;
    }

    public void Request(StopRequest request) => _requested.TrySetResult(request);

    /// <summary>
    /// A write beyond <c>ulimit -f</c> raises SIGXFSZ, which would kill the node without a message. If the signal is ignored, the
    /// write fails, and the node names the cause.
    /// </summary>
    private static void IgnoreFileSizeSignal()
    {
        const int FileSizeExceeded = 25;
        if (!OperatingSystem.IsWindows())
        {
            ProcessSignals.Handle((PosixSignal)FileSizeExceeded, () => { });
        }
    }

    private void StopOn(string name, PosixSignal signal) =>
        ProcessSignals.Handle(signal, () => Request(new StopRequest(name, HandsOver: true)));

    /// <summary>
    /// Handles SIGHUP. If the node's terminal was closed, the node stops. Otherwise the signal asks to reload the configuration,
    /// which a node cannot do, so the signal is logged and ignored.
    /// </summary>
    private void ListenForHangup(ILogger logger)
    {
        bool hadTerminal = HasTerminal();
        ProcessSignals.Handle(PosixSignal.SIGHUP, () =>
        {
            if (hadTerminal && !HasTerminal())
            {
                Request(new StopRequest("the terminal was closed", HandsOver: true));
            }
            else
            {
                LogHangup(logger);
            }
        });
    }

    /// <summary>
    /// Whether this process has a controlling terminal. The test is to open /dev/tty, which fails without a terminal (tty(4)).
    /// </summary>
    private static bool HasTerminal()
    {
        try
        {
            File.OpenHandle("/dev/tty", share: FileShare.ReadWrite).Dispose();
            return true;
        }
        catch (Exception none) when (none is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "HangupIgnored",
        Message = "SIGHUP is ignored: the configuration is read only at the start; restart the node to change it")]
    private static partial void LogHangup(ILogger logger);
}
