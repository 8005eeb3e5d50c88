namespace RaftMQ.Monitoring.Diagnosis;

internal enum Severity
{
    Normal,

    /// <summary>Worth a look, but may be normal. The overview lists notices apart from its problems.</summary>
    Notice,

    /// <summary>A problem of the overview.</summary>
    Warning,
}

internal enum RuleScope
{
    Ordinary,

    /// <summary>Sessions, shared subscriptions and the queue of retained messages.</summary>
    Mqtt,

    All,
}

/// <summary>Returns null if a rule does not apply. Runs for every queue, each second while the overview is watched.</summary>
internal delegate Severity? Test(in Facts facts);

/// <summary>One row of the <see cref="RuleTable"/>. All its functions run on the replica's thread.</summary>
internal sealed class Rule(string state, Targets subjects, Test test, Func<Facts, string> text)
{
    /// <summary>The name of the rule in the API, in the console and in the metrics.</summary>
    public string State => state;

    /// <summary>The kinds of queues, or the exchanges, that the rule examines.</summary>
    public Targets Subjects => subjects;

    /// <summary>One sentence that does not name the queue or exchange.</summary>
    public Func<Facts, string> Text => text;

    /// <summary>
    /// The bit of the rule in the muted warnings. The numbers are part of the log format. Null if the state is always normal.
    /// </summary>
    public int? Bit { get; init; }

    /// <summary>An earlier name of the rule's state. Stored policies may still mute the rule by that name.</summary>
    public string? FormerState { get; init; }

    /// <summary>A few words for the heading of a problem. Null if the state is always normal.</summary>
    public string? Title { get; init; }

    /// <summary>When the problem began, in milliseconds since 1970. If null, the overview uses <see cref="FirstSeen"/>.</summary>
    public Func<Facts, long?>? Since { get; init; }

    /// <summary>The event whose client the text names, but only to a user who may see that client in the history.</summary>
    public Func<Facts, JournalEvent?>? Event { get; init; }

    /// <summary>The routing keys that the text names with their publishers, but only to a user who may read them.</summary>
    public Func<Facts, KeyFlow[]>? Keys { get; init; }

    /// <summary>Another queue that the text may name. A user who may not see that queue gets only the title.</summary>
    public Func<Facts, QueueName?>? OtherQueue { get; init; }

    /// <summary>The message that the text names with <see cref="NamedMessage.Placeholder"/>.</summary>
    public Func<Facts, NamedMessage?>? Message { get; init; }

    /// <summary>Whether the rule examines queues that were deleted lately, instead of its <see cref="Subjects"/>.</summary>
    public bool IsOfDeletedQueues { get; init; }

    /// <summary>Which queues the rule examines. Most advice cannot be followed for the queues of MQTT.</summary>
    public RuleScope Scope { get; init; }

    /// <summary>Whether the finding names another virtual host in which a queue of this name has a consumer.</summary>
    public bool NamesOtherHost { get; init; }

    /// <summary>Whether the advice guesses why the consumers are slow. If they have an error, the finding names that.</summary>
    public bool BlamesConsumers { get; init; }

    /// <summary>The service that has caused the finding, if known. The overview has one problem for all its queues.</summary>
    public Func<Facts, string?>? Service { get; init; }

    public Func<Facts, AdviceStep[]>? Advice { get; init; }

    /// <summary>The entry of the trash that has got the messages; 0 for none. Its restore is the last advice.</summary>
    public Func<Facts, uint>? Trash { get; init; }

    /// <summary>The overview names the queues with the highest weights. The default is the number of messages.</summary>
    public Func<Facts, long> Weight { get; init; } = facts => facts.Counts.Total;

    /// <summary>The drop whose missing route the finding explains to a client that may read it.</summary>
    public Func<Facts, JournalEvent?>? Drop { get; init; }

    /// <summary>A missing route that the finding explains to every client.</summary>
    public Func<Facts, RouteHint?>? Hint { get; init; }

    /// <summary>Whether the finding names the consumers that have unacked messages.</summary>
    public bool NamesConsumers { get; init; }

    /// <summary>The id of the one consumer that the finding is about.</summary>
    public Func<Facts, ulong>? Consumer { get; init; }

    public uint Mask => Bit is { } bit ? 1u << bit : 0;

