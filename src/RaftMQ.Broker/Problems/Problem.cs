namespace RaftMQ.Broker.Problems;

/// <summary>Why a request was not executed, in words for people.</summary>
/// <param name="What">The details of this case, for example which limit was reached; null if the reason's title is
/// enough.</param>
public sealed record Problem(Reason Reason, string? What = null)
{
    private const int MaxWhatCharacters = 2_000;

    /// <summary>
    /// The details of this case. A long text is truncated, because it may quote a request of several megabytes.
    /// </summary>
    public string? What { get; init; } = What is not { Length: > MaxWhatCharacters } ? What
        : What[..(char.IsLowSurrogate(What[MaxWhatCharacters]) ? MaxWhatCharacters - 1 : MaxWhatCharacters)] + "…";

    /// <summary>What to do; null if <see cref="What"/> includes the advice.</summary>
    public string? Advice { get; init; } = Reason.Advice;

    /// <summary>When to retry, in seconds; 0 if waiting does not help.</summary>
    public int RetryAfterSeconds { get; init; } = Reason.RetryAfterSeconds;

    public string? Queue { get; init; }

    /// <summary>
    /// The queue that the client wanted to declare, to bind or to receive from, whatever the cause of the problem is. The
    /// diagnosis of that queue shows the client's error, because it may explain a missing consumer. So a refused publish has no
    /// wanted queue. Only <see cref="ProblemException.Wanting"/> sets this.
    /// </summary>
    public string? WantedQueue { get; internal init; }

    public string? Exchange { get; init; }

    /// <summary>The missing virtual host, or that of the queue or exchange; null for the default virtual host.</summary>
    public string? VirtualHost { get; init; }

    /// <summary>The user that the problem is about.</summary>
    public string? User { get; init; }

    /// <summary>The policy that does not exist.</summary>
    public string? Policy { get; init; }

    /// <summary>The value of the limit that was reached, if any.</summary>
    public long? Limit { get; init; }

    /// <summary>The setting that causes the problem, or that changes the limit.</summary>
    public string? Setting { get; init; }

    /// <summary>The invalid field of the request, if any.</summary>
    public string? Field { get; init; }

    /// <summary>For <see cref="Reason.PartlyDone"/>: the problem that has stopped the request, if any.</summary>
    public Problem? Cause { get; init; }

    /// <summary>
    /// Whether the problem is that the node could not read the state that it needs to check a login or a permission.
    /// </summary>
    public bool IsOfAccessCheck { get; init; }

    /// <summary>Whether a message names a user as whom the caller may not publish. AMQP 1.0 has its own error for that.</summary>
    public bool IsImpersonation { get; init; }

    /// <summary>The client address of the leader, if this node does not lead and does not forward.</summary>
    public string? LeaderAddress { get; init; }

    /// <summary>RabbitMQ's text for this case, unless <see cref="Text"/> begins with it. Programs match these words.</summary>
    public string? RabbitMqWords { get; init; }

    /// <summary>The text for AMQP and the management API: RabbitMQ's words, and then <see cref="Text"/>.</summary>
    public string RabbitMqText => RabbitMqWords switch
    {
        null => Text,
        [.., '.'] => $"{RabbitMqWords} {Capitalised(Text)}",
        _ => $"{RabbitMqWords}; {Text}",
    };

    public bool IsAccessDenied =>
        Reason == Reason.NotAuthenticated || Reason == Reason.NotPermitted || Reason == Reason.TooManyFailedLogins;

    public bool IsLackOfDisk => Reason == Reason.DiskFull || Reason == Reason.NodesFull;

    /// <summary>Whether the broker has no space for the request now, at one of its limits or on its disks.</summary>
    public bool IsLackOfSpace => Refusal == Refusal.LimitReached || IsLackOfDisk;

    /// <summary>Whether <see cref="What"/> can be understood without the title.</summary>
    public bool IsComplete { get; private init; }

    /// <summary>What happened and what to do, in one line.</summary>
    public string Text => AdviceWithNames is { } advice ? $"{Summary}; {advice}" : Summary;

    /// <summary>What happened, without the details of this case.</summary>
    public string Title => Capitalised(Reason.Title);

    /// <summary>The details of this case and the advice, as sentences.</summary>
    public string Detail =>
        string.Join(' ', new[] { What, AdviceWithNames }.OfType<string>().Select(part => $"{Capitalised(part)}."));

    /// <summary>Why the queue engine has refused the request. Protocols see only the <see cref="Reason"/>.</summary>
    internal Refusal Refusal { get; init; }

    private string Summary => What switch
    {
        null => Reason.Title,
        _ when IsComplete => What,
        _ => $"{Reason.Title}: {What}",
    };

    /// <summary>If a title has two clauses, a name at its end would seem to belong to the second clause.</summary>
    private bool IsOnlyAName => What == $"\"{Queue ?? Exchange ?? User ?? Policy ?? VirtualHost}\"";

    private bool HasGeneralAdvice => Advice == Reason.Advice;

    private string? AdviceWithNames => HasGeneralAdvice ? Reason.AdviceFor(Queue, Exchange, VirtualHost) : Advice;

    /// <summary>Creates a problem whose text can be understood without the title of its reason.</summary>
    /// <param name="what">What is wrong, as a clause without a capital or a full stop.</param>
    public static Problem Of(Reason reason, string what, string? advice = null) =>
        new(reason, what) { Advice = advice, IsComplete = true };

    /// <summary>This problem has stopped a request of several steps. A step with an unknown outcome may have done more.</summary>
    /// <param name="done">What the earlier steps have done, as a clause.</param>
    public Problem After(string done) =>
        new(Reason.PartlyDone, $"{done}{(Reason == Reason.OutcomeUnknown ? ", and perhaps more" : "")}; {Text}") { Cause = this };

    public ProblemResponse ToResponse() => ProblemResponse.Of(Reason, Detail) with
    {
        Queue = Queue,
        Limit = Limit,
        Setting = Setting,
        Field = Field,
        Exchange = Exchange,
        Vhost = VirtualHost,
        User = User,
        Policy = Policy,
        Summary = IsOnlyAName ? $"{What}: {Reason.Title}" : Summary,
        GeneralAdvice = HasGeneralAdvice ? true : null,
        Advice = HasGeneralAdvice ? null : Advice,
    };

    private static string Capitalised(string text) => $"{char.ToUpperInvariant(text[0])}{text.AsSpan(1)}";
}
