namespace RaftMQ.Server.Processes;

/// <summary>
/// The number of files that the process may have open (RLIMIT_NOFILE), sockets included. Clients get only the descriptors that
/// the node does not need itself, because a node cannot continue if it cannot open its log.
/// </summary>
internal static partial class OpenFileLimit
{
    /// <summary>
    /// The number of file descriptors that the node needs without clients: up to 220 for the program's libraries (.NET opens each
    /// library twice), 100 for peers (64 connections in their handshake, and two for each of 18 members), and some for the log,
    /// bodies and snapshots.
    /// </summary>
    public const int ReservedForNode = 352;

    /// <summary>The minimum limit of open files. With a lower limit the node does not start.</summary>
    public const int MinFiles = 512;

    /// <summary>HTTP and AMQP each get half of the sockets.</summary>
    public const double ShareWithAmqp = 0.5;

    /// <summary>
    /// Devices can be very many. So HTTP, or the other protocols together, may use up to 7/8 of the sockets, if the other side
    /// does not need them.
    /// </summary>
    public const double ShareWithDevices = 0.875;

    private const string Advice = "LimitNOFILE= in the systemd unit, or ulimit -n";

    /// <summary>The most descriptors that the metrics port uses.</summary>
    public static int OfMetricsPort => HttpLimits.MaxMetricsConnections + HttpLimits.ConnectionsAboveMax;

    /// <summary>How many files the <see cref="GuardedFolder"/> keeps open. 24 are part of the node's own reserve.</summary>
    public static int OfDataFolder(int? limit) => 24 + OfLargeDataFolder(limit);

    /// <summary>The descriptors that the data folder takes from the clients: 1/16 of those above 4,096.</summary>
    public static int OfLargeDataFolder(int? limit) => Math.Max(0, (limit ?? 0) - 4096) / 16;

    /// <summary>The limit of this process; null if unknown. .NET has already raised the limit to the hard limit.</summary>
    public static int? OfProcess()
    {
        const string Limits = "/proc/self/limits";
        return File.Exists(Limits) ? Read(File.ReadLines(Limits)) : null;
    }

    /// <summary>Finds the limit in the lines of <c>/proc/self/limits</c>.</summary>
    public static int? Read(IEnumerable<string> lines)
    {
        const string Name = "Max open files";
        string? soft = lines.FirstOrDefault(line => line.StartsWith(Name, StringComparison.Ordinal))?[Name.Length..]
            .Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return int.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out int limit) ? limit : null;
    }

    /// <summary>How many client connections each protocol may have within a limit of open files; null for no limit.</summary>
    /// <param name="share">The part of the sockets that one protocol may have.</param>
    public static int RoomOf(int? limit, double share = 1) =>
        (int)(((limit ?? int.MaxValue) - ReservedForNode - HttpLimits.ConnectionsAboveMax) * share);

    /// <summary>Lowers the maximum number of client connections to fit the limit of open files, and logs the change.</summary>
    /// <param name="limit">The limit of the process; null for none.</param>
    /// <param name="share">The part of the sockets that one protocol may have.</param>
    /// <param name="reserved">The descriptors of another port.</param>
    /// <exception cref="CommandFailedException">The limit is too low for a node.</exception>
    public static HttpOptions LimitConnections(
        HttpOptions options, int? limit, ILogger logger, double share = 1, int reserved = 0)
    {
        if (limit < MinFiles + reserved)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"this process may open {limit} files, but a node needs {MinFiles + reserved}; raise the limit ({Advice})");
        }

        int room = RoomOf(limit - reserved, share);
        if (options.MaxConnections <= room)
        {
            return options;
        }

        int needed = (int)Math.Ceiling(options.MaxConnections / share)
            + reserved + ReservedForNode + HttpLimits.ConnectionsAboveMax;
        LogLowered(logger, limit!.Value, room, options.MaxConnections, needed, Advice);
        return options with { MaxConnections = room };
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        EventName = "FewOpenFiles",
        Message = "this process may open {Limit} files, enough for {Room} client connections on each port and not for "
            + "{Configured} (budgets.maxConnections); raise the limit to {Needed} ({Advice})")]
    private static partial void LogLowered(ILogger logger, int limit, int room, int configured, int needed, string advice);
}
