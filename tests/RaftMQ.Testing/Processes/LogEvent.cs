using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using RaftMQ.Server.Hosting;

namespace RaftMQ.Testing.Processes;

/// <summary>The log events that tests with processes look for. A name is the <c>event</c> of a JSON log line.</summary>
public enum LogEvent
{
    ProtocolListening,
    CertificatesNotRenewed,
    ClientError,
    ClusterAbandoned,
    ConfiguredAddressDiffers,
    DataFolderShared,
    DiskFull,
    DiskReserveUsed,
    ExportFailed,
    FewOpenFiles,
    HangupIgnored,
    HeapNearlyFull,
    HeapRecovered,
    JoinUnknown,
    JoinWaiting,
    LeaderFull,
    LeaderStopping,
    LeadershipGained,
    Listening,
    MajorityLost,
    MemberAddressWrong,
    NodeRemoved,
    PeerReachable,
    PeerUnreachable,
    SetAside,
    SetAsideFilesDeleted,
    SnapshotInstalled,
    StartupComplete,
    Stopping,
    WaitingForFolder,
    WaitingForMembers,
    WaitingToJoin,
    WaitingToStart,
}

/// <summary>
/// Finds events in the text log of a process. The patterns come from the message templates of the program, so a reworded line
/// breaks no test.
/// </summary>
public static partial class LogEvents
{
    private static readonly Type[] OfEachProject = [typeof(Node.RaftNode), typeof(Broker.MessageBroker), typeof(NodePlan)];

    private static readonly ILookup<string, Regex> Patterns = (
        from type in OfEachProject.SelectMany(type => type.Assembly.GetTypes())
        from method in type.GetMethods(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)
        let attribute = method.GetCustomAttribute<LoggerMessageAttribute>()
        where attribute is { Message: not "{Text}" }
        select (Name: attribute.EventName ?? method.Name, attribute.Message)
    ).ToLookup(each => each.Name, each => PatternOf(each.Message));

    /// <summary>Whether the program has this event, with a text of its own.</summary>
    public static bool Exists(LogEvent wanted) => Patterns.Contains($"{wanted}");

    public static bool Has(this string log, LogEvent wanted) => log.LinesOf(wanted).Any();

    public static IEnumerable<string> LinesOf(this string log, LogEvent wanted) =>
        Patterns[$"{wanted}"].SelectMany(pattern => pattern.Matches(log)).Select(line => line.Value);

    public static Task UntilLoggedAsync(this ServeCluster cluster, int node, LogEvent wanted) => Eventually.TrueAsync(
        () => cluster.Process(node).Output.Has(wanted), () => $"node {node} does not log {wanted}\n{cluster.Outputs()}");

    private static Regex PatternOf(string template) => new(
        @"\b(?:debug|info|warn|error|fatal) +" + string.Join(".*", Placeholder().Split(template).Select(Regex.Escape)) + @"\r?$",
        RegexOptions.Multiline);

    [GeneratedRegex(@"\{[^}]*\}")]
    private static partial Regex Placeholder();
}