    public Verdict? Judge(in Facts facts) => Examines(facts) && test(facts) is { } severity
        ? new Verdict(this, severity, IsMuted: severity > Severity.Normal && (facts.Muted & Mask) != 0)
        : null;

    private bool Examines(in Facts facts) =>
        Scope != (facts.Role == QueueRole.Ordinary ? RuleScope.Mqtt : RuleScope.Ordinary)
        && (IsOfDeletedQueues ? facts.Deletion is not null : (Subjects & facts.Kind) != 0);
}

/// <summary>One thing that a user can do.</summary>
/// <param name="Arguments">The arguments of the <c>raftmq</c> command that does it, if there is such a command.</param>
internal readonly record struct AdviceStep(string Text, string? Arguments = null)
{
    public string? Command => Arguments is null ? null : $"raftmq {Arguments}";

    public override string ToString() => Command is { } command ? $"{Text}: {command}" : Text;
}

/// <summary>A rule that applies.</summary>
internal readonly record struct Verdict(Rule Rule, Severity Severity, bool IsMuted)
{
    public FindingKind Kind => new(Rule.State, Severity);
}

/// <summary>The overview and the metrics count the findings of each kind.</summary>
internal readonly record struct FindingKind(string State, Severity Severity)
{
    public string SeverityName => JsonNamingPolicy.CamelCase.ConvertName($"{Severity}");
}

/// <summary>A verdict with its texts. Any thread may use it, and may complete it for a client.</summary>
internal sealed class Report
{
    private const int MaxNamedConsumers = 3;

    private readonly string _text;
    private readonly string? _textWithClients;
    private readonly JournalEvent? _event;
    private readonly (QueueName Exchange, Utf8Text Key)[] _keys;
    private readonly QueueName? _otherQueue;
    private readonly AdviceStep[] _advice;
    private readonly JournalEvent? _drop;
    private readonly VirtualHostInfo? _otherHost;
    private readonly RouteHint? _hint;
    private readonly ulong? _consumer;
    private readonly uint? _trash;
    private readonly ulong _owningUser;

    /// <summary>Runs on the replica's thread.</summary>
    public Report(Verdict verdict, Facts facts)
    {
        Rule rule = verdict.Rule;
        Verdict = verdict;
        Name = facts.Name;
        Weight = rule.Weight(facts);
        SinceMs = rule.Since?.Invoke(facts);
        _otherHost = rule.NamesOtherHost ? facts.Moment.HostWithConsumerOf(Name) : null;
        Service = rule.Service?.Invoke(facts);
        bool hasError = rule.BlamesConsumers && facts.Refusal is { WasConsuming: true };
        _text = TextOf(facts);
        _event = hasError ? facts.AnyClient : rule.Event?.Invoke(facts);
        _keys = Array.ConvertAll(rule.Keys?.Invoke(facts) ?? [], flow => (flow.Exchange, flow.Key));
        _textWithClients = _event is null && _keys is [] ? null : TextOf(facts with { NamesClients = true });
        _otherQueue = rule.OtherQueue?.Invoke(facts);
        Message = rule.Message?.Invoke(facts);
        _owningUser = Message is null ? 0 : facts.Queue.OwningUser;
        _trash = facts.Moment.Engine.FindTrash(rule.Trash?.Invoke(facts) ?? 0) is { State: TrashState.Kept } kept
            ? kept.Id : null;
        AdviceStep[] undo = _trash is null ? [] : [new("to get the messages back", $"trash restore {_trash}{facts.HostOption}")];
        _advice = hasError ? [new("correct the client that fails", "connection errors")]
            : [.. rule.Advice?.Invoke(facts) ?? [], .. undo];
        _consumer = rule.Consumer?.Invoke(facts);
        _drop = rule.Drop?.Invoke(facts);
        _hint = _drop is null ? rule.Hint?.Invoke(facts) : facts.Moment.HintFor(_drop);

        string TextOf(Facts shown) => hasError ? $"{rule.Text(shown)}; {Sentences.Refused(shown)}" : rule.Text(shown);
    }

    public Verdict Verdict { get; }

    public QueueName Name { get; }

    public long Weight { get; }

    /// <inheritdoc cref="Rule.Service"/>
    public string? Service { get; }

