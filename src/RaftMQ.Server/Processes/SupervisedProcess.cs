namespace RaftMQ.Server.Processes;

/// <summary>
/// A node under the supervisor of <c>raftmq dev</c>. The signals for Ctrl-C and for a closed terminal reach the whole process
/// group. The node ignores both, because the supervisor handles them. The supervisor holds the other end of the node's standard
/// input. The node stops when that pipe is closed, also if the supervisor has died. SIGTERM stops only this node, which then
/// hands over its leadership.
/// </summary>
internal static class SupervisedProcess
{
    public const string Option = "--supervised";

    /// <summary>Makes a supervised node ignore SIGINT and SIGHUP. Call this method at the very start of the process.</summary>
    public static void IgnoreTerminalIfSupervised(string[] args)
    {
        if (args.Contains(Option))
        {
            ProcessSignals.Handle(PosixSignal.SIGINT, () => { });
            ProcessSignals.Handle(PosixSignal.SIGHUP, () => { });
        }
    }

    /// <summary>
    /// Calls <paramref name="gone"/> when standard input ends, which means that the supervisor has closed the pipe or has died.
    /// </summary>
    public static void OnSupervisorGone(Action gone)
    {
        var watch = new Thread(() =>
        {
            using Stream input = Console.OpenStandardInput();
            Span<byte> ignored = stackalloc byte[256];
            try
            {
                while (input.Read(ignored) > 0)
                {
                }
            }
            catch (IOException)
            {
                // A closed or broken pipe also means that the supervisor has ended.
            }

            gone();
        })
        {
            IsBackground = true,
            Name = "supervisor watch",
        };
        watch.Start();
    }
}
