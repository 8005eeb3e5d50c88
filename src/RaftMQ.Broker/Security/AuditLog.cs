using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using RaftMQ.Node;
using RaftMQ.Node.Connections;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker.Security;

/// <summary>Records who has changed what from where, and what was refused.</summary>
public sealed partial class AuditLog
{
    /// <summary>The category of its log lines.</summary>
    public const string Category = "RaftMQ.Audit";

    private const int LongestText = 4_000;
    private const int RefusalsPerSecond = 20;

    private readonly ILogger _logger;
    private readonly IQueueService _queues;

    /// <summary>Two limits, so that a flood of strangers does not hide attacks on users.</summary>
    private readonly LogLimiter _ofStrangers;
    private readonly LogLimiter _ofUsers;

    internal AuditLog(ILogger logger, IQueueService queues, TimeProvider clock)
    {
        (_logger, _queues) = (logger, queues);
        _ofStrangers = new LogLimiter(RefusalsPerSecond, TimeSpan.FromSeconds(1), clock);
        _ofUsers = new LogLimiter(RefusalsPerSecond, TimeSpan.FromSeconds(1), clock);
    }

    /// <summary>Records a request that is no operation on the queues.</summary>
    /// <param name="caller">Its client.</param>
    /// <param name="action">What it has asked for.</param>
    /// <param name="target">What that was about.</param>
    /// <param name="outcome">How it has ended.</param>
    public void Record(Caller caller, string action, string target, string outcome) =>
        Write(caller, action, target, "", outcome);

    /// <summary>Records a refusal. The next line counts those beyond 20 in a second.</summary>
    /// <param name="user">The user that the client names; null if there is none.</param>
    /// <param name="address">Its address.</param>
    /// <param name="problem">What it was told.</param>
    public void RecordRefusal(string? user, IPAddress address, Problem problem)
    {
        if ((user is null ? _ofStrangers : _ofUsers).MayLog(out int omitted))
        {
            (string name, string detail) = (OneLine(user ?? "(unknown)"), OneLine(problem.What ?? ""));
            LogRefusal(_logger, name, address, problem.Reason.Token, detail, omitted);
        }
    }

    /// <summary>Warns that a user has got a password that is easy to guess.</summary>
    public void RecordShortPassword(string user) => LogShortPassword(_logger, OneLine(user), UserRules.MinPasswordLength);

    /// <summary>Records that the node has created the first administrator.</summary>
    internal void RecordFirstAdmin() => LogChange(
        _logger, CertificateLogin.NodeName, IPAddress.Loopback, "admin.hash", "set-user", "admin, role admin", "", "done");

    /// <summary>Records an operation that has changed something, or may have.</summary>
    internal void Record(Caller caller, IOperation operation, in OperationResult result)
    {
        AuditedChange change = operation.ChangeOf(result.Reply);
        string? outcome = result.Outcome switch
        {
            RequestOutcome.Replied => change.HasEffect && result.Reply is { Refusal: Refusal.None, IsDuplicate: false }
                ? "done"
                : null,
            RequestOutcome.OutcomeUnknown or RequestOutcome.Cancelled => "unknown",
            _ => null,
        };
        if (outcome is not null)
        {
            string host = change.VirtualHost is { } id ? NameOf(id) : "";
            Write(caller, change.Action ?? KebabCase(operation.Kind), change.Target, host, outcome);
        }
    }

    private string NameOf(uint virtualHost) =>
        _queues.Status.VirtualHosts.Cast<VirtualHostInfo?>().FirstOrDefault(host => host!.Value.Id == virtualHost)
            ?.Name.ToString() ?? (virtualHost == 0 ? "/" : $"number {virtualHost}");

    private void Write(Caller caller, string action, string target, string virtualHost, string outcome)
    {
        string login = caller.Login.TokenId is { } id ? $"token {id}" : KebabCase(caller.Login.Method);
        target = OneLine(target);
        LogChange(_logger, caller.Login.User, caller.Address, login, action, target, virtualHost, outcome);
    }

    /// <summary>For example <c>declare-queue</c>.</summary>
    private static string KebabCase(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    /// <summary>Clients choose these texts, and must not write log lines of their own.</summary>
    private static string OneLine(string text) =>
        string.Concat(text.Take(LongestText).Select(character => char.IsControl(character) ? '?' : character));

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "Change",
        Message = "audit: {User} from {Address} ({Login}): {Action} {Target}; vhost \"{Vhost}\"; {Outcome}")]
    private static partial void LogChange(
        ILogger logger, string user, IPAddress address, string login, string action, string target, string vhost, string outcome);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "ShortPassword",
        Message = "audit: the password of {User} has fewer than {Length} characters; choose a longer one")]
    private static partial void LogShortPassword(ILogger logger, string user, int length);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "Refusal",
        Message = "audit: {User} from {Address} is refused: {Code}: {Detail} ({Omitted} earlier refusals not logged)")]
    private static partial void LogRefusal(
        ILogger logger, string user, IPAddress address, string code, string detail, int omitted);
}
