using Microsoft.Extensions.Logging;

namespace RaftMQ.Broker.Security;

/// <summary>Records who has changed what from where. Refusals go to <see cref="ClientErrors"/>.</summary>
public sealed partial class AuditLog
{
    public const string Category = "RaftMQ.Audit";

    private const int LongestText = 4_000;
    private const string ChangeText =
        "audit: {User} from {Address} ({Login}): {Action} {Target}; vhost \"{Vhost}\"; {Outcome}; client \"{Client}\"";

    private readonly ILogger _logger;
    private readonly IQueueService _queues;

    internal AuditLog(ILogger logger, IQueueService queues) => (_logger, _queues) = (logger, queues);

    /// <summary>Records a request that is not an operation of the queue engine.</summary>
    internal void Record(BrokerSession session, string action, string target, string outcome) =>
        Write(LogLevel.Information, session, action, target, "", outcome);

    /// <summary>Warns that a user was given a short password.</summary>
    public void RecordShortPassword(string user) => LogShortPassword(_logger, OneLine(user), UserRules.MinPasswordLength);

    /// <summary>Records an operation that has changed something, or whose outcome is unknown.</summary>
    internal void Record(BrokerSession session, IOperation operation, in OperationResult result)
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
            bool isRoutine = session is ConnectedSession connected && connected.PrivateQueues.IsRoutine(operation);
            LogLevel level = isRoutine ? LogLevel.Debug : LogLevel.Information;
            Write(level, session, change.Action ?? KebabCase(operation.Kind), change.Target, host, outcome);
        }
    }

    /// <summary>
    /// Truncates a text, and replaces the characters that end a line or control a terminal. This prevents log injection, because
    /// clients choose the text.
    /// </summary>
    internal static string OneLine(string text, int maxCharacters = LongestText) => string.Concat(
        text.EnumerateRunes().Take(maxCharacters).Select(rune => Rune.GetUnicodeCategory(rune) is UnicodeCategory.Control
            or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator ? new('?') : rune));

    private string NameOf(uint virtualHost) =>
        _queues.Status.VirtualHosts.Find(virtualHost)?.Name.ToString() ?? (virtualHost == 0 ? "/" : $"id {virtualHost}");

    private void Write(LogLevel level, BrokerSession session, string action, string target, string virtualHost, string outcome)
    {
        // Clients choose their names. Without quotation marks, a name cannot pose as another field.
        string client = OneLine(session.Connection.Label?.Name ?? "").Replace('"', '\'');
        Caller caller = session.Caller;
        string login = caller.Login.Source ?? (caller.Login.TokenId is { } id ? $"token {id}" : KebabCase(caller.Login.Method));
        target = OneLine(target);
        if (caller.Login.Person is { } person)
        {
            // People may choose their names. At the end of the line, a name cannot pose as another field.
            person = OneLine(person);
            LogChangeOfPerson(
                _logger, level, caller.Login.User, caller.Address, login, action, target, virtualHost, outcome, client, person);
            return;
        }

        LogChange(_logger, level, caller.Login.User, caller.Address, login, action, target, virtualHost, outcome, client);
    }

    /// <summary>The name of an enum value in kebab-case, for example <c>declare-queue</c>.</summary>
    private static string KebabCase(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    [LoggerMessage(EventName = "ChangeByPerson", Message = ChangeText + "; person {Person}")]
    private static partial void LogChangeOfPerson(
        ILogger logger, LogLevel level, string user, IPAddress address, string login, string action, string target, string vhost,
        string outcome, string client, string person);

    [LoggerMessage(EventName = "Change", Message = ChangeText)]
    private static partial void LogChange(
        ILogger logger, LogLevel level, string user, IPAddress address, string login, string action, string target, string vhost,
        string outcome, string client);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "ShortPassword",
        Message = "audit: the password of {User} has fewer than {Length} characters; choose a longer one")]
    private static partial void LogShortPassword(ILogger logger, string user, int length);
}