    /// <inheritdoc cref="Rule.Since"/>
    public long? SinceMs { get; }

    public NamedMessage? Message { get; }

    /// <summary>The publisher's id of the <see cref="Message"/>; null or empty if unknown.</summary>
    public string? OwnId { get; set; }

    /// <summary>The memory of the texts. A response has each command twice: in the advice, and alone.</summary>
    public int Bytes => sizeof(char) * (_text.Length + (_textWithClients?.Length ?? 0)
        + _advice.Sum(step => step.Text.Length + (2 * (step.Command?.Length ?? 0))));

    /// <summary>Whether <see cref="For"/> can use the names of the consumers.</summary>
    public bool WantsConsumers => _consumer is not null || Verdict is { Rule.NamesConsumers: true, Severity: > Severity.Normal };

    /// <param name="consumers">Some consumers of the queue, with their names. May be empty.</param>
    public FindingResponse For(Caller caller, IEnumerable<ListedConsumer> consumers, bool withHint = true)
    {
        if (!MaySeeAllNames(caller))
        {
            string title = Verdict.Rule.Title ?? Verdict.Rule.State;
            return new FindingResponse(
                Verdict.Rule.State, Verdict.Kind.SeverityName, $"{title}; the details name what this user may not see",
                "ask a user with the role monitor")
            {
                Muted = Verdict.IsMuted ? true : null,
            };
        }

        bool maySeeClients = caller.MaySeeClientsOf(Name, _event?.What.OwningUser ?? 0, _event?.What.RoutingKey ?? default)
            && Array.TrueForAll(_keys, each => caller.MayRead(each.Exchange, 0, each.Key));
        string? ownId = OwnId is { Length: > 0 } && caller.MayRead(Name, _owningUser, default) ? OwnId : null;
        string sentence = maySeeClients ? _textWithClients ?? _text : _text;
        sentence = Message is not { Id: var id } ? sentence
            : sentence.Replace(NamedMessage.Placeholder, ownId is null ? $"{id}" : $"{ownId} ({id})", StringComparison.Ordinal);
        ListedConsumer[] named = !WantsConsumers || !caller.MaySeeClientsOf(Name) ? []
            : [.. consumers.Where(each => _consumer is null ? each.Consumer.Held > 0 : each.Consumer.Id == _consumer)];
        bool mayRead = _drop is not { What: var drop } || caller.MayRead(drop.Subject, drop.OwningUser, drop.RoutingKey);
        string details = withHint && _hint is not null && mayRead ? _hint.For(caller, Name.VirtualHost).Text
            : string.Join(", ", named.Take(MaxNamedConsumers)
                .Select(each => $"{each.Client ?? each.Session} has {each.Consumer.Held:N0} unacked")
                .Concat(named.Length > MaxNamedConsumers ? ["…"] : []));
        string text = details.Length == 0 ? sentence : $"{sentence}: {details}";
        if (_otherHost is { } other && caller.MaySee(Name with { VirtualHost = other.Id }))
        {
            text += $"; a queue of this name in the virtual host \"{other.Name}\" has a consumer";
        }

        // Such a consumer is not to blame, and closing its connection would not help.
        AdviceStep[] steps = _advice;
        if (Array.Exists(named, each => each.IsBlocked))
        {
            text += "; a consumer is blocked because the broker is full, and its acks wait until its publishes are stored";
            steps = [new("empty other queues, or raise the limit"), new("to see the limit", "top")];
        }

        string? advice = steps is [] ? null : string.Join("; ", steps);
        string[] commands = [.. steps.Select(step => step.Command).OfType<string>()];
        return new FindingResponse(Verdict.Rule.State, Verdict.Kind.SeverityName, text, advice)
        {
            Commands = commands is [] ? null : commands,
            Muted = Verdict.IsMuted ? true : null,
            Trash = _trash,
            Message = Message is null ? null : $"{Message.Id}",
            Session = named is [var first, ..] ? first.Session : null,
        };
    }

    private bool MaySeeAllNames(Caller caller) => caller.SeesAllIn(Name.VirtualHost)
        || ((_otherQueue is not { } other || caller.MaySee(other))
            && Array.TrueForAll(_keys, each => caller.MaySee(each.Exchange))
            && (_event is null || JournalSession.MaySeeBinding(caller, _event.What)));
}
