using Microsoft.Extensions.Logging;

namespace RaftMQ.Broker.Security;

/// <summary>Records who has changed what from where, and what was refused.</summary>
public sealed partial class AuditLog
{
    public const string Category = "RaftMQ.Audit";

    private const int LongestText = 4_000;
    private const int RefusalsPerSecond = 20;

    private readonly ILogger _logger;
    private readonly IQueueService _queues;

    /// <summary>
    /// The rate limit for refusals of unknown users. Existing users have a separate limit, so that a flood of unknown user names
    /// does not hide attacks on existing users.
    /// </summary>
    private readonly RateLimit _ofStrangers;
    private readonly RateLimit _ofUsers;

    internal AuditLog(ILogger logger, IQueueService queues, TimeProvider clock)
    {
        (_logger, _queues) = (logger, queues);
        _ofStrangers = new RateLimit(RefusalsPerSecond, TimeSpan.FromSeconds(1), clock);
        _ofUsers = new RateLimit(RefusalsPerSecond, TimeSpan.FromSeconds(1), clock);
    }

    /// <summary>Records a request that is not an operation of the queue engine.</summary>
    internal void Record(Caller caller, string action, string target, string outcome) =>
        Write(caller, action, target, "", outcome);

    /// <summary>
    /// Records a refusal. At most 20 refusals a second are logged. The next logged line says how many were omitted.
    /// </summary>
    /// <param name="user">The user that the client names; null for none.</param>
    public void RecordRefusal(string? user, IPAddress address, Problem problem)
    {
        if ((user is null ? _ofStrangers : _ofUsers).TryTake(out int omitted))
        {
            (string name, string detail) = (OneLine(user ?? "(unknown)"), OneLine(problem.What ?? ""));
            LogRefusal(_logger, name, address, problem.Reason.Token, detail, omitted);
        }
    }

    /// <summary>Warns that a user was given a short password.</summary>
    public void RecordShortPassword(string user) => LogShortPassword(_logger, OneLine(user), UserRules.MinPasswordLength);

    /// <summary>Records an operation that has changed something, or whose outcome is unknown.</summary>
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
        _queues.Status.VirtualHosts.Find(virtualHost)?.Name.ToString() ?? (virtualHost == 0 ? "/" : $"id {virtualHost}");

    private void Write(Caller caller, string action, string target, string virtualHost, string outcome)
    {
        string login = caller.Login.Source ?? (caller.Login.TokenId is { } id ? $"token {id}" : KebabCase(caller.Login.Method));
        target = OneLine(target);
        LogChange(_logger, caller.Login.User, caller.Address, login, action, target, virtualHost, outcome);
    }

    /// <summary>The name of an enum value in kebab-case, for example <c>declare-queue</c>.</summary>
    private static string KebabCase(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    /// <summary>
    /// Truncates a text and replaces its control characters. This prevents log injection, because clients choose the text.
    /// </summary>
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
